#include "tests/sim/client/callers.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "daemon/node/runtime/runtime.h"
#include "dynamo/watch.h"
#include "libdynamo/recipes/cluster_lock.h"
#include "libdynamo/version/context.h"
#include "libdynamo/wire/state_codec.h"
#include "tests/sim/answers.h"

namespace dynamo::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using Kind = Call::Kind;

constexpr std::string_view ordinary_prefix = "m";
constexpr std::string_view seat_prefix = ".lock/seat/";
constexpr unsigned seats = 6;
constexpr std::string_view sum_key = ".lock/sum";
constexpr std::string_view consistent_list = ".lock/list";
constexpr std::string_view lock_name = "job";
/// Longer than any run.
constexpr milliseconds long_ttl = std::chrono::minutes(45);
constexpr std::array<WallMs, 4> clock_errors_ms = {3'600'000, -3'600'000, 2500, 0};
constexpr Duration max_call = seconds(120);
constexpr Duration to_catch_up = seconds(15);

/// Returns a number for Callers::call_once.
std::uint64_t draw_call(std::string_view mix, Random& random) {
    if (mix == "puts") return random.below(36);
    if (mix == "sums") return 52;
    if (mix == "seats") return 67 + random.below(25);
    if (mix == "updates") return random.chance(0.5) ? 46 : 92;
    return mix == "locks" ? 96 : random.below(100);
}

Bytes numbered(std::string_view prefix, std::uint64_t number) {
    return Bytes(prefix) + std::to_string(number);
}

std::vector<Bytes> values_in(const Got& got) {
    std::vector<Bytes> values;
    for (const Version* version : got.values()) values.push_back(version->value);
    std::ranges::sort(values);
    return values;
}

std::string text_of(const std::vector<Bytes>& values) {
    std::string text = "{";
    for (const Bytes& value : values) text += value;
    return text + "}";
}

std::uint64_t round_in(const Cluster& cluster, const Bytes& key, const ContextToken& token) {
    const auto context = wire::decode_context(token.octets, cluster.id(), position_of(key));
    return context ? context->seen.top(register_actor) : 0;
}

/// Each item ends with a comma.
Result<std::string> joined(const Values& values) {
    std::set<std::string> items;
    for (const Version* version : values)
        for (std::size_t at = 0, end = 0; at < version->value.size(); at = end) {
            end = version->value.find(',', at) + 1;
            items.insert(version->value.substr(at, end - at));
        }
    std::string all;
    for (const std::string& item : items) all += item;
    return all;
}

}  // namespace

void Callers::begin() {
    const Setup& setup = world_.setup;
    if (setup.callers == 0) return;
    ends_ = world_.timeline.now() + setup.chaos;
    for (unsigned number = 0; number < setup.callers; ++number)
        callers_.push_back(&start([this, number] { call_at_random(number); }));
    for (std::size_t at = 0; at < callers_.size() && setup.reacts; ++at)
        callers_[at]->set_clock_error(clock_errors_ms[at % clock_errors_ms.size()]);
    if (setup.old_caller) callers_.front()->send_no_deadlines();
    for (const std::string_view prefix : {ordinary_prefix, seat_prefix}) {
        watches_[Bytes(prefix)] = {};
        start([this, prefix] { watch(Bytes(prefix)); });
    }
    if (setup.backups) callers_.push_back(&start([this] { back_up(); }));
}

bool Callers::begin_one(const std::string& verb, const Bytes& key, unsigned via, bool resends) {
    if (verb == "watch") {
        watches_[key] = {};
        start([this, key] { watch(key); });
        return true;
    }
    using Make = std::function<void(Caller&)>;
    const std::map<std::string, Make> calls = {
        {"put", [this, key](Caller& caller) { put(caller, key, Host::current().random()); }},
        {"delete", [this, key](Caller& caller) { remove(caller, key); }},
        {"add", [this, key](Caller& caller) { add(caller, key); }},
        {"swap", [this, key](Caller& caller) { swap(caller, key); }},
        {"update", [this, key](Caller& caller) { update(caller, key); }}};
    if (!calls.contains(verb)) return false;
    callers_.push_back(&start([this, make = calls.at(verb), via, resends] {
        ClientOptions chosen = options(via);
        chosen.routing = Routing::any;
        if (!resends) chosen.resend = Resend::off;
        Caller caller{*Client::open(chosen), resends};
        make(caller);
    }));
    return true;
}

