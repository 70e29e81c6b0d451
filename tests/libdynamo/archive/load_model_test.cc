// Loads commute: one key of a source and of a target, with restarts and tombstone GC on both sides.
// Dumps, links and salvages are loaded in any order, again, and cut off. The target shows the
// latest state among them, unless a load has warned. The rounds of a strongly consistent key run
// ahead of the source's clock, and the target's clients write that key too.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <set>
#include <string>
#include <vector>

#include "daemon/node/local/subtotals.h"
#include "libdynamo/archive/dump_parts.h"
#include "libdynamo/archive/load_step.h"
#include "libdynamo/base/hash.h"
#include "libdynamo/base/random.h"
#include "libdynamo/version/counter.h"
#include "libdynamo/version/loaded_register.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

enum class KeyKind : std::uint8_t { ordinary, last_write_wins, counter, consistent };
enum class LoadBug : std::uint8_t {
    none,
    plain_merge,
    compacts_live_actor,
    forgets_origin,
    compares_rounds,
    never_warns
};

KeyState state_of(const Object& object) { return {object.empty() ? "" : wire::encode(object)}; }

/// Returns it with its round in the place of its timestamp.
Object without_time(Object object) {
    for (Sibling& version : object.siblings)
        version.wall_ms = static_cast<WallMs>(object.clock.top(register_actor));
    return object;
}

class TwoClusters {
  public:
    TwoClusters(std::uint64_t seed, LoadBug bug)
        : random_(seed),
          bug_(bug),
          kind_(static_cast<KeyKind>(seed % 4)),
          has_salvages_(random_.chance(0.4)),
          has_deletes_(random_.chance(0.6)),
          has_own_writes_(!has_deletes_ && seed % 8 == 3) {
        for (std::uint8_t number = 1; Actor& actor : actors_) {
            actor.node.octets.fill(number++);
            actor.birth = random_.bits();
        }
    }

    /// Returns what has happened, if it went wrong.
    std::string run() {
        for (int step = 0; step < 120; ++step) {
            now_ += 1000;
            const std::uint64_t choice = random_.below(20);
            if (choice < 6) {
                write();
            } else if (choice < 7 && kind_ == KeyKind::consistent && has_own_writes_) {
                write_in_target();
            } else if (choice < 9) {
                any_actor().birth = random_.bits();
            } else if (choice < 13) {
                collect(choice < 11);
            } else if (choice < 16) {
                dump();
            } else if (!dumps_.empty() && !load(random_.below(dumps_.size()))) {
                return log_;
            }
            is_excused_ = is_excused_ && !(has_same_dots() && values(target_) == values(expected_));
            if (!is_excused_ && values(target_) != values(expected_)) return log_ + "wrong";
        }
        return {};
    }

  private:
    struct Dump {
        DumpHead head;
        DumpOrigin origin;
        Object source;
        KeyState record;  ///< the latest of its chain
    };

    Actor& any_actor() { return actors_.at(random_.below(actors_.size())); }
    [[nodiscard]] bool latest_only() const {
        return kind_ == KeyKind::last_write_wins || kind_ == KeyKind::consistent;
    }
    [[nodiscard]] bool has_same_dots() const { return target_.siblings == expected_.siblings; }

    [[nodiscard]] std::set<std::pair<Bytes, WallMs>> values(Object object) const {
        end_versions(object, now_);
        add_up(object);
        std::set<std::pair<Bytes, WallMs>> found;
        for (const Sibling& one : object.siblings)
            if (!one.tombstone && (!latest_only() || &one == newest(object)))
                found.emplace(one.value, one.ends_ms);
        return found;
    }

    void note(const std::string& event, const Object& object) {
        const auto name = [](const Actor& actor) {
            return " " + actor.node.brief().substr(0, 2) + "/" +
                   std::to_string(actor.birth % 1000) + ":";
        };
        log_ += std::to_string(now_) + " " + event + ":";
        for (const Sibling& one : object.siblings)
            log_ += name(one.dot.actor) + std::to_string(one.dot.counter) + "=" + one.value +
                    (one.ends_ms != 0 ? "<" + std::to_string(one.ends_ms) : "");
        log_ += " |";
        for (const Clock::Entry& entry : object.clock.entries())
            log_ += name(entry.actor) + std::to_string(entry.interval.last);
        log_ += "\n";
    }

