#include "cli/common/io/filter.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstring>
#include <optional>
#include <utility>

#include "cli/common/io/command.h"
#include "cli/common/io/exit.h"
#include "cli/common/io/files.h"
#include "cli/common/io/interrupt.h"
#include "cli/common/io/output.h"
#include "libdynamo/os/descriptor.h"

namespace dynamo::cli {
namespace {

using std::chrono::steady_clock;

/// How long to wait for output of a process that outlives the command.
constexpr auto longest_rest = std::chrono::seconds(5);

/// While this object exists, writing to a closed pipe is an error instead of a signal.
class NoPipeSignal {
  public:
    NoPipeSignal() {
        struct sigaction ignore{};
        ignore.sa_handler = SIG_IGN;
        ::sigaction(SIGPIPE, &ignore, &before_);
    }
    NoPipeSignal(const NoPipeSignal&) = delete;
    NoPipeSignal& operator=(const NoPipeSignal&) = delete;
    ~NoPipeSignal() { ::sigaction(SIGPIPE, &before_, nullptr); }

  private:
    struct sigaction before_{};
};

std::unexpected<Error> system_error(const std::string& what) {
    return fail(Code::bad_request, fmt::format("cannot {}: {}", what, strerror(errno)));
}

/// One run of a command.
class Run {
  public:
    Run(std::string name, std::size_t most) : name_(std::move(name)), most_(most) {}

    enum class Output : std::uint8_t { taken, ours };
    /// `input`: its standard input; none: that of this process.
    [[nodiscard]] Result<void> start(const std::vector<std::string>& words,
                                     std::optional<std::string_view> input,
                                     Output output = Output::taken);
    [[nodiscard]] Result<std::string> finish();

  private:
    void feed();
    [[nodiscard]] Result<void> take();
    [[nodiscard]] bool ended();
    [[nodiscard]] Result<void> wait_for_something();