Host& Callers::start(std::function<void()> program) {
    return *hosts_.emplace_back(std::make_unique<Host>(world_, cluster_, std::move(program)));
}

ClientOptions Callers::options() const {
    return options(Host::current().random().below(cluster_.size()));
}

ClientOptions Callers::options(std::size_t first_seed) const {
    ClientOptions options{.seeds = {}};
    for (std::size_t at = 0; at < cluster_.size(); ++at) {
        const auto node = static_cast<unsigned>((first_seed + at) % cluster_.size());
        options.seeds.push_back(cluster_.process(node).options().self.client_address);
    }
    return options;
}

bool Callers::goes_on() const {
    return !Host::current().is_stopping() && world_.timeline.now() < ends_;
}

std::vector<Bytes> Callers::keys() const {
    std::set<Bytes> keys;
    for (const Call& call : history_) keys.insert(call.key);
    return {keys.begin(), keys.end()};
}

// ---------------------------------------------------------------------------------------- programs

void Callers::call_at_random(unsigned number) {
    Host& host = Host::current();
    Random& random = host.random();
    // Otherwise a watch could not know of the first writes.
    while (goes_on() &&
           !std::ranges::all_of(watches_, [](const auto& one) { return one.second.has_begun; }))
        host.wait(milliseconds(10));
    const auto pace = static_cast<std::uint64_t>(world_.setup.chaos.count()) / world_.setup.calls;
    while (goes_on()) {
        ClientOptions chosen = options();
        const bool resends = number < world_.setup.resenders;
        if (!resends) chosen.resend = Resend::off;
        if (random.chance(0.25)) chosen.routing = Routing::any;
        Caller caller{*Client::open(chosen), resends && (number > 0 || !world_.setup.old_caller)};
        // A tool makes one call, a service many.
        for (auto left = random.chance(0.5) ? 1 : random.below(80); left > 0 && goes_on(); --left) {
            call_once(caller, random);
            host.wait(Duration(random.chance(0.3) ? 0 : random.below(3 * pace)));
        }
    }
}

void Callers::back_up() {
    while (goes_on()) {
        Client client = *Client::open(options());
        backups_.play(client, [this] { return goes_on(); });
    }
}

void Callers::call_once(Caller& caller, Random& random) {
    const Bytes ordinary = numbered(ordinary_prefix, random.below(world_.setup.caller_keys));
    const Bytes seat = numbered(seat_prefix, random.below(random.chance(0.5) ? 1 : seats));
    if (world_.setup.call_mix == "touches")
        return expiries_.touch_or_replace(caller.client, random);
    if (world_.setup.reacts) {
        if (world_.setup.call_mix == "expiries" || random.chance(0.03))
            return expiries_.play(caller.client, random);
        if (random.chance(0.5)) return react(caller, ordinary, random);
    }
    const std::uint64_t drawn = draw_call(world_.setup.call_mix, random);
    if (drawn < 30) return put(caller, ordinary, random);
    if (drawn < 36) return remove(caller, ordinary);
    if (drawn < 40) return touch(caller, ordinary);
    if (drawn < 46) return static_cast<void>(get(caller, ordinary));
    if (drawn < 52) return update(caller, Bytes(unledgered_prefix) + "list");
    if (drawn < 62) return add(caller, Bytes(sum_key));
    if (drawn < 67) return put(caller, seat, random);
    if (drawn < 77) return remove(caller, seat);
    if (drawn < 92) return swap(caller, seat);
    if (drawn < 96) return update(caller, Bytes(consistent_list));
    lock(caller);
}