    static void set_register(Object& object, Sibling version, std::uint64_t round) {
        version.dot = {register_actor, round};
        object.clock.add(register_actor, {1, version.dot.counter});
        object.siblings = {std::move(version)};
    }

    /// The rounds of the target follow its clock: the worst case.
    [[nodiscard]] std::uint64_t target_round() const { return static_cast<std::uint64_t>(now_); }

    void write_in_target() {
        set_register(target_, {{}, false, now_, "own" + std::to_string(now_)}, target_round());
        expected_ = target_;
        own_write_ms_ = now_;
        note("write in the target", target_);
    }

    void write() {
        Actor& actor = any_actor();
        if (source_.clock.top(actor) == 0) actor.birth = random_.bits();
        Sibling version{
            {actor, source_.clock.top(actor) + 1}, has_deletes_ && random_.chance(0.2), now_, {}};
        if (!version.tombstone) version.value = std::to_string(now_ / 1000);
        if (!version.tombstone && has_deletes_ && random_.chance(0.1))
            version.ends_ms = now_ + 20'500;
        if (kind_ == KeyKind::consistent) {
            burst_ms_ += random_.chance(0.3) ? 60'000 : 0;
            // The clock jumps, unless own writes or made-up deletes have to be ordered by it.
            if (!has_own_writes_ && !has_deletes_)
                version.wall_ms = static_cast<WallMs>(1 + random_.below(100'000));
            set_register(source_, version, static_cast<std::uint64_t>(now_) + burst_ms_);
        } else if (kind_ != KeyKind::counter) {
            add_version(source_, random_.chance(0.2) ? Clock{} : Clock(source_.clock), version);
        } else if (version.tombstone) {
            supersede_counter(source_, with_subtotals(source_.clock, source_));
            add_version(source_, {}, version);
        } else {
            version.subtotal = true;
            const Clock replaced = next_subtotal(source_, actor, now_, version).value();
            add_version(source_, replaced, version);
        }
        note("write", source_);
    }

    void collect(bool is_source) {
        Object& object = is_source ? source_ : target_;
        if (!reducible(object) && (first_end(object) == 0 || first_end(object) > now_)) return;
        end_versions(object, now_);
        object = reduced(object, latest_only());
        for (const Actor& actor : actors_) {
            const auto foreign = bug_ == LoadBug::compacts_live_actor
                                     ? std::nullopt
                                     : latest_actor(object, actor.node);
            compact_subtotals(object, actor.node, is_source ? actor : foreign, now_);
        }
        note(is_source ? "source gc" : "target gc", object);
    }

    void dump() {
        Dump next{{.cluster_id = std::string(32, 'a'), .wall_ms = now_, .partitions = 1},
                  {},
                  source_,
                  state_of(source_)};
        next.origin.is_salvage = has_salvages_ && random_.chance(0.4);
        for (const Actor& actor : actors_)
            if (!next.origin.is_salvage) next.origin.writers.insert(to_hex(actor.node.bytes()));
        if (!next.origin.is_salvage && !dumps_.empty() && random_.chance(0.6)) {
            const Dump& before = dumps_.back();
            next.head.since = {before.head.wall_ms, std::string(64, '0'), {}, false};
            DumpWriter writer;
            (void)writer.head(next.head);
            const std::string digest =
                before.source.empty() ? "" : to_hex(digest_bytes(wire::encode(before.source)));
            const std::string part =
                writer.change({"k", before.record, digest}, next.record, false).value();
            const auto frame = cut_frame(part, 1).value();
            next.record = frame ? decode_record(*frame, 1).value().state : before.record;
        }
        note(next.origin.is_salvage ? "salvage" : "dump", object_in(next.record).value());
        dumps_.push_back(std::move(next));
    }

    /// Returns false for a state that a node refuses, or a warning without a reason.
    bool apply(const Dump& dump, const LoadOrder& order) {
        const LoadTarget target{state_of(target_), latest_only(), kind_ == KeyKind::consistent,
                                now_};
        const KeyState state = target.is_consistent
                                   ? register_state(dump.record, state_of(dump.source),
                                                    register_source(dump.head, "target"))
                                   : dump.record;
        const LoadStep step = load_step(target, state, order).value();
        const Object given =
            object_in(bug_ == LoadBug::plain_merge ? dump.record : step.state).value();
        // A register gives a loaded version a new dot.
        const bool collides =
            !target.is_consistent && std::ranges::any_of(given.siblings, [&](const Sibling& one) {
                const auto held = std::ranges::find(target_.siblings, one.dot, &Sibling::dot);
                return held != target_.siblings.end() && *held != one;
            });
        const auto before = values(target_);
        if (!target.is_consistent) {
            if (!collides) merge(target_, given);
        } else if (replaces_register(bug_ == LoadBug::compares_rounds ? without_time(given) : given,
                                     target_)) {
            if (bug_ != LoadBug::forgets_origin)
                target_.clock.join(origin_marks(given, target_round()));
            set_register(target_, *newest(given), target_round());
        }
        const bool warns = collides || step.doubt != LoadStep::Doubt::none;
        note("load of " + std::to_string(dump.head.wall_ms) + (warns ? " with a warning" : ""),
             target_);
        if (dump.head.wall_ms >= expected_ms_) {
            expected_ms_ = dump.head.wall_ms;
            if (newest(given)->wall_ms > own_write_ms_ || own_write_ms_ == 0)
                expected_ = dump.source;
        }
        // Only a delete, or the clock of a salvaged value, can be forgotten for good.
        const bool may_be_wrong = has_deletes_ || (has_salvages_ && kind_ == KeyKind::ordinary);
        is_excused_ = may_be_wrong && bug_ != LoadBug::never_warns && (is_excused_ || warns) &&
                      (has_salvages_ || order.may_be_old);
        const bool is_unordered = collides || step.doubt == LoadStep::Doubt::unordered;
        return (has_salvages_ || !is_unordered) && (step.changes || values(target_) == before);
    }

    bool load(std::size_t number) {
        const Dump& dump = dumps_[number];
        const LoadOrder order = history_.order_of(dump.head, dump.origin);
        LoadHistory next = history_;
        next.begin(dump.head, dump.origin);
        const bool is_killed = random_.chance(0.15);
        if (!is_killed && !dump.origin.is_salvage) next.finish(dump.head, true);
        EXPECT_TRUE(history_.merge(next.encode()));
        if (is_killed && random_.chance(0.5)) return true;
        if (!dump.record.empty()) return apply(dump, order);
        is_excused_ =
            is_excused_ || is_left_over({state_of(target_), latest_only(), false, now_}, order);
        note("load of the empty " + std::to_string(dump.head.wall_ms), target_);
        if (!dump.origin.is_salvage && dump.head.wall_ms >= expected_ms_) {
            expected_ms_ = dump.head.wall_ms;
            if (own_write_ms_ == 0) expected_ = {};
        }
        return true;
    }

    Random random_;
    LoadBug bug_;
    KeyKind kind_;
    bool has_salvages_;
    bool has_deletes_;
    bool has_own_writes_;
    std::uint64_t burst_ms_ = 0;
    WallMs own_write_ms_ = 0;
    std::array<Actor, 2> actors_;
    WallMs now_ = 0;
    Object source_;
    Object target_;
    Object expected_;
    WallMs expected_ms_ = 0;
    bool is_excused_ = false;
    std::vector<Dump> dumps_;
    LoadHistory history_;
    std::string log_;
};

TEST(loads, commute) {
    const char* const wanted = std::getenv("DYN_LOAD_SEEDS");  // NOLINT(concurrency-mt-unsafe)
    const std::uint64_t seeds = wanted != nullptr ? std::stoull(wanted) : 2000;
    for (std::uint64_t seed = 0; seed < seeds; ++seed) {
        const std::string log = TwoClusters(seed, LoadBug::none).run();
        ASSERT_TRUE(log.empty()) << log << "\nseed " << seed;
    }
}

TEST(loads, do_not_commute_with_an_injected_bug) {
    for (const LoadBug bug :
         {LoadBug::plain_merge, LoadBug::compacts_live_actor, LoadBug::forgets_origin,
          LoadBug::compares_rounds, LoadBug::never_warns}) {
        std::uint64_t seed = 0;
        while (seed < 1000 && TwoClusters(seed, bug).run().empty()) ++seed;
        EXPECT_LT(seed, 1000U) << static_cast<int>(bug);
    }
}

}  // namespace
}  // namespace dynamo
