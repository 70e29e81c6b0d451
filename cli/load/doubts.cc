#include "cli/load/doubts.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "cli/common/io/interrupt.h"
#include "libdynamo/bulk/key_pager.h"

namespace dynamo::cli {
namespace {

class DoubtSearch {
  public:
    DoubtSearch(Client& client, const RecordLoader& loader, ChainInput& input,
                const Selection& selection)
        : client_(client), loader_(loader), input_(input), selection_(selection) {
        dumped_ring_.partitions = input.head().partitions;
    }

    Result<LoadDoubts> run() {
        Progress progress("records compared");
        Result<void> done = advance();
        const unsigned partitions = loader_.ring().partitions;
        for (unsigned partition = 0; done && partition < partitions && !interrupted();
             ++partition) {
            const bool has_records =
                record_ && loader_.ring().partition_of(record_->key) <= partition;
            done = has_records || lacks_only_deleted() ? search(partition) : done;
            progress.show(input_.records(), 0, static_cast<double>(partition) / partitions);
        }
        progress.clear();
        return done ? Result<LoadDoubts>(doubts_) : std::unexpected(done.error());
    }

  private:
    [[nodiscard]] bool lacks_only_deleted() const {
        return loader_.order().dump_ms != 0 && !input_.oldest_head().is_incremental() &&
               !input_.origin().is_limited;
    }

    Result<void> advance() {
        while (true) {
            auto next = input_.next_one();
            if (!next) {
                return std::unexpected(next.error());
            }
            record_ = std::move(*next);
            if (!record_ || (selection_.has(record_->key) && loader_.loads(*record_))) {
                return {};
            }
        }
    }

    /// To bring back the keys of a lost partition is the purpose of the load.
    Result<void> take_record(const KeyState& held) {
        if (const KeyState state = loader_.state_of(*record_); state != held) {
            const auto step = load_step(loader_.target(record_->key, held), state, loader_.order());
            if (step && !(is_lost_ && held.empty())) {
                doubts_.add(record_->key, step->doubt);
            }
        }
        return advance();
    }

    Result<void> take_listed(KeyInfo& info) {
        while (record_ && record_->key != info.key &&
               listing_place(record_->key) < listing_place(info.key)) {
            if (auto taken = take_record({}); !taken) {
                return taken;
            }
        }
        const auto& only = input_.head().partition;
        const bool is_dumped = record_ && record_->key == info.key;
        if (!is_dumped && (!lacks_only_deleted() || !selection_.has(info.key) ||
                           (only && dumped_ring_.partition_of(info.key) != *only))) {
            return {};
        }
        const auto held = info.state.empty() ? client_.state(info.key) : std::move(info.state);
        if (!held && held.error().code != Code::lost) {
            return std::unexpected(held.error());
        }
        if (is_dumped) {
            return take_record(held.value_or(KeyState{}));
        }
        if (held && is_left_over(loader_.target(info.key, *held), loader_.order())) {
            doubts_.left_over.add(info.key);
        }
        return {};
    }

    Result<void> search(unsigned partition) {
        KeyPager pager({.prefix = std::max(input_.head().prefix, selection_.prefix()),
                        .partition = partition,
                        .allow_lost = true,
                        .states = true},
                       {.shows_hidden = true});
        Result<void> done;
        while (done && !pager.at_end() && !interrupted()) {
            auto page = pager.next(client_);
            if (!page) {
                return std::unexpected(page.error());
            }
            is_lost_ = page->lost;
            for (KeyInfo& info : page->keys) {
                done = done ? take_listed(info) : done;
            }
        }
        while (done && record_ && loader_.ring().partition_of(record_->key) <= partition) {
            done = take_record({});
        }
        return done;
    }

    Client& client_;
    const RecordLoader& loader_;
    ChainInput& input_;
    const Selection& selection_;
    RingView dumped_ring_;  ///< only its partitions
    std::optional<DumpRecord> record_;
    bool is_lost_ = false;
    LoadDoubts doubts_;
};

}  // namespace

void LoadDoubts::add(const std::string& key, LoadStep::Doubt doubt) {
    if (doubt != LoadStep::Doubt::none) {
        (doubt == LoadStep::Doubt::unordered ? unordered : undeleted).add(key);
    }
}

void LoadDoubts::warn(const CommonOptions& common) const {
    const auto warn_of = [&](const Keys& keys, const char* text) {
        if (keys.count > 0) {
            common.reporter().warn(fmt::format("{} ({}{}) {}", count_text(keys.count, "key"),
                                               keys.count > 1 ? "such as " : "",
                                               common.key_text(keys.example), text));
        }
    };
    warn_of(undeleted,
            "may have been deleted since the dump, and will come back: no tombstone "
            "is left; --dry-run lists what a load changes");
    warn_of(unordered,
            "will keep the versions of both the cluster and the dump: their clocks do "
            "not show which is later; see dyn-merkle-diff --values @DUMP");
    warn_of(left_over,
            "will stay as in an older dump: this one has neither a value nor a "
            "tombstone; see dyn-merkle-diff --values @DUMP");
}

Result<LoadDoubts> find_doubts(Client& client, const RecordLoader& loader, ChainInput& input,
                               const Selection& selection) {
    return DoubtSearch(client, loader, input, selection).run();
}

}  // namespace dynamo::cli