Call& Callers::begin_call(const Caller& caller, Kind kind, Bytes key) {
    Call& call =
        history_.emplace_back(history_.size(), kind, std::move(key), Host::current().now());
    call.resends = caller.resends;
    if (kind == Kind::put || kind == Kind::swap || kind == Kind::update)
        call.value = numbered("<", call.number) + ",";
    return call;
}

template <typename T>
bool Callers::end_call(Call& call, const Result<T>& result) {
    call.returned = Host::current().now();
    if (!result) call.error = result.error();
    if (world_.trace.wordy()) world_.say("returned: " + describe(call));
    if (call.error && !call.was_refused()) world_.marks.hit(Mark::call_in_doubt);
    return result.has_value() && !Host::current().is_stopping();
}

const Call& Callers::get(Caller& caller, const Bytes& key) {
    Call& call = begin_call(caller, Kind::get, key);
    const auto got = caller.client.get(key);
    if (!end_call(call, got)) return call;
    call.shown = values_in(*got);
    call.round = round_in(cluster_, key, got->context);
    call.context = got->context.octets;
    for (const Version& version : got->versions)
        if (version.tombstone && version.ends_ms != 0)
            world_.verdict.fail(rule::ended, key, describe(call) + " hides a value before its end");
    return call;
}

void Callers::put(Caller& caller, const Bytes& key, Random& random) {
    Call& call = begin_call(caller, Kind::put, key);
    PutOptions options{.overwrite = world_.setup.one_fault || random.chance(0.7)};
    if (!world_.setup.has(Fault::clock) && random.chance(0.3)) options.ttl = long_ttl;
    if (!world_.setup.one_fault) options.if_absent = random.chance(0.1);
    if (world_.setup.reacts && is_in_ledger(key) && random.chance(0.1))
        options = {.mode = PutMode::blind};
    const bool observes = options.mode == PutMode::observe || world_.setup.last_write_wins;
    if (is_in_ledger(key)) world_.ledger.expect({key, call.value, !caller.resends, observes, {}});
    const auto stored = caller.client.put(key, call.value, options);
    if (end_call(call, stored)) note_stored(call, *stored);
    if (is_in_ledger(key) && call.was_refused()) world_.ledger.rule_out(call.value);
}

/// The ledger checks that it brings back nothing, and that the replicas become equal.
void Callers::touch(Caller& caller, const Bytes& key) {
    // A shorter life moves the time by which the ledger picks the last write.
    const bool expires = !world_.setup.has(Fault::clock) && !world_.setup.last_write_wins;
    world_.ledger.allow_touches(key);
    static_cast<void>(caller.client.touch(key, expires ? long_ttl : milliseconds(0)));
}

void Callers::add(Caller& caller, const Bytes& key) {
    Call& call = begin_call(caller, Kind::add, key);
    if (const auto added = caller.client.add(key); end_call(call, added)) call.total = added->total;
}

void Callers::remove(Caller& caller, const Bytes& key) {
    Call& call = begin_call(caller, Kind::remove, key);
    if (const auto stored = caller.client.del(key); end_call(call, stored))
        note_stored(call, *stored);
}

/// Replaces or deletes what it reads, as a worker does with a job.
void Callers::react(Caller& caller, const Bytes& key, Random& random) {
    const Call& read = get(caller, key);
    if (!read.succeeded() || read.context.empty()) return;
    const bool deletes = !read.shown.empty() && random.chance(0.3);
    Call& call = begin_call(caller, deletes ? Kind::remove : Kind::put, key);
    if (!deletes)
        world_.ledger.expect({key, call.value, !caller.resends, world_.setup.last_write_wins,
                              token_set(world_, cluster_, key, read.context)});
    const auto stored =
        deletes ? caller.client.del(key, {.mode = PutMode::context, .context = {read.context}})
                : caller.client.put(key, call.value,
                                    {.mode = PutMode::context, .context = {read.context}});
    if (!deletes && !stored && stored.error().applied == Applied::no)
        world_.ledger.rule_out(call.value);
    if (!end_call(call, stored)) return;
    note_stored(call, *stored);
    const auto is_overtaken = [&](const Call& other) {
        return other.returned == Instant::max() && std::ranges::count(read.shown, other.value) > 0;
    };
    if (std::ranges::any_of(history_, is_overtaken))
        world_.marks.hit(Mark::value_replaced_during_its_call);
}

