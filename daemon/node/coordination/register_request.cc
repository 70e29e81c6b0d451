#include "daemon/node/coordination/register_request.h"

#include <charconv>
#include <memory>
#include <string>
#include <utility>

#include "daemon/node/intent/write_rules.h"
#include "daemon/node/local/given_state.h"
#include "daemon/node/local/shown.h"
#include "libdynamo/version/context.h"
#include "libdynamo/version/loaded_register.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

/// In the context of a key without a value.
constexpr Dot no_value_mark{{register_actor.node, 2}, 1};

Clock up_to(std::uint64_t round) {
    Clock clock;
    if (round > 0) clock.add(register_actor, {1, round});
    return clock;
}

std::unexpected<Error> changed_since() {
    return fail(Code::conflict,
                "another client has changed the key since it was read; nothing was written; read "
                "it again");
}

/// Returns the version if it is a value that has not ended.
const Sibling* live_in(const Object& object, const NodeRuntime& runtime) {
    if (object.siblings.empty()) return nullptr;
    const Sibling& version = object.siblings.front();
    const bool ended = version.ends_ms != 0 && version.ends_ms <= runtime.time();
    return version.tombstone || ended ? nullptr : &version;
}

}  // namespace

RegisterRequest::RegisterRequest(wire::GetRequest request, const Position& position)
    : RegisterRequest("get", std::move(request.key), position) {
    trace_ = request.trace;
}

RegisterRequest::RegisterRequest(wire::StateRequest request, const Position& position)
    : RegisterRequest("state", std::move(request.key), position) {}

RegisterRequest::RegisterRequest(WriteIntent intent)
    : RegisterRequest("", std::move(intent.key), intent.position) {
    trace_ = intent.trace;
    intent_ = std::move(intent);
}

RegisterRequest RegisterRequest::carry(Bytes key) {
    const Position position = position_of(key);
    return {carry_op, std::move(key), position};
}

RegisterRequest RegisterRequest::publish(Bytes key) {
    const Position position = position_of(key);
    return {publish_op, std::move(key), position};
}

Result<void> RegisterRequest::prepare(const OperationServices& services,
                                      const wire::Attempt& attempt) {
    const NodeRuntime& runtime = services.runtime;
    if (!intent_) return {};
    // Older releases would keep that time as their mark (daemon/node/runtime/forgotten_calls.h).
    constexpr std::uint64_t max_ahead_ms = 86'400'000;
    if (attempt.began_ms > runtime.expiry_after(max_ahead_ms))
        return fail(Code::busy,
                    "the call began more than a day after the time of this node; nothing was "
                    "written; dyn-ring check names wrong clocks");
    if (intent_->ttl_ms > 0) intent_->ttl_ms = intent_->ttl_left(attempt);
    if (const NodeId* const behind = runtime.who_lacks(wire::Stores::registers))
        return fail(Code::refused, runtime.name_of(*behind) +
                                       " runs an older release, which cannot store keys with one "
                                       "winner; upgrade it first; nothing was written");
    const bool deletes = intent_->kind == WriteIntent::Kind::remove;
    if (auto room = runtime.check_room(deletes); !room) return room;
    if (intent_->kind == WriteIntent::Kind::merge) {
        auto object = given_state(intent_->value, runtime.options);
        if (!object) return std::unexpected(object.error());
        given_ = std::move(*object);
        add_up(given_);
        // A repair has read the state in this cluster.
        if (intent_->fence != 0)
            name_source(given_, own_source);
        else if (!services.turns.follow_dump(given_.clock.top(register_actor)))
            return fail(Code::bad_request,
                        "the state has an impossible fencing token; nothing was written");
    }
    if (intent_->mode != PutMode::context) return {};
    const auto context = services.context_in(intent_->context, position_);
    if (!context) return std::unexpected(context.error());
    seen_ = context->seen.top(register_actor);
    saw_none_ = context->seen.covers(no_value_mark);
    return {};
}

// ------------------------------------------------------------------------------------ what it does

bool RegisterRequest::depends_on_value() const {
    if (!intent_) return !carries();
    return intent_->depends_on_absence() || intent_->mode == PutMode::context ||
           (intent_->kind == WriteIntent::Kind::add && !intent_->sets_counter());
}

Result<std::optional<Object>> RegisterRequest::next(const Found& found, std::uint64_t round,
                                                    const NodeRuntime& runtime) {
    const Sibling* const live = live_in(found.object, runtime);
    existed_ = live != nullptr;
    changed_ = false;
    recalled_round_.reset();
    if (!intent_) return std::nullopt;
    // If there is nothing, the client must have seen that: what it saw may be forgotten since. The
    // round of a forgotten register is shared by the partition, so it rises with other keys too.
    const bool is_still_none =
        (saw_none_ || seen_ == found.round) && seen_ >= found.recorded_round();
    // Older releases gave a key without a value the round of the whole partition.
    const bool is_same = live ? !saw_none_ && seen_ == found.round : seen_ >= found.round;
    const bool is_latest = found.object.empty() ? is_still_none : is_same;
    if (intent_->mode == PutMode::context && !is_latest) return changed_since();
    if (intent_->if_absent && live)
        return fail(Code::exists, "the key already has a value; nothing was written");
    Sibling sibling{{register_actor, round}, false, runtime.time(), {}, 0, false};
    sibling.ends_ms =
        intent_->keeps_expiry && live ? live->ends_ms : expiry_of(runtime, *intent_, {});
    switch (intent_->kind) {
        case WriteIntent::Kind::put:
            sibling.value = intent_->value;
            break;
        case WriteIntent::Kind::touch:
            if (!live) return std::nullopt;
            sibling.value = live->value;
            break;
        case WriteIntent::Kind::remove:
            if (!live) return std::nullopt;
            sibling.tombstone = true;
            break;
        case WriteIntent::Kind::add:
            if (auto added = add_to(intent_->sets_counter() ? nullptr : live, sibling); !added)
                return std::unexpected(added.error());
            break;
        case WriteIntent::Kind::merge:
            return merge(found, std::move(sibling), runtime);
    }
    return put(std::move(sibling), found.clock(), runtime);
}

