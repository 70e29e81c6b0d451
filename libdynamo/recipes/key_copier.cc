#include "libdynamo/recipes/key_copier.h"

#include <charconv>
#include <memory>
#include <optional>
#include <utility>

#include "dynamo/state.h"
#include "libdynamo/archive/load_step.h"
#include "libdynamo/bulk/pipeline.h"
#include "libdynamo/os/cluster_clock.h"
#include "libdynamo/os/entropy.h"
#include "libdynamo/recipes/copy_checks.h"
#include "libdynamo/text/utf8.h"

namespace dynamo::recipes {
namespace {

struct CopiedKey {
    std::string from;
    std::string to;
    Result<Copied> copied;
    [[nodiscard]] std::size_t bytes() const { return from.size() + to.size(); }
};

/// Returns the callback of a request of which only the success matters.
auto finishing(const async::Task<Result<void>>& task) {
    return [task](const auto& answer) {
        task(answer ? Result<void>() : std::unexpected(answer.error()));
    };
}

/// The error of a request says "nothing was written", which is not true of the whole copy.
std::unexpected<Error> after_write(Error error, std::string_view before, std::string_view after,
                                   Applied applied) {
    error.message = std::string(before) + error.message.substr(0, error.message.find("; ")) +
                    std::string(after);
    error.applied = applied;
    return std::unexpected(std::move(error));
}

std::unexpected<Error> not_deleted(Error error, bool is_last_write_wins) {
    std::string_view advice = "; run the command again";
    if (error.code == Code::conflict)
        advice = "; a move of this key alone, with --overwrite, takes its new value";
    if (error.code == Code::not_permitted)
        advice = is_last_write_wins ? "; moving a last-write-wins key needs the role admin"
                                    : "; a move needs the right to write the source";
    const bool may_be_deleted = error.applied != Applied::no;
    return after_write(std::move(error),
                       may_be_deleted ? "copied, but the source may not be deleted: "
                                      : "copied, but the source is not deleted: ",
                       advice, Applied::yes);
}

}  // namespace

async::Task<Result<Got>> KeyCopier::get(const std::string& key) {
    const async::Task<Result<Got>> got;
    client_.get_async(key, {.r = settings_.r}, got);
    return got;
}

Result<KeyCopier::Source> KeyCopier::source_in(const std::string& from,
                                               Result<KeyState> state) const {
    if (!state) return std::unexpected(state.error());
    auto got = read_state(*state, cluster_now_ms(), ring_.shows_latest_only(from));
    if (!got) return std::unexpected(got.error());
    return Source{std::move(*got), std::move(*state)};
}

async::Task<Result<KeyCopier::Source>> KeyCopier::read_source(const std::string& from,
                                                              KeyState listed) {
    const async::Task<Result<Source>> source;
    const bool deletes_by_state = ring_.shows_latest_only(from) && !ring_.is_consistent(from);
    if (!listed.empty()) {
        source(source_in(from, std::move(listed)));
    } else if (settings_.move && deletes_by_state) {
        client_.state_async(from, settings_.r, [this, from, source](Result<KeyState> state) {
            source(source_in(from, std::move(state)));
        });
    } else {
        client_.get_async(from, {.r = settings_.r}, [source](Result<Got> got) {
            if (!got) return source(std::unexpected(got.error()));
            source(Source{std::move(*got)});
        });
    }
    return source;
}

async::Task<Result<Copied>> KeyCopier::check(std::string from, std::string to, KeyState listed) {
    const Result<Source> source = co_await read_source(from, std::move(listed));
    if (!source) co_return std::unexpected(source.error());
    const Result<void> fits = check_copy(ring_, from, to, source->got);
    if (!fits) co_return std::unexpected(fits.error());
    co_return Copied::written;
}

async::Task<Result<Copied>> KeyCopier::copy(std::string from, std::string to, KeyState listed) {
    if (from == to)
        co_return fail(Code::refused, "source and target are the same key; name another target");
    Result<Source> source = co_await read_source(from, std::move(listed));
    if (!source) co_return std::unexpected(source.error());
    if (live_versions(source->got.versions, cluster_now_ms()).empty()) co_return Copied::no_source;
    const Result<void> fits = check_copy(ring_, from, to, source->got);
    if (!fits) co_return std::unexpected(fits.error());

    const bool moves_total = settings_.move && is_total(ring_, from, source->got);
    const bool is_one_put = !settings_.dry_run && !source->got.is_counter && !moves_total &&
                            source->got.versions.size() == 1;
    const auto storing = is_one_put ? put_at_once(std::move(to), source->got)
                                    : store(std::move(to), source->got, moves_total);
    Result<Copied> stored = co_await storing;
    if (!stored) stored.error().message.insert(0, "its target: ");
    if (!stored || *stored == Copied::kept || *stored == Copied::kept_total || !settings_.move ||
        settings_.dry_run)
        co_return stored;
    const auto deleting =
        source->got.is_counter ? delete_counter(from, *source) : delete_versions(from, *source);
    Result<void> deleted = co_await deleting;
    if (deleted) co_return stored;
    if (deleted.error().applied == Applied::yes) co_return std::unexpected(deleted.error());
    co_return not_deleted(std::move(deleted.error()), !source->state.empty());
}

/// The coordinator reads the target, which saves the client a request for most keys.
async::Task<Result<Copied>> KeyCopier::put_at_once(std::string to, Got source) {
    const Version& version = source.versions.front();
    PutOptions options;
    options.w = settings_.w;
    options.overwrite = settings_.overwrite;
    options.if_absent = !settings_.overwrite;
    options.ttl = expire_at(version.ends_ms);
    // Otherwise the put would go on with fewer answers, and could miss the target's value.
    if (options.if_absent) options.observe_r = settings_.r != 0 ? settings_.r : ring_.read_quorum;
    const async::Task<Result<void>> putting;
    client_.put_async(to, version.value, options, finishing(putting));
    const Result<void> put = co_await putting;
    if (put) co_return Copied::written;
    if (put.error().code != Code::exists && put.error().code != Code::lost)
        co_return std::unexpected(put.error());
    co_return co_await store(std::move(to), std::move(source));
}

async::Task<Result<Copied>> KeyCopier::store(std::string to, Got source, bool moves_total) {
    Result<Got> target = co_await get(to);
    // The cluster holds nothing of a lost key.
    if (!target && target.error().code == Code::lost) target = Got();
    if (!target) co_return std::unexpected(target.error());
    if (moves_total && (copies_prefix_ || !settings_.overwrite) &&
        may_have_earlier_total(ring_, to, source, *target))
        co_return Copied::kept_total;
    const TargetState state = compare_target(ring_, to, source, *target);
    if (state == TargetState::other && !settings_.overwrite) co_return Copied::kept;
    // A move writes an equal target again. The read does not show that W nodes have it, and a move
    // in the other direction may be about to delete it.
    if (state == TargetState::same && !settings_.move) co_return Copied::same;
    if (settings_.dry_run) co_return Copied::written;

    const auto writing =
        source.is_counter && !ring_.is_consistent(to)
            ? write_counter(to, *source.values().front(), state == TargetState::absent,
                            state == TargetState::same)
            : write_values(to, std::move(source), std::move(*target));
    const Result<void> written = co_await writing;
    if (!written) co_return std::unexpected(written.error());
    co_return Copied::written;
}

/// Puts with one context replace what was read, but neither each other nor a concurrent write.
async::Task<Result<void>> KeyCopier::write_values(std::string to, Got source, Got target) {
    PutOptions options;
    options.mode = target.context.empty() ? PutMode::blind : PutMode::context;
    options.w = settings_.w;
    options.context = std::move(target.context);
    bool has_written = false;
    for (const Version* version : live_versions(source.versions, 0)) {
        options.ttl = expire_at(version->ends_ms);
        const async::Task<Result<void>> putting;
        client_.put_async(to, version->value, options, finishing(putting));
        Result<void> put = co_await putting;
        if (!put && has_written)
            co_return after_write(std::move(put.error()),
                                  "only some siblings are copied: ", "; run the command again",
                                  Applied::maybe);
        if (!put) co_return put;
        has_written = true;
    }
    co_return {};
}

async::Task<Result<void>> KeyCopier::write_counter(const std::string& to, const Version& total,
                                                   bool is_absent, bool is_same) {
    std::int64_t number = 0;
    std::from_chars(total.value.data(), std::to_address(total.value.end()), number);
    const AddOptions options{.w = settings_.w, .ttl = expire_at(total.ends_ms)};
    const async::Task<Result<void>> written;
    // Unlike set_counter, an addition replaces nothing that was written since the read.
    if (is_absent || is_same)
        client_.add_async(to, is_same ? 0 : number, options, finishing(written));
    else
        client_.set_counter_async(to, number, options, finishing(written));
    return written;
}

async::Task<Result<void>> KeyCopier::delete_versions(const std::string& from,
                                                     const Source& source) {
    const async::Task<Result<void>> deleted;
    if (source.state.empty()) {
        client_.del_async(
            from, {.mode = PutMode::context, .context = source.got.context, .w = settings_.w},
            finishing(deleted));
        return deleted;
    }
    // Where the last write wins, a delete removes everything, whatever its context. A tombstone
    // that is no later than the copied value removes only that.
    const NodeInfo& owner = ring_.nodes[ring_.owners[ring_.partition_of(from)].front()];
    auto tombstone = deleted_state(source.state, owner.id, entropy_bits());
    if (tombstone)
        client_.merge_async(from, std::move(*tombstone), settings_.w, finishing(deleted));
    else
        deleted(std::unexpected(tombstone.error()));
    return deleted;
}

/// A subtotal that has grown since the read survives the delete as a whole, so its older part would
/// count in both keys. Hence a counter that is in use stays complete.
async::Task<Result<void>> KeyCopier::delete_counter(std::string from, Source source) {
    Result<Got> now = co_await get(from);
    if (!now) co_return std::unexpected(now.error());
    if (compare_target(ring_, from, source.got, *now) != TargetState::same)
        co_return fail(Code::conflict, "another client has changed the counter");
    source.got.context = std::move(now->context);
    Result<void> deleted = co_await delete_versions(from, source);
    if (!deleted) co_return deleted;
    const Result<Got> left = co_await get(from);
    if (!left || !left->is_counter) co_return {};
    co_return fail(Code::conflict,
                   "moved, but the source was added to during its delete; what it has left may "
                   "include counts that were copied, so compare both before you move it again",
                   Applied::yes);
}

Result<void> KeyCopier::for_each(KeyPager& pager, const std::string& to, Step step,
                                 const std::function<bool()>& is_cancelled, const Report& report) {
    const std::size_t prefix_bytes = pager.query().prefix.size();
    Pipeline<CopiedKey> pipeline(client_);
    KeyPage page;
    std::size_t next = 0;
    const auto source = [&]() -> Result<Feed> {
        if (is_cancelled() || (next == page.keys.size() && pager.at_end())) return Feed::end();
        if (next == page.keys.size()) {
            auto listed = pager.next(client_);
            if (!listed) return std::unexpected(listed.error());
            page = std::move(*listed);
            next = 0;
            return Feed::more();
        }
        KeyInfo& info = page.keys[next++];
        if (info.values == 0) return Feed::more();
        const std::string target = to + info.key.substr(prefix_bytes);
        const auto finish = pipeline.begin(info.bytes);
        const auto copying = (this->*step)(info.key, target, std::move(info.state));
        copying.then(
            [copying, finish, from = info.key, target] { finish({from, target, copying.take()}); });
        return Feed::more();
    };
    return pipeline.run(source, [&] {
        while (const auto key = pipeline.take()) report(key->from, key->to, key->copied);
        return Result<void>();
    });
}

Result<void> KeyCopier::copy_prefix(KeyPager& pager, const std::string& to,
                                    const std::function<bool()>& is_cancelled,
                                    const Report& report) {
    const std::string from = pager.query().prefix;
    if (from.starts_with(to) || to.starts_with(from))
        return fail(Code::refused, "the prefixes '" + printable(from) + "' and '" + printable(to) +
                                       "' overlap, so a copy could become a source; go by a third "
                                       "prefix; nothing was written");
    copies_prefix_ = true;
    KeyQuery query = pager.query();
    query.states = !settings_.move;  // they have no context to delete with
    pager.restart(std::move(query));
    if (may_refuse_keys(ring_, from, to)) {
        std::optional<Error> refusal;
        KeyPager first_pass = pager;
        // Keys that cannot be read are reported by the second pass.
        auto checked = for_each(
            first_pass, to, &KeyCopier::check, [&] { return refusal || is_cancelled(); },
            [&](const std::string& key, const std::string& /*to*/, const Result<Copied>& fits) {
                if (fits || fits.error().code != Code::refused || refusal) return;
                refusal = fits.error();
                refusal->message =
                    printable(key) + ": " + refusal->message + "; nothing was written";
            });
        if (refusal) return std::unexpected(*refusal);
        if (!checked) return checked;
    }
    return for_each(pager, to, &KeyCopier::copy, is_cancelled, report);
}

}  // namespace dynamo::recipes