/// Sometimes with a context that is old, or has won before.
void Callers::swap(Caller& caller, const Bytes& key) {
    const bool reads = Host::current().random().chance(0.7);
    const auto before =
        std::ranges::find_if(history_.rbegin(), history_.rend(), [&](const Call& call) {
            return call.kind == Kind::get && call.key == key && call.succeeded();
        });
    const Call& read = reads || before == history_.rend() ? get(caller, key) : *before;
    if (!read.succeeded() || read.context.empty()) return;
    Call& call = begin_call(caller, Kind::swap, key);
    call.seen = read.round;
    call.saw_none = read.shown.empty();
    const auto stored =
        caller.client.put(key, call.value, {.mode = PutMode::context, .context = {read.context}});
    if (end_call(call, stored)) note_stored(call, *stored);
}

void Callers::note_stored(Call& call, const Stored& stored) {
    call.existed = stored.existed;
    call.round = round_in(cluster_, call.key, stored.context);
    if (!is_in_ledger(call.key) || call.kind != Kind::put) return;
    const std::size_t copies =
        acknowledge_put(world_, cluster_, call.key, call.value, stored.context.octets);
    if (copies == 0)
        world_.verdict.fail(rule::told, call.key, describe(call) + " has written nothing");
    if (copies > 1) world_.marks.hit(Mark::put_resent);
}

void Callers::update(Caller& caller, const Bytes& key) {
    Call& call = begin_call(caller, Kind::update, key);
    const auto updated = caller.client.update(
        key, [&](const std::optional<std::string>& old) { return old.value_or("") + call.value; },
        {.resolve = joined, .retries = 2, .is_cancelled = [] {
             return Host::current().is_stopping();
         }});
    if (end_call(call, updated)) call.round = round_in(cluster_, key, updated->context);
}

void Callers::lock(Caller& caller) {
    const auto io = async::io_of(caller.client);
    recipes::ClusterLock lock(*io, Bytes(lock_name));
    Call& call = begin_call(caller, Kind::lock, Bytes(lock_prefix) + Bytes(lock_name));
    const recipes::Holder holder = recipes::this_process("sim", seconds(2));
    auto other = wait_for(
        *io, lock.take(holder, {milliseconds(300), [] { return Host::current().is_stopping(); }}));
    if (other && *other) other = fail(Code::conflict, "the lock is held");
    if (!end_call(call, other)) return;
    call.round = lock.token();
    world_.marks.hit(Mark::lock_taken);
    static_cast<void>(wait_for(*io, lock.release()));
}

void Callers::watch(const Bytes& prefix) {
    Watched& watched = watches_[prefix];
    const bool current = Host::current().random().chance(0.2);
    auto watch = Watch::open(options(), {.prefix = prefix, .current = current});
    watched.has_begun = true;
    while (watch && !watched.is_ending && !Host::current().is_stopping()) {
        const auto change = watch->next(seconds(1));
        if (change && *change) watched.last[(*change)->key] = values_in((*change)->got);
        if (!change && change.error().code != Code::lost) break;
    }
    watched.is_following = false;
}

// ----------------------------------------------------------------------------------- the judgement

