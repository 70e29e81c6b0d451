#include "cli/common/io/terminal.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>

#include "cli/common/io/output.h"

namespace dynamo::cli {

std::string for_terminal(std::string_view bytes) {
    std::string out;
    while (!bytes.empty()) {
        const auto end = std::min(bytes.find_first_of("\r\n\t"), bytes.size());
        out += printable(bytes.substr(0, end));
        bytes.remove_prefix(end);
        if (bytes.empty()) {
            break;
        }
        // A single CR would overwrite the line.
        const bool is_bare = bytes.front() == '\r' && !bytes.starts_with("\r\n");
        out += is_bare ? printable("\r") : std::string(1, bytes.front());
        bytes.remove_prefix(1);
    }
    return out;
}

TerminalSize terminal_size() {
    winsize size{};
    return ::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 ? TerminalSize{size.ws_col, size.ws_row}
                                                          : TerminalSize{};
}

bool write_data(std::string_view bytes) {
    static const bool is_terminal = ::isatty(STDOUT_FILENO) == 1;
    return is_terminal ? write_out(for_terminal(bytes)) : write_out(bytes);
}

bool write_value(std::string_view value) {
    return write_data(value) &&
           (value.ends_with('\n') || ::isatty(STDOUT_FILENO) != 1 || write_out("\n"));
}

}  // namespace dynamo::cli
