#include "tests/sim/scenario.h"

#include <algorithm>
#include <charconv>
#include <memory>
#include <set>
#include <span>
#include <sstream>

#include "libdynamo/wire/state_codec.h"
#include "tests/sim/change_watch.h"
#include "tests/sim/checkers.h"
#include "tests/sim/client/callers.h"
#include "tests/sim/contest.h"
#include "tests/sim/describe.h"
#include "tests/sim/epilogues/epilogue.h"
#include "tests/sim/forger.h"
#include "tests/sim/loss_checks.h"
#include "tests/sim/overload/overload.h"
#include "tests/sim/purpose/lookout.h"
#include "tests/sim/recording.h"
#include "tests/sim/ring_changes.h"
#include "tests/sim/simulation.h"
#include "tests/sim/split.h"
#include "tests/sim/wrecker.h"

namespace dynamo::sim {
namespace {

using LineWords = std::vector<std::string>;

constexpr std::int64_t clock_jump_ms = 3'600'000;

class Story {
  public:
    Story(const PlayOptions& options, std::vector<Event> sought)
        : mode_(options.trace ? Trace::Mode::print : Trace::Mode::hash),
          sought_(std::move(sought)) {
        setup_.bug = options.bug;
        setup_.loops = options.loops;
        setup_.deltas = options.loops > 1;
        setup_.nodes = 5;
        setup_.network.most = Duration(500);
        setup_.network.held_when_cut = 0;
        setup_.commit_most = Duration(200);
    }

    /// What is wrong with a line; empty when it came true.
    std::string line(const LineWords& words);
    std::string finish();
    /// Whether an event that it has waited for did not happen.
    [[nodiscard]] bool is_stuck() const { return awaited_in_vain_.has_value(); }
    [[nodiscard]] Played result(std::string failure) const;

  private:
    std::string cluster(const LineWords& words);
    std::string operation(const LineWords& words, const LineWords& expected, bool wait);
    std::string options_of(const LineWords& words, Operation& operation) const;
    std::string concluded(std::uint64_t number, const LineWords& expected);
    std::string fault(const LineWords& words);
    std::string damage(const LineWords& words);
    std::string network(const LineWords& words);
    std::string ring(const LineWords& words, const LineWords& expected);
    [[nodiscard]] std::optional<wire::ClientRequest> ring_request(const std::string& verb,
                                                                  unsigned via,
                                                                  const Process* subject) const;
    std::string expect(const LineWords& words);
    std::string announced(const LineWords& words);
    std::string call(const LineWords& words);
    std::string when(LineWords words);
    std::string invent(const LineWords& words);
    std::string replicate(const LineWords& words);
    std::string split(const LineWords& words);
    std::string epilogue(const LineWords& words);
    std::string overload(const LineWords& words);
    std::string shown_as(const WriteSet& set, const LineWords& expected) const;
    [[nodiscard]] std::optional<unsigned> node(const std::string& name) const;
    /// A node or a program.
    [[nodiscard]] std::optional<unsigned> network_end(const std::string& name) const;
    [[nodiscard]] Process& process(unsigned index) { return cluster_->process(index); }
    void cut(unsigned from, unsigned to);
    void heal();
    std::string watch(const LineWords& words);
    std::string violated() const;