    std::string name_;
    std::size_t most_;
    std::string_view input_;
    std::string output_;
    std::optional<Command> command_;  ///< ends after the pipes are closed
    Descriptor to_;
    Descriptor from_;
    std::optional<GuardReport> ending_;
    steady_clock::time_point last_sign_ = steady_clock::now();
};

Result<void> Run::start(const std::vector<std::string>& words,
                        std::optional<std::string_view> input, Output output) {
    if (const auto why = why_unrunnable(words.front())) {
        return fail(Code::bad_request, fmt::format("'{}' cannot be run: {}", name_, why->reason));
    }
    std::array<int, 2> in{-1, -1};
    std::array<int, 2> out{-1, -1};
    if ((input && ::pipe2(in.data(), O_CLOEXEC) != 0) ||
        (output == Output::taken && ::pipe2(out.data(), O_CLOEXEC) != 0)) {
        return system_error("make a pipe for " + name_);
    }
    const Descriptor its_input(in[0]);
    const Descriptor its_output(out[1]);
    to_ = Descriptor(in[1]);
    from_ = Descriptor(out[0]);
    auto command = Command::prepare({.words = words, .input = in[0], .output = out[1]});
    if (!command) {
        return std::unexpected(command.error());
    }
    command_.emplace(std::move(*command)).start();
    input_ = input.value_or(std::string_view());
    if (input_.empty()) {
        to_.close();
    } else {
        ::fcntl(to_.get(), F_SETFL, O_NONBLOCK);
    }
    return {};
}

void Run::feed() {
    const ssize_t count = ::write(to_.get(), input_.data(), input_.size());
    input_.remove_prefix(count > 0 ? static_cast<std::size_t>(count) : 0);
    const bool unwanted = count < 0 && errno != EAGAIN && errno != EINTR;
    if (unwanted || input_.empty()) {
        to_.close();
    }
}

Result<void> Run::take() {
    std::array<char, 65536> chunk;
    const ssize_t count = ::read(from_.get(), chunk.data(), chunk.size());
    last_sign_ = steady_clock::now();
    if (count == 0) {
        from_.close();
    }
    if (count < 0 && errno != EINTR) {
        return system_error("read what " + name_ + " prints");
    }
    output_.append(chunk.data(), count > 0 ? static_cast<std::size_t>(count) : 0);
    if (output_.size() > most_) {
        return fail(Code::too_large, fmt::format("'{}' printed more than {} and was stopped", name_,
                                                 bytes_text(most_)));
    }
    return {};
}

bool Run::ended() {
    if (!ending_ && (ending_ = command_->wait_until(Moment(0)))) {
        last_sign_ = steady_clock::now();
    }
    return ending_.has_value();
}

/// Waits until the command reads, prints or ends, or for a short time.
Result<void> Run::wait_for_something() {
    std::array<pollfd, 3> ready = {pollfd{from_.get(), POLLIN, 0}, pollfd{to_.get(), POLLOUT, 0},
                                   pollfd{ending_ ? -1 : command_->descriptor(), POLLIN, 0}};
    const int events = ::poll(ready.data(), ready.size(), 100);
    if (events < 0 && errno != EINTR) {
        return system_error("wait for " + name_);
    }
    if (events > 0 && ready[1].revents != 0) {
        feed();
    }
    return events > 0 && ready[0].revents != 0 ? take() : Result<void>();
}

Result<std::string> Run::finish() {
    const NoPipeSignal quiet;
    const auto failed = [this] { return ending_ && ending_->exit != 0; };
    while (!ended() || (from_.is_open() && !failed())) {
        if (interrupted()) {
            return fail(Code::bad_request, fmt::format("'{}' was interrupted", name_));
        }
        if (ending_ && steady_clock::now() - last_sign_ > longest_rest) {
            return fail(Code::bad_request,
                        fmt::format("'{}' has ended, but a background process that it started "
                                    "keeps its output open; start that process with >/dev/null",
                                    name_));
        }
        if (const auto waited = wait_for_something(); !waited) {
            return std::unexpected(waited.error());
        }
    }
    if (ending_->signal != 0) {
        return fail(Code::bad_request,
                    fmt::format("'{}' was ended by signal {}", name_, ending_->signal));
    }
    if (ending_->exit == exits::not_found) {
        return fail(Code::bad_request, fmt::format("'{}' cannot be run", name_));
    }
    if (ending_->exit != 0) {
        return fail(Code::bad_request, fmt::format("'{}' exited with {}", name_, ending_->exit));
    }
    return std::move(output_);
}

bool names_arguments(std::string_view command) {
    for (auto at = command.find('$'); at != std::string_view::npos;
         at = command.find('$', at + 1)) {
        const std::string_view rest = command.substr(at + 1);
        if (!rest.empty() && std::string_view("@*123456789{").find(rest.front()) < 12) {
            return true;
        }
    }
    return false;
}

Result<std::string> run(const std::string& name, const std::vector<std::string>& words,
                        std::optional<std::string_view> input, std::size_t most) {
    Run command(name, most);
    if (const auto started = command.start(words, input); !started) {
        return std::unexpected(started.error());
    }
    return command.finish();
}

}  // namespace

Result<std::string> run_filter(const std::vector<std::string>& words, std::string_view input) {
    return run(words.front(), words, input, most_value_bytes);
}

Result<void> run_handler(const std::vector<std::string>& words, std::string_view input) {
    Run command(words.front(), 0);
    if (const auto started = command.start(words, input, Run::Output::ours); !started) {
        return std::unexpected(started.error());
    }
    const auto ended = command.finish();
    return ended ? Result<void>() : std::unexpected(ended.error());
}

Result<std::string> run_command(const std::string& command,
                                const std::vector<std::string>& arguments, CommandInput input,
                                std::size_t most) {
    // Run sh -c 'COMMAND "$@"' COMMAND FILES, as git does. A command that uses its arguments itself
    // ("$1", "$@") is not changed.
    const std::string script = names_arguments(command) ? command : command + " \"$@\"";
    std::vector<std::string> words = {"sh", "-c", script, command};
    words.insert(words.end(), arguments.begin(), arguments.end());
    return run(command, words,
               input == CommandInput::nothing ? std::optional<std::string_view>("") : std::nullopt,
               most);
}

Result<std::string> run_on_values(const std::string& command,
                                  const std::vector<std::string_view>& values, CommandInput input,
                                  std::size_t most) {
    const auto scratch = ScratchDirectory::make();
    if (!scratch) {
        return std::unexpected(scratch.error());
    }
    const auto names = write_values(scratch->path(), values);
    if (!names) {
        return std::unexpected(names.error());
    }
    return run_command(command, *names, input, most);
}

}  // namespace dynamo::cli
