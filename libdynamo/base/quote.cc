#include "libdynamo/base/quote.h"

#include <algorithm>

#include "libdynamo/text/utf8.h"

namespace dynamo {
namespace {

/// Returns the length in bytes of the printable character at `at`; 0 when there is none.
std::size_t character_at(BytesView text, std::size_t at) {
    const auto first = static_cast<unsigned char>(text[at]);
    if (first < 0x20 || first == 0x7f || first == '\\' || is_c1_control(text.substr(at))) return 0;
    return utf8_length(text.substr(at));
}

void append_escaped(std::string& out, char octet) {
    if (octet == '\\')
        out += "\\\\";
    else if (octet == '\n')
        out += "\\n";
    else
        out += "\\x" + to_hex({&octet, 1});
}

}  // namespace

std::string quote(BytesView text, std::size_t most) {
    std::string out = "'";
    std::size_t at = 0;
    while (at < text.size() && at < most) {
        const std::size_t length = character_at(text, at);
        if (length == 0) {
            append_escaped(out, text[at++]);
            continue;
        }
        if (at + length > most) break;
        out += text.substr(at, length);
        at += length;
    }
    if (at == text.size()) return out + "'";
    return out + "...' (" + std::to_string(text.size()) + " bytes)";
}

bool from_quoted(BytesView text, Bytes& octets) {
    octets.clear();
    while (!text.empty()) {
        const std::size_t plain = std::min(text.find('\\'), text.size());
        octets += text.substr(0, plain);
        text.remove_prefix(plain);
        if (text.empty()) break;
        Bytes octet;
        if (text.starts_with("\\\\")) {
            octet = "\\";
            text.remove_prefix(2);
        } else if (text.starts_with("\\n")) {
            octet = "\n";
            text.remove_prefix(2);
        } else if (text.starts_with("\\x") && text.size() >= 4 &&
                   from_hex(text.substr(2, 2), octet)) {
            text.remove_prefix(4);
        } else {
            return false;
        }
        octets += octet;
    }
    return true;
}

}  // namespace dynamo
