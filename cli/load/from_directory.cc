#include "cli/load/from_directory.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>
#include <optional>
#include <unordered_map>
#include <vector>

#include "cli/common/bulk/bulk_client.h"
#include "cli/common/bulk/each_key.h"
#include "cli/common/bulk/rate_limit.h"
#include "cli/common/io/files.h"
#include "cli/common/io/interrupt.h"
#include "cli/common/io/progress.h"
#include "cli/common/io/terminal.h"
#include "cli/common/kv/key_list.h"
#include "cli/common/kv/siblings_advice.h"
#include "cli/load/file_walk.h"

namespace dynamo::cli {
namespace {

/// Their values are in memory.
constexpr unsigned files_in_flight = 32;
/// No cluster accepts more.
constexpr std::size_t longest_value = 8u << 20;

/// What happened to one file.
enum class Fate : std::uint8_t { changed, same };

class Load {
  public:
    Load(const CommonOptions& common, const FromDirectory& wanted)
        : common_(common), wanted_(wanted), walk_(wanted.directory), limit_(wanted.max_rate) {}
    int run();

  private:
    /// Finds the next files; returns their keys, and fills `paths_`.
    [[nodiscard]] std::vector<std::string> next_keys();
    /// Answers requests until --max-rate allows the next file; returns false to leave it out.
    [[nodiscard]] bool await_turn(Client& client) const;
    void store(Client& client, const std::string& key, std::function<void(Result<Fate>)> done);
    void take(const std::string& key, const Result<Fate>& fate);
    void report_left_out();
    [[nodiscard]] int summarise() const;

