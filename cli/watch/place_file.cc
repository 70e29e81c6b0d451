#include "cli/watch/place_file.h"

#include <unistd.h>

#include <utility>

#include "cli/common/io/files.h"

namespace dynamo::cli {

Result<PlaceFile> PlaceFile::open(std::string path) {
    constexpr std::size_t most_bytes = 1u << 20;
    PlaceFile file;
    file.path_ = std::move(path);
    if (file.path_.empty() || ::access(file.path_.c_str(), F_OK) != 0) {
        return file;
    }
    auto text = read_file(file.path_, most_bytes);
    if (!text) {
        return std::unexpected(text.error());
    }
    file.token_ = text->substr(0, text->find('\n'));
    return file;
}

Result<void> PlaceFile::keep(const std::string& token, std::chrono::seconds pause) {
    const auto now = std::chrono::steady_clock::now();
    if (path_.empty() || token.empty() || token == token_ || now < written_ + pause) {
        return {};
    }
    token_ = token;
    written_ = now;
    return write_file(path_, token + "\n");
}

}  // namespace dynamo::cli
