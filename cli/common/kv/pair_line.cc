#include "cli/common/kv/pair_line.h"

#include "cli/common/kv/key_list.h"
#include "cli/common/lists/csv.h"

namespace dynamo::cli {
namespace {

std::string quoted(std::string_view text) {
    std::string out = "\"";
    for (const char byte : text) {
        out += byte;
        if (byte == '"') {
            out += '"';
        }
    }
    return out + '"';
}

}  // namespace

std::string value_cell(std::string_view value) {
    const bool plain =
        value.find_first_of("\t\r\n") == std::string_view::npos && !value.starts_with('"');
    return plain ? std::string(value) : quoted(value);
}

Result<std::string> pair_line(const CommonOptions& common, std::string_view key,
                              std::string_view value) {
    if (common.format() == Format::csv) {
        const std::string line = csv_line({common.key_text(key), value});
        // A line like the titles is left out, because joined files repeat them.
        return line == "key,value\n" ? "\"key\",value\n" : line;
    }
    if (common.nul()) {
        const std::string cell = common.key_text(key);
        if (cell.contains('\t') || cell.contains('\0') ||
            value.find('\0') != std::string_view::npos) {
            return fail(Code::bad_request,
                        "with -0 neither a TAB in a key nor a NUL can be told from what "
                        "parts them; write --format json");
        }
        return cell + '\t' + std::string(value) + '\0';
    }
    return key_cell(common, key, value) + '\t' + value_cell(value) + '\n';
}

}  // namespace dynamo::cli