Result<std::optional<Object>> RegisterRequest::put(Sibling sibling, const Clock& before,
                                                   const NodeRuntime& runtime) {
    if (sibling.value.size() > runtime.options.max_object_bytes)
        return fail(Code::object_full,
                    "the value is larger than an object may be; nothing was "
                    "written");
    changed_ = true;
    // The ordinary record then drops all that was there before.
    Object object{before, {}};
    object.clock.join(up_to(sibling.dot.counter));
    object.siblings.push_back(std::move(sibling));
    return object;
}

/// A state that was read earlier replaces nothing newer.
Result<std::optional<Object>> RegisterRequest::merge(const Found& found, Sibling sibling,
                                                     const NodeRuntime& runtime) {
    const Sibling& given = *newest(given_);
    const bool is_forgotten = found.object.siblings.empty();
    const Object& held = is_forgotten ? found.recorded_delete : found.object;
    if (!replaces_register(given_, held)) return std::nullopt;
    // The round of a forgotten register rises with other keys too. A repair must not undo a delete
    // that is forgotten; a dump may, as with ordinary keys.
    const bool is_repair = intent_->fence != 0;
    const bool is_owner =
        runtime.routes.serves(runtime.self(), runtime.routes.partition_of(position_));
    const std::uint64_t round = is_owner && !is_repair ? found.recorded_round() : found.round;
    const bool lacks_origin = is_forgotten && round > held.clock.top(register_actor);
    if (lacks_origin && is_of_other_source(given_))
        return fail(Code::busy,
                    "the last delete of the key has not reached this node; nothing was written; "
                    "try again");
    if ((is_repair || lacks_origin) && given.dot.actor == register_actor &&
        given.dot.counter <= round)
        return std::nullopt;
    if (is_forgotten && is_repair && given.tombstone) return std::nullopt;
    Clock before = origin_marks(given_, sibling.dot.counter);
    before.join(found.clock());
    sibling.value = given.value;
    sibling.tombstone = given.tombstone;
    sibling.wall_ms = given.wall_ms;
    sibling.ends_ms = given.ends_ms;
    return put(std::move(sibling), before, runtime);
}

Result<void> RegisterRequest::add_to(const Sibling* live, Sibling& sibling) {
    std::int64_t sum = 0;
    if (live) {
        const char* const end = std::to_address(live->value.end());
        const auto [stop, failed] = std::from_chars(live->value.data(), end, sum);
        if (failed != std::errc() || stop != end || live->value.empty() ||
            (intent_->is_strict && live->value != std::to_string(sum)))
            return fail(Code::refused,
                        "the key has a value that is no counter; delete it first, or take another "
                        "key; nothing was written");
        if (live->ends_ms != 0) sibling.ends_ms = live->ends_ms;
    }
    std::int64_t by = 0;
    std::from_chars(intent_->value.data(), std::to_address(intent_->value.end()), by);
    if (__builtin_add_overflow(sum, by, &sum) || sum > max_subtotal || sum < -max_subtotal)
        return fail(Code::refused, "the counter would exceed its limits; nothing was written");
    total_ = sum;
    sibling.value = std::to_string(sum);
    return {};
}

// --------------------------------------------------------------------------------------- its reply

CallResult RegisterRequest::result(std::uint64_t round) const {
    return {round, intent_->kind == WriteIntent::Kind::add ? total_ : std::int64_t{existed_}};
}

void RegisterRequest::recall(const CallResult& result) {
    recalled_round_ = result.round;
    total_ = result.number;
    existed_ = result.number != 0;
}

wire::ClientReply RegisterRequest::reply(const OperationServices& services,
                                         const Found& now) const {
    const NodeRuntime& runtime = services.runtime;
    if (op_ == "state") {
        const Object& state = now.object.empty() ? now.recorded_delete : now.object;
        return wire::StateReply{state.empty() ? Bytes{} : wire::encode(state),
                                runtime.fence.number() + 1};
    }
    const std::uint64_t round = now.object.empty() ? now.recorded_round() : now.round;
    Clock seen = up_to(recalled_round_.value_or(round));
    if (recalled_round_ ? intent_->kind == WriteIntent::Kind::remove
                        : !live_in(now.object, runtime))
        seen.add(no_value_mark);
    const Bytes context =
        services.token_of({runtime.cluster, position_, std::move(seen), runtime.self()});
    if (!intent_) {
        Object room;
        wire::GetReply reply;
        reply.versions = versions_of(shown(runtime, now.object, room));
        reply.context = context;
        reply.clock_entries = now.object.clock.size();
        return reply;
    }
    switch (intent_->kind) {
        case WriteIntent::Kind::remove:
            return wire::DelReply{context, existed_, {}};
        case WriteIntent::Kind::merge:
            return wire::MergeReply{changed_};
        case WriteIntent::Kind::add:
            return wire::AddReply{total_, {}};
        case WriteIntent::Kind::touch:
            return wire::PutReply{{}, existed_, {}};
        case WriteIntent::Kind::put:
            break;
    }
    return wire::PutReply{context, existed_, {}};
}

}  // namespace dynamo
