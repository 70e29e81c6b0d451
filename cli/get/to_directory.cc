#include "cli/get/to_directory.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <optional>
#include <vector>

#include "cli/common/bulk/bulk_client.h"
#include "cli/common/bulk/each_key.h"
#include "cli/common/bulk/key_pages.h"
#include "cli/common/io/interrupt.h"
#include "cli/common/io/progress.h"
#include "cli/common/kv/key_scope.h"
#include "cli/common/kv/siblings_advice.h"
#include "cli/get/directory_writer.h"
#include "cli/get/dropped_fields.h"

namespace dynamo::cli {
namespace {

class Copy {
  public:
    Copy(const CommonOptions& common, const ToDirectory& wanted)
        : common_(common), wanted_(wanted) {}
    int run();

  private:
    void copy_page(Client& client, const KeyPage& page);
    void take(const std::string& key, const Result<Got>& got);
    [[nodiscard]] Result<void> write(const std::string& key, const Result<Got>& got);
    [[nodiscard]] int summarise() const;

    const CommonOptions& common_;
    const ToDirectory& wanted_;
    DirectoryWriter files_;
    DroppedFields dropped_;
    Progress progress_{"files"};
    std::uint64_t written_ = 0;
    std::uint64_t unchanged_ = 0;
    std::uint64_t failed_ = 0;
    bool is_full_ = false;  ///< no other file can be written either
};

Result<void> Copy::write(const std::string& key, const Result<Got>& got) {
    if (!got) {
        return std::unexpected(got.error());
    }
    const auto values = got->values();
    if (values.size() > 1) {
        return fail(Code::conflict,
                    fmt::format("{} siblings; merge them with dyn-merge", values.size()) +
                        siblings_advice(common_, key));
    }
    if (values.empty()) {
        return {};  // deleted since it was listed
    }
    const auto changed = files_.write(key.substr(wanted_.prefix.size()), values.front()->value);
    if (!changed) {
        return std::unexpected(changed.error());
    }
    dropped_.count(*got);
    ++(*changed ? written_ : unchanged_);
    return {};
}

void Copy::take(const std::string& key, const Result<Got>& got) {
    if (is_full_) {
        return;
    }
    const auto done = write(key, got);
    if (!done) {
        ++failed_;
        is_full_ = got && done.error().code == Code::storage;
        progress_.clear();
        common_.reporter().error(done.error(), common_.key_text(key));
    }
    progress_.show(written_ + unchanged_, failed_, std::nullopt);
}

void Copy::copy_page(Client& client, const KeyPage& page) {
    for_each_key(client, live_keys(page), [&](const std::string& key, const KeyDone& done) {
        client.get_async(key, {.r = wanted_.r}, [&, done](Result<Got> got) {
            const std::size_t size =
                got && !got->versions.empty() ? got->versions[0].value.size() : 0;
            done({[&, got = std::move(got)] { take(key, got); }, size});
        });
    });
}

int Copy::summarise() const {
    if (common_.json()) {
        const nlohmann::ordered_json object = {{"schema", common_.reporter().schema()},
                                               {"written", written_},
                                               {"unchanged", unchanged_},
                                               {"failed", failed_},
                                               {"interrupted", interrupted()}};
        static_cast<void>(write_out(dumped(object) + "\n"));
    }
    const std::string text =
        fmt::format("{} files written, {} unchanged, {} failed", written_, unchanged_, failed_);
    if (interrupted()) {
        return common_.reporter().partial(text + "; interrupted, run the command again");
    }
    common_.reporter().remark(text);
    return is_full_ ? exits::server : failed_ > 0 ? exits::partial : exits::done;
}

int Copy::run() {
    const Reporter reporter = common_.reporter();
    auto client = open_bulk_client(common_, wanted_.in_flight);
    if (!client) {
        return reporter.error(client.error());
    }
    if (const auto opened = files_.open(wanted_.directory); !opened) {
        return reporter.error(opened.error());
    }
    catch_interrupt();
    warn_if_limited(reporter, *client, KeyScope({wanted_.prefix}));
    KeyPager pager({.prefix = wanted_.prefix, .allow_lost = true, .r = wanted_.r});
    while (!pager.at_end() && !interrupted() && !is_full_) {
        const auto page = pager.next(*client);
        if (!page) {
            progress_.clear();
            return reporter.error(
                page.error(), {},
                fmt::format("{} files are written; run the command again", written_ + unchanged_));
        }
        copy_page(*client, *page);
    }
    progress_.clear();
    if (const auto synced = files_.sync(); !synced) {
        return reporter.error(synced.error());
    }
    dropped_.warn(reporter);
    return conclude_listing(pager, reporter, summarise());
}

}  // namespace

int copy_to_directory(const CommonOptions& common, const ToDirectory& wanted) {
    return Copy(common, wanted).run();
}

}  // namespace dynamo::cli