    Trace::Mode mode_;
    std::vector<Event> sought_;
    Setup setup_;
    std::unique_ptr<World> world_;
    std::unique_ptr<Cluster> cluster_;
    std::unique_ptr<Workload> workload_;
    std::unique_ptr<Forger> forger_;
    std::unique_ptr<Contest> contest_;
    std::unique_ptr<ChangeWatch> watch_;
    std::unique_ptr<Callers> callers_;
    std::vector<std::unique_ptr<Overload>> overloads_;
    std::unique_ptr<Lookout> lookout_;
    std::optional<std::string> awaited_in_vain_;
    std::map<std::string, unsigned> aliases_;
    Bytes key_ = "key";
    std::map<std::string, unsigned> sessions_;
    std::set<std::pair<unsigned, unsigned>> cuts_;
    std::uint64_t operations_ = 0;
    std::uint64_t epilogues_ = 0;
    bool is_split_ = false;
};

/// "name=7" when it is `name`.
std::optional<std::string> setting(const std::string& word, const std::string& name) {
    if (!word.starts_with(name + "=")) return std::nullopt;
    return word.substr(name.size() + 1);
}

unsigned number_in(const std::string& text) {
    unsigned value = 0;
    std::from_chars(text.data(), text.data() + text.size(), value);
    return value;
}

std::string Story::cluster(const LineWords& words) {
    for (std::size_t i = 1; i < words.size(); ++i) {
        const std::string& word = words[i];
        if (const auto v = setting(word, "nodes"))
            setup_.nodes = number_in(*v);
        else if (const auto n = setting(word, "n"))
            setup_.copies = number_in(*n);
        else if (const auto r = setting(word, "r"))
            setup_.r = number_in(*r);
        else if (const auto w = setting(word, "w"))
            setup_.w = number_in(*w);
        else if (const auto q = setting(word, "q"))
            setup_.partitions = number_in(*q);
        else if (const auto m = setting(word, "members"))
            setup_.first_members = number_in(*m);
        else if (const auto s = setting(word, "seed"))
            setup_.seed = number_in(*s);
        else if (const auto loops = setting(word, "loops"))
            setup_.loops = number_in(*loops);
        else if (const auto every = setting(word, "purge"))
            setup_.purge_every = std::chrono::milliseconds(number_in(*every));
        else if (const auto salt = setting(word, "delay_salt"))
            setup_.network.delay_salt = number_in(*salt);
        else if (word == "deltas")
            setup_.deltas = true;
        else if (word == "cuts-hold")
            setup_.network.held_when_cut = 1;
        else if (word == "hurried")
            setup_.hurried = true;
        else if (word == "last-write-wins")
            setup_.last_write_wins = true;
        else if (word == "durability=os")
            setup_.durability = Durability::os;
        else if (word != "durability=sync")
            return "the cluster has no setting " + word;
    }
    if (world_) return "there is a cluster already";
    // Those beyond the members are there to join.
    if (setup_.first_members != 0) setup_.ring_changes = 1;
    world_ = std::make_unique<World>(setup_, mode_);
    cluster_ = std::make_unique<Cluster>(*world_);
    cluster_->form();
    workload_ = std::make_unique<Workload>(*world_, *cluster_);
    forger_ = std::make_unique<Forger>(*world_, *cluster_);
    contest_ = std::make_unique<Contest>(*world_, *cluster_);
    callers_ = std::make_unique<Callers>(*world_, *cluster_);
    lookout_ = std::make_unique<Lookout>(*world_, *cluster_, sought_);
    return violated();
}

std::string Story::violated() const {
    const auto& first = world_->verdict.first();
    return first ? describe(*first) : std::string{};
}

std::optional<unsigned> Story::node(const std::string& name) const {
    if (const auto alias = aliases_.find(name); alias != aliases_.end()) return alias->second;
    if (name.size() < 2) return std::nullopt;
    const unsigned place = number_in(name.substr(1));
    std::vector<unsigned> list;
    if (name[0] == 'n')
        for (unsigned index = 0; index < cluster_->size(); ++index) list.push_back(index);
    if (name[0] == 'o') list = cluster_->owners(key_);
    if (name[0] == 's') list = cluster_->fallbacks(key_);
    if (place < 1 || place > list.size()) return std::nullopt;
    return list[place - 1];
}

std::optional<unsigned> Story::network_end(const std::string& name) const {
    const unsigned program = name.starts_with('c') ? number_in(name.substr(1)) : 0;
    if (program == 0 || program > cluster_->hosts().size()) return node(name);
    return first_host + program - 1;
}

std::string Story::options_of(const LineWords& words, Operation& operation) const {
    for (std::size_t i = 0; i < words.size(); ++i) {
        const std::string& word = words[i];
        if (word == "via" && i + 1 < words.size()) {
            operation.node = node(words[++i]);
            if (!operation.node) return "no such node: " + words[i];
        } else if (word == "blind") {
            operation.mode = PutMode::blind;
        } else if (word == "context") {
            operation.mode = PutMode::context;
        } else if (word == "observe") {
            operation.mode = PutMode::observe;
        } else if (word == "direct") {
            operation.direct = true;
        } else if (word == "overwrite") {
            operation.overwrite = true;
        } else if (const auto ttl = setting(word, "ttl")) {
            operation.ttl = std::chrono::seconds(number_in(*ttl));
        } else if (const auto w = setting(word, "w")) {
            operation.w = number_in(*w);
        } else if (const auto r = setting(word, "r")) {
            operation.r = operation.observe_r = number_in(*r);
        } else {
            return "not understood: " + word;
        }
    }
    return {};
}

std::string Story::operation(const LineWords& words, const LineWords& expected, bool wait) {
    Operation operation;
    operation.number = ++operations_;
    operation.key = key_;
    operation.timeout = std::chrono::seconds(2);
    operation.kind = words[0] == "get"       ? Operation::Kind::get
                     : words[0] == "put"     ? Operation::Kind::put
                     : words[0] == "backup"  ? Operation::Kind::backup
                     : words[0] == "restore" ? Operation::Kind::restore
                                             : Operation::Kind::remove;
    const bool puts = operation.kind == Operation::Kind::put;
    const std::size_t fixed = puts ? 3 : 2;
    if (words.size() < fixed) return "too few words";
    operation.session =
        sessions_.emplace(words[1], static_cast<unsigned>(sessions_.size())).first->second;
    const LineWords rest(words.begin() + static_cast<std::ptrdiff_t>(fixed), words.end());
    if (auto wrong = options_of(rest, operation); !wrong.empty()) return wrong;
    workload_->begin(operation, puts ? words[2] : Bytes{});
    if (!wait) return violated();
    world_->run_for(std::chrono::seconds(5),
                    [&] { return workload_->entry(operation.number).status != Status::sent; });
    return concluded(operation.number, expected);
}

std::string Story::concluded(std::uint64_t number, const LineWords& expected) {
    if (auto wrong = violated(); !wrong.empty()) return wrong;
    const LogEntry& entry = workload_->entry(number);
    const bool shows = entry.operation.kind == Operation::Kind::get ||
                       entry.operation.kind == Operation::Kind::backup;
    if (shows && entry.status == Status::ok) {
        WriteSet shown = entry.shown;
        shown.remove(entry.ended);
        return expected.empty() ? std::string{} : shown_as(shown, expected);
    }
    std::string told = "ok";
    if (entry.status != Status::ok)
        told = entry.told.empty() ? "silence" : entry.told.substr(0, entry.told.find(':'));
    if (expected.empty() || expected[0] == told) return {};
    return "answered " + told + (entry.told.empty() ? "" : " (" + entry.told + ")");
}

std::string Story::shown_as(const WriteSet& set, const LineWords& expected) const {
    std::set<std::string> shown;
    for (const std::size_t number : set.members()) {
        const Write& write = world_->ledger.writes(key_)[number];
        if (!write.tombstone) shown.insert(write.value);
    }
    std::set<std::string> right(expected.begin(), expected.end());
    right.erase("none");
    return shown == right ? std::string{} : "shows " + world_->ledger.show(key_, set);
}

std::string Story::fault(const LineWords& words) {
    const auto index = words.size() > 1 ? node(words[1]) : std::nullopt;
    if (!index) return "which node?";
    Process& struck = process(*index);
    if (words[0] == "kill") struck.kill();
    if (words[0] == "power") struck.lose_power(0);
    if (words[0] == "start") struck.start();
    if (words[0] == "pause") struck.pause(true);
    if (words[0] == "resume") struck.pause(false);
    if (words[0] == "fill") struck.fill_disk(Disk::Full::at_commit, false);
    if (words[0] == "room") struck.fill_disk(Disk::Full::no, true);
    if (words[0] == "unreadable") struck.disk().fail_reads(1, Random(1));
    if (words[0] == "readable") struck.disk().fail_reads(0, Random(1));
    if (words[0] == "ahead") struck.jump_clock(clock_jump_ms);
    if (words[0] == "back") struck.jump_clock(-clock_jump_ms);
    if (words[0] == "slow") struck.sync_in(std::chrono::milliseconds(number_in(words.back())));
    if (words[0] == "flush") struck.disk().flush();
    if (words[0] == "damage") struck.disk().damage(key_, Random(1));
    if (words[0] == "break") struck.disk().break_engine();
    if (words[0] == "move") {
        struck.move_to("10.0.1." + std::to_string(*index + 1));
        struck.start();
    }
    if (words[0] == "copy") {
        const auto other = words.size() == 3 ? node(words[2]) : std::nullopt;
        if (!other) return "copied to which node?";
        process(*other).start_as_copy_of(struck);
    }
    if (words[0] == "wipe") {
        struck.kill();
        struck.disk().wipe();
    }
    if (words[0] == "wipe" || words[0] == "damage") cluster_->note_destroyed();
    if (words[0] != "crash") return violated();
    static const std::map<std::string, Boundary> boundaries = {
        {"before-commit", Boundary::before_commit},
        {"before-send", Boundary::before_send},
        {"mid-send", Boundary::mid_send},
        {"after-send", Boundary::after_send},
        {"between-shards", Boundary::between_shards},
        {"in-save", Boundary::in_save},
    };
    const auto at = words.size() == 4 ? boundaries.find(words[3]) : boundaries.end();
    if (at == boundaries.end()) return "crash where?";
    struck.arm(at->second, std::chrono::hours(24));
    return {};
}

std::string Story::damage(const LineWords& words) {
    const auto index = words.size() > 1 ? node(words[1]) : std::nullopt;
    if (!index) return "which node?";
    const std::string what = words.size() > 2 ? words[2] : "rows";
    if (words[0] == "accept") {
        const std::chrono::seconds delay(number_in(setting(what, "after").value_or("0")));
        accept_losses(*world_, *cluster_, *index, delay);
    } else if (words[0] == "hole") {
        process(*index).shorten_log(number_in(what));
    } else if (words[0] == "scrub") {
        wire::ScrubRequest request{.files = true};
        do {
            const auto answer = cluster_->ask_and_wait(*index, request, std::chrono::seconds(2));
            const auto* read = answer ? std::get_if<wire::ScrubReply>(&*answer) : nullptr;
            if (!read) return "the scrub fails";
            request.first = read->next;
        } while (!request.first.empty());
    } else {
        const Table objects = Table::objects(cluster_->partition_of_key(key_));
        const std::map<std::string, Table> tables = {{"rows", objects},
                                                     {"records", objects},
                                                     {"hints", Table::hints()},
                                                     {"hint-records", Table::hints()},
                                                     {"notes", Table::notes()},
                                                     {"trees", Table::trees()},
                                                     {"reducible", Table::reducible()}};
        if (!tables.contains(what)) return "there is no table " + what;
        const Salvage salvage = what.ends_with("records") ? Salvage::all_keys : Salvage::incomplete;
        process(*index).disk().damage_pages(tables.at(what), salvage, 1, Random(1));
    }
    cluster_->note_destroyed();
    return violated();
}

void Story::cut(unsigned from, unsigned to) {
    if (cuts_.emplace(from, to).second) cluster_->network().cut(from, to);
}

void Story::heal() {
    for (const auto& [from, to] : cuts_) cluster_->network().heal(from, to);
    cuts_.clear();
}

std::string Story::network(const LineWords& words) {
    if (words == LineWords{"heal"}) {
        heal();
        return {};
    }
    const auto first = words.size() > 1 ? network_end(words[1]) : std::nullopt;
    if (!first) return "which node?";
    if (words[0] == "isolate") {
        for (unsigned other = 0; other < cluster_->size(); ++other) {
            if (other == *first) continue;
            cut(*first, other);
            cut(other, *first);
        }
        return {};
    }
    const bool one_way = words.size() == 4 && words[2] == ">";
    const auto second = words.size() > 2 ? network_end(words.back()) : std::nullopt;
    if (!second) return "cut from whom?";
    if (words[0] == "heal") {
        if (!one_way || cuts_.erase({*first, *second}) == 0) return "there is no such cut";
        cluster_->network().heal(*first, *second);
        return {};
    }
    cut(*first, *second);
    if (!one_way) cut(*second, *first);
    return {};
}

std::optional<wire::ClientRequest> Story::ring_request(const std::string& verb, unsigned via,
                                                       const Process* subject) const {
    const Node* const node = cluster_->process(via).node();
    const RingState* const ring = node ? node->ring() : nullptr;
    if (!ring) return std::nullopt;
    if (verb == "rule")
        return wire::CommitRuleRequest{ring->head().number,
                                       "unused/" + std::to_string(ring->head().number)};
    if (verb == "toggle") return toggle_out(*ring, subject->id());
    if (verb == "commit") {
        const auto planned = plan(*ring, wire::digest_of(ring->head()));
        if (!planned) return wire::CommitRequest{"p-none"};
        return wire::CommitRequest{
            wire::plan_id(*planned),
            planned->lost == ring->head().lost ? 0 : short_partitions(*ring, *planned).size()};
    }
    static const std::map<std::string, std::uint8_t> kinds = {{"join", 1},
                                                              {"leave", 2},
                                                              {"lost", 4},
                                                              {"out", 11},
                                                              {"in", 12},
                                                              {"discard", wire::stage_discard},
                                                              {"cancel", wire::stage_cancel}};
    wire::StageRequest request;
    request.kind = kinds.at(verb);
    if (!subject) return request;
    const Member& self = subject->options().self;
    request.node_id = Bytes(self.id.bytes());
    request.name = self.name;
    request.weight = self.weight;
    request.client_address = self.client_address;
    request.peer_address = self.peer_address;
    return request;
}

/// join n4, leave n2, lost n2, discard, cancel, commit; each "via n1", else via the first that is
/// up.
std::string Story::ring(const LineWords& words, const LineWords& expected) {
    const auto at = std::ranges::find(words, "via");
    std::optional<unsigned> via;
    if (at != words.end() && at + 1 != words.end()) {
        via = node(*(at + 1));
    } else {
        for (unsigned i = 0; i < cluster_->size() && !via; ++i)
            if (process(i).up() && process(i).node()->ring()) via = i;
    }
    if (!via) return "through which node?";
    const bool has_subject =
        !std::set<std::string>{"discard", "cancel", "commit", "rule"}.contains(words[0]);
    const auto subject = has_subject && words.size() > 1 ? node(words[1]) : std::nullopt;
    if (has_subject && !subject) return "which node?";
    const auto request = ring_request(words[0], *via, subject ? &process(*subject) : nullptr);
    if (!request) return "that node has no ring";
    const auto answer = cluster_->ask_and_wait(*via, *request, std::chrono::seconds(10));
    std::string told = "silence";
    if (answer) {
        const auto* error = std::get_if<wire::ErrorReply>(&*answer);
        told = error ? error->name : "ok";
    }
    if (auto wrong = violated(); !wrong.empty()) return wrong;
    return told == (expected.empty() ? "ok" : expected[0]) ? std::string{} : "answered " + told;
}

std::string Story::announced(const LineWords& words) {
    const auto via = node(words.back());
    if (!via) return "by which node?";
    const Instant end = world_->timeline.now() + wire::longest_announcement;
    while (world_->timeline.now() < end) {
        const auto answer =
            cluster_->ask_and_wait(*via, wire::StatusRequest{}, std::chrono::seconds(1));
        const auto* status = answer ? std::get_if<wire::StatusReply>(&*answer) : nullptr;
        if (status && !status->announcing) return violated();
        world_->run_for(std::chrono::milliseconds(10));
    }
    return "a member has not confirmed the change";
}

std::string Story::expect(const LineWords& words) {
    Scene scene{*world_, *cluster_, {}, {key_}};
    for (unsigned i = 0; i < cluster_->size(); ++i)
        if (process(i).up()) scene.alive.push_back(i);
    if (words.size() >= 2 && words[1] == "converged") return not_converged(scene);
    if (words.size() >= 2 && words[1] == "rest") return ring_not_at_rest(scene);
    if (words.size() == 3 && words[1] == "moving") {
        const std::size_t moving = cluster_->routes().moving().size();
        return moving == number_in(words[2]) ? std::string{} : std::to_string(moving) + " move";
    }
    if (words.size() == 3 && (words[1] == "staged" || words[1] == "rules")) {
        const RingState& ring = cluster_->known_ring();
        const auto count = words[1] == "rules" ? ring.head().rules.size() : staged(ring).size();
        return count == number_in(words[2]) ? std::string{} : "there are " + std::to_string(count);
    }
    const auto index = words.size() > 2 ? node(words[2]) : std::nullopt;
    if (!index) return "which node?";
    if (words[1] == "lost" || words[1] == "whole") {
        const auto lost = process(*index).lost();
        const bool is_lost = std::ranges::count(lost, cluster_->partition_of_key(key_),
                                                &wire::LostPartition::partition) > 0;
        return is_lost == (words[1] == "lost") ? std::string{} : "it says otherwise";
    }
    if (words[1] == "erased") return cluster_->stored(*index, key_) ? "it has a record" : "";
    if (words[1] == "replica") {
        const auto object = cluster_->stored(*index, key_);
        const LineWords values(words.begin() + 3, words.end());
        return shown_as(object ? world_->ledger.read(key_, *object).siblings : WriteSet{}, values);
    }
    const auto owner = words.size() == 5 ? node(words[3]) : std::nullopt;
    if (words[1] != "hints" || !owner) return "expect what?";
    const std::size_t held = cluster_->hints(*index, *owner);
    return held == number_in(words[4]) ? std::string{} : "it holds " + std::to_string(held);
}

/// call VERB via NODE [once]
std::string Story::call(const LineWords& words) {
    const bool once = words.back() == "once";
    const auto via = words.size() == (once ? 5 : 4) ? node(words[3]) : std::nullopt;
    if (!via) return "through which node?";
    return callers_->begin_one(words[1], key_, *via, !once) ? "" : "there is no call " + words[1];
}

/// when EVENT [as NAME]
std::string Story::when(LineWords words) {
    std::string alias;
    if (words.size() > 3 && words[words.size() - 2] == "as") {
        alias = words.back();
        words.resize(words.size() - 2);
    }
    std::string text;
    for (const std::string& word : std::span(words).subspan(1)) {
        const auto index = node(word);
        text += (text.empty() ? "" : " ") + (index ? node_name(*index) : word);
    }
    const auto event = parse_event(text);
    if (!event) return event.error();
    const auto seen_at = lookout_->await(*event, std::chrono::minutes(1));
    if (!seen_at && !world_->verdict.failed()) awaited_in_vain_ = text;
    if (!seen_at || alias.empty()) return violated();
    const auto index = node(*seen_at);
    if (!index) return *seen_at + " is no node";
    aliases_[alias] = *index;
    return violated();
}

/// invent ahead=N [merge] [cut=o2] [unheard=o2]
std::string Story::invent(const LineWords& words) {
    key_ = forged_key;
    Forger::Attack attack;
    for (std::size_t i = 1; i < words.size(); ++i) {
        if (const auto ahead = setting(words[i], "ahead"))
            attack.ahead = number_in(*ahead);
        else if (const auto cut = setting(words[i], "cut"))
            attack.cut_off = number_in(cut->substr(1)) - 1;
        else if (const auto unheard = setting(words[i], "unheard"))
            attack.unheard = number_in(unheard->substr(1)) - 1;
        else if (const auto suspected = setting(words[i], "suspected"))
            attack.suspected = number_in(suspected->substr(1)) - 1;
        else if (words[i] == "merge")
            attack.merges = true;
        else
            return "not understood: " + words[i];
    }
    forger_->strike(attack);
    return violated();
}

std::string Story::replicate(const LineWords& words) {
    if (words.size() != 4) return "N, R and W are needed";
    const auto number = [&](std::size_t at) {
        return static_cast<std::uint16_t>(number_in(words[at]));
    };
    const auto answer = cluster_->ask_and_wait(0, request_for({number(1), number(2), number(3)}),
                                               std::chrono::seconds(2));
    return answer && std::holds_alternative<wire::StageReply>(*answer) ? violated()
                                                                       : "it is not staged";
}

std::string Story::split(const LineWords& words) {
    static const std::map<std::string, Split::Others> others = {
        {"die", Split::Others::die},
        {"write", Split::Others::write},
        {"change-ring", Split::Others::change_ring},
        {"force", Split::Others::force}};
    if (words.size() != 3 || !others.contains(words[2]))
        return "how many survive, and what do the others do?";
    Split(*world_, *cluster_).play({number_in(words[1]), others.at(words[2])});
    is_split_ = true;
    return violated();
}

std::string Story::epilogue(const LineWords& words) {
    if (words.size() != 3) return "which epilogue, and how often?";
    for (unsigned left = number_in(words[2]); left > 0 && !world_->verdict.failed(); --left)
        if (!Epilogue(*world_, *cluster_, ++epilogues_).play(words[1])) return "no such epilogue";
    return violated();
}

std::string Story::overload(const LineWords& words) {
    std::stringstream settings;
    for (const std::string& word : std::span(words).subspan(1)) settings << word << ' ';
    OverloadSetup setup;
    if (auto wrong = from_text(settings, setup); !wrong.empty()) return wrong;
    overloads_.emplace_back(std::make_unique<Overload>(*world_, *cluster_, setup))->play();
    return violated();
}

std::string Story::watch(const LineWords& words) {
    if (!watch_) {
        watch_ = std::make_unique<ChangeWatch>(*world_, *cluster_);
        watch_->begin();
    }
    if (words.back() == "again") watch_->resume();
    watch_->set_busy(words.back() == "busy");
    return {};
}

std::string Story::finish() {
    if (!world_) return "no cluster";
    if (is_split_) return violated();
    heal();
    Scene scene{*world_, *cluster_, {}, world_->ledger.keys()};
    for (unsigned i = 0; i < cluster_->size(); ++i) {
        process(i).arm(Boundary::none, Duration(0));
        process(i).pause(false);
        process(i).sync_in(Duration(0));
        process(i).fill_disk(Disk::Full::no, true);
        process(i).disk().fail_reads(0, Random(1));
        process(i).start();
        scene.alive.push_back(i);
    }
    world_->run_for(std::chrono::seconds(5));
    for (unsigned i = 0; i < cluster_->size(); ++i)
        if (process(i).disk().has_damage()) (void)damage({"scrub", "n" + std::to_string(i + 1)});
    settle(scene, *workload_);
    if (!world_->verdict.failed()) check_losses_reported(scene);
    if (!world_->verdict.failed()) accept_all_losses(scene);
    if (!world_->verdict.failed()) check_no_false_alarm(scene);
    if (watch_ && !world_->verdict.failed()) watch_->finish(scene);
    if (!world_->verdict.failed()) callers_->finish(scene);
    if (!world_->verdict.failed()) judge(scene);
    if (!world_->verdict.failed()) contest_->check(scene);
    return violated();
}

Played Story::result(std::string failure) const {
    Played played;
    played.failure = std::move(failure);
    if (!world_) return played;
    played.violation = world_->verdict.first();
    played.marks = all_marks(*world_, *cluster_);
    played.unseen = awaited_in_vain_ ? std::vector{*awaited_in_vain_} : lookout_->unseen();
    return played;
}

std::string Story::line(const LineWords& words) {
    if (words[0] == "cluster") return cluster(words);
    if (!world_)
        if (auto wrong = cluster({}); !wrong.empty()) return wrong;
    if (words[0] == "key" && words.size() == 2) {
        key_ = words[1];
        return {};
    }
    if (words[0] == "put" || words[0] == "get" || words[0] == "del" || words[0] == "backup" ||
        words[0] == "restore") {
        const auto arrow = std::ranges::find(words, "->");
        const bool wait = words.back() != "&";
        const LineWords asked(words.begin(), wait ? arrow : words.end() - 1);
        const LineWords expected(arrow == words.end() ? words.end() : arrow + 1, words.end());
        return operation(asked, expected, wait);
    }
    if (words[0] == "run" && words.size() == 2) {
        const bool ms = words[1].ends_with("ms");
        world_->run_for(std::chrono::milliseconds(number_in(words[1]) * (ms ? 1u : 1000u)));
        return violated();
    }
    if (words[0] == "await") {
        world_->run_for(std::chrono::seconds(10), [&] { return workload_->idle(); });
        return violated();
    }
    if (words[0] == "cut" || words[0] == "heal" || words[0] == "isolate") return network(words);
    if (words[0] == "expect") return expect(words);
    if (words[0] == "announced") return announced(words);
    if (words[0] == "call") return call(words);
    if (words[0] == "when") return when(words);
    if (words[0] == "invent") return invent(words);
    if (words[0] == "replicate") return replicate(words);
    if (words[0] == "split") return split(words);
    if (words[0] == "epilogue") return epilogue(words);
    if (words[0] == "overload") return overload(words);
    for (const char* known :
         {"join", "leave", "lost", "discard", "cancel", "commit", "rule", "out", "in", "toggle"}) {
        if (words[0] != known) continue;
        const auto arrow = std::ranges::find(words, "->");
        return ring({words.begin(), arrow},
                    {arrow == words.end() ? arrow : arrow + 1, words.end()});
    }
    if (const auto via = node(words.back()); via && (words[0] == "change" || words[0] == "release"))
        return contest_->change(*via, words[0] == "release") ? violated() : "it failed";
    if (words[0] == "finish") return finish();
    if (words[0] == "watch") return watch(words);
    for (const char* known : {"page", "hole", "scrub", "accept"})
        if (words[0] == known) return damage(words);
    for (const char* known :
         {"kill", "power", "start", "pause", "resume", "slow", "flush", "wipe", "crash", "fill",
          "room", "unreadable", "readable", "damage", "break", "move", "copy", "ahead", "back"})
        if (words[0] == known) return fault(words);
    return "not understood: " + words[0];
}

}  // namespace

Played run_script(const std::string& text, const PlayOptions& options,
                  const std::vector<Event>& sought) {
    Story story(options, sought);
    std::istringstream in(text);
    unsigned number = 0;
    for (std::string line; std::getline(in, line);) {
        ++number;
        std::istringstream words_in(line.substr(0, line.find('#')));
        LineWords words;
        for (std::string word; words_in >> word;) words.push_back(word);
        if (words.empty()) continue;
        if (const std::string wrong = story.line(words); !wrong.empty())
            return story.result("line " + std::to_string(number) + ": " + line + "\n    " + wrong);
        if (story.is_stuck()) return story.result({});
    }
    const std::string wrong = story.finish();
    return story.result(wrong.empty() ? wrong : "at its end: " + wrong);
}

}  // namespace dynamo::sim
