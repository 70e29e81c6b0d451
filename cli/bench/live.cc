#include "cli/bench/live.h"

#include <unistd.h>

#include <cstdlib>
#include <string_view>

#include "cli/common/io/output.h"

namespace dynamo::cli {

LiveLine::LiveLine() : wanted_(::isatty(STDERR_FILENO) == 1) {
    const char* terminal = std::getenv("TERM");
    wanted_ = wanted_ && terminal && std::string_view(terminal) != "dumb";
}

LiveLine::~LiveLine() { clear(); }

void LiveLine::show(const std::string& text) {
    if (wanted_) {
        write_note("\r" + text + "\x1b[K");
        drawn_ = true;
    }
}

void LiveLine::clear() {
    if (drawn_) {
        write_note("\r\x1b[K");
        drawn_ = false;
    }
}

}  // namespace dynamo::cli
