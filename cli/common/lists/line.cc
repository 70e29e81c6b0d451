#include "cli/common/lists/line.h"

namespace dynamo::cli {

void unify_line_ends(std::string& text, std::string_view written) {
    if (!written.starts_with('\r')) {
        return;
    }
    for (auto at = text.find(written); at != std::string::npos; at = text.find(written, at + 1)) {
        text[at] = '\n';
        text.erase(at + 1, written.size() - 1);
    }
}

}  // namespace dynamo::cli
