#include "cli/load/from_directory.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <chrono>
#include <nlohmann/json.hpp>
#include <optional>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "cli/common/bulk/bulk_client.h"
#include "cli/common/bulk/each_key.h"
#include "cli/common/bulk/key_pages.h"
#include "cli/common/bulk/lookup.h"
#include "cli/common/bulk/rate_limit.h"
#include "cli/common/io/files.h"
#include "cli/common/io/interrupt.h"
#include "cli/common/io/progress.h"
#include "cli/common/io/terminal.h"
#include "cli/common/kv/key_list.h"
#include "cli/common/kv/siblings_advice.h"
#include "cli/load/file_walk.h"
#include "dynamo/admin.h"

namespace dynamo::cli {
namespace {

/// Their values are in memory.
constexpr unsigned files_in_flight = 32;
/// No cluster accepts more.
constexpr std::size_t longest_value = 8u << 20;

/// What happened to one file.
enum class Fate : std::uint8_t { changed, same, deleted };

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
    [[nodiscard]] std::string dry_run_line(const std::string& key, Fate fate) const;
    void take(const std::string& key, const Result<Fate>& fate);
    void report_left_out();
    [[nodiscard]] bool has_file(const std::string& key) const;
    void delete_page(Client& client, const KeyPage& page);
    void delete_others(Client& client);
    [[nodiscard]] int summarise() const;