    const CommonOptions& common_;
    const FromDirectory& wanted_;
    FileWalk walk_;
    RateLimit limit_;
    Progress progress_{"files"};
    std::unordered_map<std::string, std::string> paths_;  ///< by key
    bool at_end_ = false;
    std::uint64_t changed_ = 0;
    std::uint64_t same_ = 0;
    std::uint64_t failed_ = 0;
    std::uint64_t left_out_ = 0;
    std::optional<int> stopped_;  ///< the exit code of an error that ends the load
    bool may_have_changed_ = false;
};

void Load::report_left_out() {
    for (const std::string& path : walk_.take_left_out()) {
        ++left_out_;
        progress_.clear();
        common_.reporter().warn(
            fmt::format("{}: left out, because it is not a regular file", printable(path)));
    }
}

std::vector<std::string> Load::next_keys() {
    constexpr std::size_t files_at_once = 1000;
    std::vector<std::string> keys;
    paths_.clear();
    while (!at_end_ && keys.size() < files_at_once && !interrupted()) {
        auto path = walk_.next();
        if (!path) {
            ++failed_;
            progress_.clear();
            common_.reporter().error(path.error());
            continue;
        }
        at_end_ = !*path;
        if (*path) {
            keys.push_back(wanted_.prefix + walk_.name_of(**path));
            paths_[keys.back()] = std::move(**path);
        }
    }
    report_left_out();
    return keys;
}

bool Load::await_turn(Client& client) const {
    using std::chrono::microseconds;
    while (!stopped_ && !interrupted()) {
        const auto left =
            std::chrono::ceil<microseconds>(limit_.due() - std::chrono::steady_clock::now());
        if (left.count() <= 0) {
            return true;
        }
        client.poll(std::min(left, microseconds(100'000)));
    }
    return false;
}

/// Reads the key first, so that an unchanged file is no new version and siblings are not replaced.
void Load::store(Client& client, const std::string& key, std::function<void(Result<Fate>)> done) {
    auto value = read_file(paths_.at(key), longest_value);
    if (!value) {
        return done(std::unexpected(value.error()));
    }
    client.get_async(
        key, {},
        [this, &client, key, value = std::move(*value),
         done = std::move(done)](const Result<Got>& got) mutable {
            const bool is_lost = !got && got.error().code == Code::lost;
            if (!got && !is_lost) {
                return done(std::unexpected(got.error()));
            }
            const auto values = is_lost ? Values() : got->values();
            if (values.size() > 1) {
                return done(fail(Code::conflict,
                                 fmt::format("the key has {} siblings; merge them with dyn-merge",
                                             values.size()) +
                                     siblings_advice(common_, key)));
            }
            const bool is_same = values.size() == 1 && values.front()->value == value;
            if (is_same || wanted_.dry_run) {
                return done(is_same ? Fate::same : Fate::changed);
            }
            PutOptions options{.w = wanted_.w};
            if (!is_lost) {
                options.mode = PutMode::context;
                options.context = got->context;
            }
            client.put_async(
                key, std::move(value), options,
                [done = std::move(done)](const Result<Stored>& stored) {
                    done(stored ? Result<Fate>(Fate::changed) : std::unexpected(stored.error()));
                });
        });
}

void Load::take(const std::string& key, const Result<Fate>& fate) {
    if (fate ? *fate != Fate::same && !wanted_.dry_run : fate.error().applied != Applied::no) {
        may_have_changed_ = true;
    }
    if (!fate && !stopped_) {
        ++failed_;
        progress_.clear();
        const int exit = common_.reporter().error(fate.error(), common_.key_text(key));
        // Without the cluster, all other files would fail in the same way.
        if (exit == exits::maybe_applied || exit == exits::not_applied || exit == exits::server) {
            stopped_ = exit;
        }
    } else if (fate && *fate == Fate::same) {
        ++same_;
    } else if (fate) {
        ++changed_;
        if (wanted_.dry_run) {
            static_cast<void>(write_data(key_line(common_, key)));
        }
    }
    progress_.show(changed_ + same_, failed_, std::nullopt);
}

int Load::summarise() const {
    if (common_.json()) {
        const std::string line = dumped({{"schema", common_.reporter().schema()},
                                         {wanted_.dry_run ? "would_change" : "changed", changed_},
                                         {"unchanged", same_},
                                         {"failed", failed_},
                                         {"left_out", left_out_},
                                         {"interrupted", interrupted()}}) +
                                 "\n";
        // With --dry-run the keys are on standard output.
        wanted_.dry_run ? write_note(line) : static_cast<void>(write_out(line));
    }
    const std::string text =
        fmt::format("{} files {}, {} unchanged, {} failed, {} left out", changed_,
                    wanted_.dry_run ? "would change a key" : "stored", same_, failed_, left_out_);
    if (stopped_ || interrupted()) {
        const int partial =
            common_.reporter().partial(text + "; run the command again to continue");
        return stopped_ == exits::not_applied && may_have_changed_ ? exits::maybe_applied
                                                                   : stopped_.value_or(partial);
    }
    common_.reporter().remark(text);
    return failed_ > 0 ? exits::partial : wanted_.dry_run && changed_ > 0 ? exits::no : exits::done;
}

int Load::run() {
    auto client = open_bulk_client(common_, files_in_flight);
    if (!client) {
        return common_.reporter().error(client.error());
    }
    catch_interrupt();
    while (!at_end_ && !stopped_ && !interrupted()) {
        const auto keys = next_keys();
        for_each_key(*client, keys, [&](const std::string& key, KeyDone done) {
            if (!await_turn(*client)) {
                return done({[] {}, 0});
            }
            limit_.count(1);
            store(*client, key, [&, done = std::move(done)](const Result<Fate>& fate) {
                done({[&, fate] { take(key, fate); }, 0});
            });
        });
    }
    progress_.clear();
    return summarise();
}

}  // namespace

int load_directory(const CommonOptions& common, const FromDirectory& wanted) {
    std::error_code error;
    if (!std::filesystem::is_directory(wanted.directory, error)) {
        return common.reporter().usage(
            Error{Code::bad_request, fmt::format("{} is not a directory", wanted.directory)});
    }
    return Load(common, wanted).run();
}

}  // namespace dynamo::cli
