#include "libdynamo/text/utf8.h"

#include <algorithm>

#include "libdynamo/text/encodings.h"

namespace dynamo {

bool is_utf8(std::string_view bytes) {
    while (!bytes.empty()) {
        const std::size_t length = utf8_length(bytes);
        if (length == 0) {
            return false;
        }
        bytes.remove_prefix(length);
    }
    return true;
}

std::string as_utf8(std::string_view bytes) {
    std::string out;
    while (!bytes.empty()) {
        const std::size_t length = utf8_length(bytes);
        out += length == 0 ? "\xEF\xBF\xBD" : bytes.substr(0, length);
        bytes.remove_prefix(std::max<std::size_t>(length, 1));
    }
    return out;
}

std::string printable(std::string_view bytes) {
    std::string out;
    while (!bytes.empty()) {
        const std::size_t length = utf8_length(bytes);
        const auto first = static_cast<unsigned char>(bytes.front());
        const std::string_view character = bytes.substr(0, std::max<std::size_t>(length, 1));
        if (length == 0 || first < 0x20 || first == 0x7F || is_c1_control(bytes)) {
            for (const char& byte : character) out += "\\x" + to_hex({&byte, 1});
        } else {
            out += character;
        }
        bytes.remove_prefix(character.size());
    }
    return out;
}

}  // namespace dynamo