    const CommonOptions& common_;
    const FromDirectory& wanted_;
    FileWalk walk_;
    RateLimit limit_;
    Progress progress_{"files"};
    std::unordered_map<std::string, std::string> paths_;  ///< by key
    /// For --delete: the keys of all files, and of what was left out.
    std::unordered_set<std::string> found_;
    std::unordered_set<std::string> left_out_keys_;
    KeyPager pager_{{.prefix = wanted_.prefix, .allow_lost = true}};
    std::uint64_t max_value_bytes_ = 0;  ///< of the cluster; only a dry run has to know it
    bool at_end_ = false;
    std::uint64_t changed_ = 0;
    std::uint64_t same_ = 0;
    std::uint64_t deleted_ = 0;
    std::uint64_t failed_ = 0;
    std::uint64_t left_out_ = 0;
    std::optional<int> stopped_;  ///< the exit code of an error that ends the load
    bool may_have_changed_ = false;
};

void Load::report_left_out() {
    for (const std::string& path : walk_.take_left_out()) {
        ++left_out_;
        left_out_keys_.insert(wanted_.prefix + walk_.name_of(path));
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
    if (wanted_.deletes) {
        found_.insert(keys.begin(), keys.end());
    }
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
    look_up(
        client, key, {.w = wanted_.w},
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
            if (!is_same && max_value_bytes_ != 0 && value.size() > max_value_bytes_) {
                return done(
                    fail(Code::too_large, fmt::format("the value has {} bytes, the limit is {}; "
                                                      "split it, or see --max-value in dynamod(8)",
                                                      value.size(), max_value_bytes_)));
            }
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

std::string Load::dry_run_line(const std::string& key, Fate fate) const {
    if (!wanted_.deletes) {
        return key_line(common_, key);
    }
    const std::string action = fate == Fate::deleted ? "delete" : "write";
    if (common_.json()) {
        nlohmann::ordered_json object;
        put_bytes(object, "key", key);
        object["action"] = action;
        return dumped(object) + "\n";
    }
    const std::string line = key_line(common_, key);
    return line.empty() ? line : action + "\t" + line;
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
        ++(*fate == Fate::deleted ? deleted_ : changed_);
        if (wanted_.dry_run) {
            progress_.clear();
            static_cast<void>(write_data(dry_run_line(key, *fate)));
        }
    }
    progress_.show(changed_ + same_, failed_, std::nullopt);
}

/// A link that was left out may lead to the key's file, or to one of its directories.
bool Load::has_file(const std::string& key) const {
    for (auto end = key.size(); end != std::string::npos && end > 0;
         end = key.rfind('/', end - 1)) {
        if (left_out_keys_.contains(key.substr(0, end))) {
            return true;
        }
    }
    return found_.contains(key);
}

void Load::delete_page(Client& client, const KeyPage& page) {
    std::vector<std::string> keys = live_keys(page);
    std::erase_if(keys, [this](const std::string& key) { return has_file(key); });
    for_each_key(client, keys, [&](const std::string& key, const KeyDone& done) {
        if (!await_turn(client)) {
            return done({[] {}});
        }
        limit_.count(1);
        if (wanted_.dry_run) {
            return done({[&] { take(key, Fate::deleted); }});
        }
        client.del_async(key, {.w = wanted_.w}, [&, done](const Result<Stored>& stored) {
            const auto fate =
                stored ? Result<Fate>(Fate::deleted) : std::unexpected(stored.error());
            done({[&, fate] { take(key, fate); }});
        });
    });
}

void Load::delete_others(Client& client) {
    // A directory that could not be read looks empty, and a file that failed may be a renamed one.
    if (failed_ > 0) {
        common_.reporter().warn("no key is deleted, because some files have failed");
        return;
    }
    if (found_.empty()) {
        stopped_ = common_.reporter().error(
            {Code::refused, "the directory has no file, so --delete would delete every key"},
            wanted_.directory, "if that is meant, use dyn-del --prefix");
        return;
    }
    while (!pager_.at_end() && !stopped_ && !interrupted()) {
        const auto page = look_up_page(client, pager_, wanted_.w);
        if (page) {
            delete_page(client, *page);
        } else {
            stopped_ = common_.reporter().error(page.error());
        }
    }
}

int Load::summarise() const {
    if (common_.json()) {
        const std::string line = dumped({{"schema", common_.reporter().schema()},
                                         {wanted_.dry_run ? "would_change" : "changed", changed_},
                                         {"unchanged", same_},
                                         {wanted_.dry_run ? "would_delete" : "deleted", deleted_},
                                         {"failed", failed_},
                                         {"left_out", left_out_},
                                         {"interrupted", interrupted()}}) +
                                 "\n";
        // With --dry-run the keys are on standard output.
        wanted_.dry_run ? write_note(line) : static_cast<void>(write_out(line));
    }
    std::string text =
        fmt::format("{} files {}, {} unchanged, {} failed, {} left out", changed_,
                    wanted_.dry_run ? "would change a key" : "stored", same_, failed_, left_out_);
    if (wanted_.deletes) {
        text += fmt::format(", {} {}deleted", count_text(deleted_, "key"),
                            wanted_.dry_run ? "would be " : "");
    }
    if (stopped_ || interrupted()) {
        const int partial =
            common_.reporter().partial(text + "; run the command again to continue");
        return stopped_ == exits::not_applied && may_have_changed_ ? exits::maybe_applied
                                                                   : stopped_.value_or(partial);
    }
    common_.reporter().remark(text);
    if (failed_ > 0) {
        return exits::partial;
    }
    return wanted_.dry_run && changed_ + deleted_ > 0 ? exits::no : exits::done;
}

int Load::run() {
    auto client = open_bulk_client(common_, files_in_flight);
    if (!client) {
        return common_.reporter().error(client.error());
    }
    if (wanted_.dry_run) {
        // If no node answers, the read of the first key reports it.
        auto admin = common_.open_admin();
        const auto hello = admin ? admin->hello() : std::unexpected(admin.error());
        max_value_bytes_ = hello ? hello->max_value : 0;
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
    if (wanted_.deletes && !stopped_ && !interrupted()) {
        delete_others(*client);
        progress_.clear();
    }
    return stopped_ == exits::refused ? exits::refused
                                      : conclude_listing(pager_, common_.reporter(), summarise());
}

}  // namespace

int load_directory(const CommonOptions& common, const FromDirectory& wanted) {
    std::error_code error;
    if (!std::filesystem::is_directory(wanted.directory, error)) {
        return common.reporter().usage(
            Error{Code::bad_request, fmt::format("{} is not a directory", wanted.directory)});
    }
    if (wanted.deletes && wanted.prefix.empty()) {
        return common.reporter().usage(
            Error{Code::bad_request, "--delete needs --prefix, or it would delete all other keys"});
    }
    if (wanted.deletes && std::ispunct(static_cast<unsigned char>(wanted.prefix.back())) == 0) {
        return common.reporter().usage(Error{
            Code::bad_request,
            fmt::format("--delete needs a --prefix that ends in a separator such as / or :, or it "
                        "would also delete keys such as '{}2/a'",
                        printable(wanted.prefix))});
    }
    return Load(common, wanted).run();
}

}  // namespace dynamo::cli