void Callers::finish(const Scene& scene) {
    if (callers_.empty()) return;
    world_.run_for(max_call, [this] { return std::ranges::all_of(callers_, &Host::has_ended); });
    if (!std::ranges::all_of(callers_, &Host::has_ended))
        return world_.verdict.fail(rule::answered, {}, "a call does not return");
    check_served();
    world_.run_for(to_catch_up);
    const bool is_whole = scene.alive.size() == cluster_.size() && !world_.setup.has(Fault::move) &&
                          world_.ever_lost.empty();
    const Host& reader = start([this, is_whole] { read_all(is_whole); });
    world_.run_for(max_call, [&] { return reader.has_ended(); });
    for (auto& [prefix, watched] : watches_) watched.is_ending = true;
    if (is_whole) backups_.check();
    check_calls_are_over(world_, history_);
    check_calls_are_one_write(world_, history_);
    check_calls_told_the_truth(world_, history_);
    check_consistent_keys();
}

/// `is_whole`: all nodes are where the ring says, and have lost nothing.
void Callers::read_all(bool is_whole) {
    Caller reader{*Client::open(options())};
    // First, because a get repairs.
    std::set<Bytes> listed;
    for (const auto& [prefix, watched] : watches_) {
        KeyQuery query{.prefix = prefix};
        do {
            const auto page = reader.client.keys(query);
            if (!page && is_whole)
                return world_.verdict.fail(rule::watch, prefix,
                                           "a listing fails: " + page.error().message);
            if (!page) break;
            for (const KeyInfo& info : page->keys)
                if (info.values > 0) listed.insert(info.key);
            query.cursor = page->cursor;
        } while (!query.cursor.empty());
    }
    if (is_whole) expiries_.check(reader.client);
    const std::map<Bytes, Watched> printed = watches_;
    for (const Bytes& key : keys()) {
        const Call& call = get(reader, key);
        if (!is_whole || Host::current().is_stopping()) continue;
        if (!call.succeeded()) return world_.verdict.fail(rule::available, key, describe(call));
        for (const auto& [prefix, watched] : printed) {
            if (!key.starts_with(prefix) ||
                (prefix == seat_prefix && world_.setup.breaks_promises()))
                continue;
            if (listed.contains(key) == call.shown.empty())
                world_.verdict.fail(
                    rule::watch, key,
                    "a listing differs from a get, which shows " + text_of(call.shown));
            const auto line = watched.last.find(key);
            const std::vector<Bytes> last =
                line == watched.last.end() ? std::vector<Bytes>{} : line->second;
            if (watched.is_following && last != call.shown && !world_.setup.hides_repairs())
                world_.verdict.fail(rule::watch, key,
                                    "the watch ends on " + text_of(last) + ", and a get shows " +
                                        text_of(call.shown));
        }
    }
}

void Callers::check_served() {
    if (!world_.setup.one_fault) return;
    unsigned delayed = 0;
    for (const Call& call : history_) {
        const bool is_answer =
            call.error && (call.error->code == Code::conflict || call.error->code == Code::exists);
        const auto is_within = [&](const std::pair<Instant, Instant>& time) {
            return call.began <= time.second && time.first <= call.returned;
        };
        if (std::ranges::any_of(world_.may_fail, is_within)) continue;
        if (call.error && !is_answer && call.resends)
            world_.verdict.fail(rule::served, call.key, describe(call));
        // Resends would hide a mute node that goes on to coordinate. It asks each peer in vain
        // once.
        if (world_.setup.has(Fault::mute) && call.kind == Kind::put &&
            call.returned - call.began > NodeOptions{}.replica_timeout &&
            ++delayed > cluster_.size())
            world_.verdict.fail(rule::served, call.key,
                                describe(call) + " is one of many that were delayed");
    }
}

void Callers::check_consistent_keys() {
    if (world_.setup.breaks_promises()) return;
    for (const Bytes& key : keys()) {
        if (!key.starts_with(lock_prefix) ||
            world_.ever_lost.contains(cluster_.partition_of_key(key)))
            continue;
        std::vector<const Call*> calls;
        for (const Call& call : history_)
            if (call.key == key) calls.push_back(&call);
        key == sum_key ? check_counted_once(world_, calls) : check_one_winner(world_, calls);
    }
}

}  // namespace dynamo::sim
