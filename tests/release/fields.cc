// Every field of the released library's structs: its type, its default, and its place among the
// others, which a program that names them in order depends on.
//
// Fields are only added, at any place. A line that does not compile any more is a program of a user
// that does not.
#include "tests/release/program.h"

namespace program {
namespace {

using namespace dynamo;

/// A field that is empty, zero or false unless it is set, and can be used as a `Type`.
template <typename Type, typename Field, typename Struct>
void field(Field Struct::* member) {
    static_assert(std::is_convertible_v<Field&, Type&>);
    const Struct made{};
    if constexpr (requires { (made.*member).empty(); })
        expect((made.*member).empty(), "a field is empty unless it is set");
    else if constexpr (std::is_scalar_v<Type>)
        expect(made.*member == Type{}, "a field is zero unless it is set");
}

template <typename Type, typename Struct>
void field(Type Struct::* member, const std::type_identity_t<Type>& initial) {
    expect(Struct{}.*member == initial, "a field has its released default");
}

/// Compiles while the fields are there, in this order.
template <typename Struct>
void in_order(const Struct&) {}

void fields_of_error() {
    in_order(Error{.code = {}, .message = {}, .node = {}, .applied = {}});
    field<Code>(&Error::code, Code::internal);
    field<std::string>(&Error::message);
    field<std::string>(&Error::node);
    field<Applied>(&Error::applied);
}

void fields_of_types() {
    in_order(ContextToken{.octets = {}});
    field<std::string>(&ContextToken::octets);
    in_order(Version{
        .value = {}, .tombstone = {}, .wall_ms = {}, .node = {}, .birth = {}, .counter = {}});
    field<std::string>(&Version::value);
    field<bool>(&Version::tombstone);
    field<std::int64_t>(&Version::wall_ms);
    field<std::string>(&Version::node);
    field<std::uint64_t>(&Version::birth);
    field<std::uint64_t>(&Version::counter);
    in_order(TraceStep{.at = {}, .node = {}, .what = {}});
    field<std::chrono::microseconds>(&TraceStep::at);
    field<std::string>(&TraceStep::node);
    field<std::string>(&TraceStep::what);
    in_order(Got{.versions = {}, .context = {}, .clock_entries = {}, .node = {}, .trace = {}});
    field<std::vector<Version>>(&Got::versions);
    field<ContextToken>(&Got::context);
    field<std::uint64_t>(&Got::clock_entries);
    field<std::string>(&Got::node);
    field<std::vector<TraceStep>>(&Got::trace);
    in_order(Stored{.context = {}, .existed = {}, .node = {}, .trace = {}});
    field<ContextToken>(&Stored::context);
    field<bool>(&Stored::existed);
    field<std::string>(&Stored::node);
    field<std::vector<TraceStep>>(&Stored::trace);
    in_order(KeyState{.octets = {}});
    field<std::string>(&KeyState::octets);
    in_order(Merged{.changed = {}, .node = {}});
    field<bool>(&Merged::changed);
    field<std::string>(&Merged::node);
    in_order(KeyInfo{.key = {}, .values = {}, .tombstone = {}, .partition = {}, .digest = {}});
    field<std::string>(&KeyInfo::key);
    field<unsigned>(&KeyInfo::values);
    field<bool>(&KeyInfo::tombstone);
    field<unsigned>(&KeyInfo::partition);
    field<std::string>(&KeyInfo::digest);
    in_order(KeyPage{.keys = {}, .cursor = {}});
    field<std::vector<KeyInfo>>(&KeyPage::keys);
    field<std::string>(&KeyPage::cursor);
}

void fields_of_client() {
    in_order(ClientOptions{.seeds = {},
                           .cluster = {},
                           .timeout = {},
                           .routing = {},
                           .resend_unknown = {},
                           .program = {},
                           .ring_refresh = {}});
    field<std::vector<std::string>>(&ClientOptions::seeds,
                                    std::vector<std::string>{"127.0.0.1:7100"});
    field<std::string>(&ClientOptions::cluster);
    field<std::chrono::milliseconds>(&ClientOptions::timeout, std::chrono::milliseconds(2000));
    field<Routing>(&ClientOptions::routing);
    field<bool>(&ClientOptions::resend_unknown);
    field<std::string>(&ClientOptions::program, "libdynamo");
    field<std::chrono::milliseconds>(&ClientOptions::ring_refresh,
                                     std::chrono::milliseconds(10000));
    in_order(GetOptions{.r = {}, .trace = {}});
    field<unsigned>(&GetOptions::r);
    field<bool>(&GetOptions::trace);
    in_order(PutOptions{.mode = {},
                        .context = {},
                        .w = {},
                        .observe_r = {},
                        .overwrite = {},
                        .if_absent = {},
                        .trace = {}});
    field<PutMode>(&PutOptions::mode);
    field<ContextToken>(&PutOptions::context);
    field<unsigned>(&PutOptions::w);
    field<unsigned>(&PutOptions::observe_r);
    field<bool>(&PutOptions::overwrite);
    field<bool>(&PutOptions::if_absent);
    field<bool>(&PutOptions::trace);
    in_order(DelOptions{.mode = {}, .context = {}, .w = {}, .observe_r = {}, .trace = {}});
    field<PutMode>(&DelOptions::mode);
    field<ContextToken>(&DelOptions::context);
    field<unsigned>(&DelOptions::w);
    field<unsigned>(&DelOptions::observe_r);
    field<bool>(&DelOptions::trace);
    in_order(KeyQuery{.prefix = {}, .partition = {}, .node = {}, .cursor = {}, .limit = {}});
    field<std::string>(&KeyQuery::prefix);
    field<std::optional<unsigned>>(&KeyQuery::partition);
    field<std::string>(&KeyQuery::node);
    field<std::string>(&KeyQuery::cursor);
    field<unsigned>(&KeyQuery::limit, 1000);
}

void fields_of_upkeep() {
    in_order(BackgroundPace{.rate = {}, .fixed = {}, .idle = {}, .p99_us = {}, .target_us = {}});
    field<std::uint64_t>(&BackgroundPace::rate);
    field<bool>(&BackgroundPace::fixed);
    field<bool>(&BackgroundPace::idle);
    field<std::uint64_t>(&BackgroundPace::p99_us);
    field<std::uint64_t>(&BackgroundPace::target_us);
    in_order(
        PairAge{.partition = {}, .node_id = {}, .compared = {}, .age_ms = {}, .differences = {}});
    field<unsigned>(&PairAge::partition);
    field<std::string>(&PairAge::node_id);
    field<bool>(&PairAge::compared);
    field<std::uint64_t>(&PairAge::age_ms);
    field<std::uint64_t>(&PairAge::differences);
    in_order(HeldHints{.node_id = {}, .hints = {}});
    field<std::string>(&HeldHints::node_id);
    field<std::uint64_t>(&HeldHints::hints);
    in_order(UpkeepStatus{.pass_bound_ms = {},
                          .pairs_owed = {},
                          .never = {},
                          .late = {},
                          .oldest_ms = {},
                          .passes = {},
                          .taken = {},
                          .given = {},
                          .damaged = {},
                          .mended = {},
                          .hints_delivered = {},
                          .mending = {},
                          .rebuilding = {},
                          .hints = {},
                          .pace = {},
                          .pairs = {}});
    field<std::uint64_t>(&UpkeepStatus::pass_bound_ms);
    field<std::uint64_t>(&UpkeepStatus::pairs_owed);
    field<std::uint64_t>(&UpkeepStatus::never);
    field<std::uint64_t>(&UpkeepStatus::late);
    field<std::uint64_t>(&UpkeepStatus::oldest_ms);
    field<std::uint64_t>(&UpkeepStatus::passes);
    field<std::uint64_t>(&UpkeepStatus::taken);
    field<std::uint64_t>(&UpkeepStatus::given);
    field<std::uint64_t>(&UpkeepStatus::damaged);
    field<std::uint64_t>(&UpkeepStatus::mended);
    field<std::uint64_t>(&UpkeepStatus::hints_delivered);
    field<std::uint64_t>(&UpkeepStatus::mending);
    field<std::uint64_t>(&UpkeepStatus::rebuilding);
    field<std::vector<HeldHints>>(&UpkeepStatus::hints);
    field<BackgroundPace>(&UpkeepStatus::pace);
    field<std::vector<PairAge>>(&UpkeepStatus::pairs);
    in_order(DrainStatus{.drained = {}, .requests = {}, .idle_ms = {}, .hints = {}});
    field<bool>(&DrainStatus::drained);
    field<std::uint64_t>(&DrainStatus::requests);
    field<std::uint64_t>(&DrainStatus::idle_ms);
    field<std::uint64_t>(&DrainStatus::hints);
    in_order(ScrubPlace{.partition = {}, .hints_for = {}, .next = {}});
    field<unsigned>(&ScrubPlace::partition);
    field<std::string>(&ScrubPlace::hints_for);
    field<std::string>(&ScrubPlace::next);
    in_order(ScrubSlice{
        .records = {}, .octets = {}, .damaged = {}, .oldest_ms = {}, .rest_ms = {}, .ended = {}});
    field<std::uint64_t>(&ScrubSlice::records);
    field<std::uint64_t>(&ScrubSlice::octets);
    field<std::uint64_t>(&ScrubSlice::damaged);
    field<std::int64_t>(&ScrubSlice::oldest_ms);
    field<std::uint64_t>(&ScrubSlice::rest_ms);
    field<bool>(&ScrubSlice::ended);
    in_order(PurgeWait{.reason = {}, .node_id = {}, .number = {}});
    field<std::string>(&PurgeWait::reason);
    field<std::string>(&PurgeWait::node_id);
    field<std::uint64_t>(&PurgeWait::number);
    in_order(PurgeStatus{.fence = {},
                         .records = {},
                         .due = {},
                         .needed = {},
                         .reduced = {},
                         .next_ms = {},
                         .waits = {}});
    field<std::uint64_t>(&PurgeStatus::fence);
    field<std::uint64_t>(&PurgeStatus::records);
    field<std::uint64_t>(&PurgeStatus::due);
    field<std::uint64_t>(&PurgeStatus::needed);
    field<std::uint64_t>(&PurgeStatus::reduced);
    field<std::uint64_t>(&PurgeStatus::next_ms);
    field<std::vector<PurgeWait>>(&PurgeStatus::waits);
    in_order(TreeCheck{.right = {}, .records = {}});
    field<bool>(&TreeCheck::right);
    field<std::uint64_t>(&TreeCheck::records);
}

void fields_of_jobs() {
    in_order(JobTerms{.rate = {}, .pause_us = {}, .from_minute = {}, .to_minute = {}});
    field<std::uint64_t>(&JobTerms::rate);
    field<std::uint64_t>(&JobTerms::pause_us);
    field<unsigned>(&JobTerms::from_minute);
    field<unsigned>(&JobTerms::to_minute);
    in_order(NewJob{.id = {}, .partitions = {}, .scope = {}, .began_ms = {}, .terms = {}});
    field<std::string>(&NewJob::id);
    field<std::vector<unsigned>>(&NewJob::partitions);
    field<std::string>(&NewJob::scope);
    field<std::int64_t>(&NewJob::began_ms);
    field<JobTerms>(&NewJob::terms);
    in_order(JobShare{.id = {},
                      .scope = {},
                      .began_ms = {},
                      .terms = {},
                      .state = {},
                      .waits = {},
                      .pairs = {},
                      .compared = {},
                      .different = {},
                      .octets = {},
                      .away = {}});
    field<std::string>(&JobShare::id);
    field<std::string>(&JobShare::scope);
    field<std::int64_t>(&JobShare::began_ms);
    field<JobTerms>(&JobShare::terms);
    field<JobState>(&JobShare::state);
    field<JobWaits>(&JobShare::waits);
    field<std::uint64_t>(&JobShare::pairs);
    field<std::uint64_t>(&JobShare::compared);
    field<std::uint64_t>(&JobShare::different);
    field<std::uint64_t>(&JobShare::octets);
    field<std::vector<std::string>>(&JobShare::away);
}

void fields_of_admin() {
    in_order(NodeInfo{
        .id = {}, .name = {}, .zone = {}, .weight = {}, .client_address = {}, .peer_address = {}});
    field<std::string>(&NodeInfo::id);
    field<std::string>(&NodeInfo::name);
    field<std::string>(&NodeInfo::zone);
    field<unsigned>(&NodeInfo::weight, 100);
    field<std::string>(&NodeInfo::client_address);
    field<std::string>(&NodeInfo::peer_address);
    in_order(Hello{.node = {},
                   .server = {},
                   .cluster = {},
                   .cluster_id = {},
                   .state = {},
                   .ring = {},
                   .max_key = {},
                   .max_value = {},
                   .max_context = {}});
    field<NodeInfo>(&Hello::node);
    field<std::string>(&Hello::server);
    field<std::string>(&Hello::cluster);
    field<std::string>(&Hello::cluster_id);
    field<std::string>(&Hello::state);
    field<std::uint64_t>(&Hello::ring);
    field<std::uint64_t>(&Hello::max_key);
    field<std::uint64_t>(&Hello::max_value);
    field<std::uint64_t>(&Hello::max_context);
    in_order(StagedChange{.kind = {}, .node = {}, .wall_ms = {}, .note = {}});
    field<std::string>(&StagedChange::kind);
    field<NodeInfo>(&StagedChange::node);
    field<std::int64_t>(&StagedChange::wall_ms);
    field<std::string>(&StagedChange::note);
    in_order(RingEpoch{.number = {},
                       .digest = {},
                       .wall_ms = {},
                       .proposer = {},
                       .members = {},
                       .moves = {},
                       .changes = {}});
    field<std::uint64_t>(&RingEpoch::number);
    field<std::string>(&RingEpoch::digest);
    field<std::int64_t>(&RingEpoch::wall_ms);
    field<std::string>(&RingEpoch::proposer);
    field<unsigned>(&RingEpoch::members);
    field<unsigned>(&RingEpoch::moves);
    field<std::vector<StagedChange>>(&RingEpoch::changes);
    in_order(
        MovingPartition{.partition = {}, .from = {}, .waiting = {}, .complete = {}, .sources = {}});
    field<unsigned>(&MovingPartition::partition);
    field<std::vector<std::string>>(&MovingPartition::from);
    field<std::vector<std::string>>(&MovingPartition::waiting);
    field<std::vector<std::string>>(&MovingPartition::complete);
    field<unsigned>(&MovingPartition::sources);
    in_order(RingView{.cluster = {},
                      .cluster_id = {},
                      .number = {},
                      .digest = {},
                      .copies = {},
                      .partitions = {},
                      .read_quorum = {},
                      .write_quorum = {},
                      .last_write_wins = {},
                      .nodes = {},
                      .owners = {},
                      .moving = {},
                      .leaving = {},
                      .staged = {},
                      .history = {}});
    field<std::string>(&RingView::cluster);
    field<std::string>(&RingView::cluster_id);
    field<std::uint64_t>(&RingView::number);
    field<std::string>(&RingView::digest);
    field<unsigned>(&RingView::copies);
    field<unsigned>(&RingView::partitions);
    field<unsigned>(&RingView::read_quorum);
    field<unsigned>(&RingView::write_quorum);
    field<bool>(&RingView::last_write_wins);
    field<std::vector<NodeInfo>>(&RingView::nodes);
    field<std::vector<std::vector<unsigned>>>(&RingView::owners);
    field<std::vector<MovingPartition>>(&RingView::moving);
    field<std::vector<NodeInfo>>(&RingView::leaving);
    field<std::vector<StagedChange>>(&RingView::staged);
    field<std::vector<RingEpoch>>(&RingView::history);
    in_order(PeerView{.id = {}, .suspected = {}, .silent_ms = {}, .hints = {}});
    field<std::string>(&PeerView::id);
    field<bool>(&PeerView::suspected);
    field<std::int64_t>(&PeerView::silent_ms);
    field<std::uint64_t>(&PeerView::hints);
    in_order(NodeStatus{.node = {},
                        .ring = {},
                        .stored_bytes = {},
                        .free_bytes = {},
                        .hints_held = {},
                        .uptime_ms = {},
                        .durability = {},
                        .writes_refused = {},
                        .peers = {},
                        .drained = {},
                        .vote_open = {}});
    field<NodeInfo>(&NodeStatus::node);
    field<std::uint64_t>(&NodeStatus::ring);
    field<std::uint64_t>(&NodeStatus::stored_bytes);
    field<std::uint64_t>(&NodeStatus::free_bytes);
    field<std::uint64_t>(&NodeStatus::hints_held);
    field<std::int64_t>(&NodeStatus::uptime_ms);
    field<std::string>(&NodeStatus::durability);
    field<bool>(&NodeStatus::writes_refused);
    field<std::vector<PeerView>>(&NodeStatus::peers);
    field<bool>(&NodeStatus::drained);
    field<bool>(&NodeStatus::vote_open);
    in_order(HeldCopy{.hint_for = {},
                      .damaged = {},
                      .versions = {},
                      .clock_entries = {},
                      .digest = {},
                      .seen = {}});
    field<std::string>(&HeldCopy::hint_for);
    field<bool>(&HeldCopy::damaged);
    field<std::vector<Version>>(&HeldCopy::versions);
    field<std::uint64_t>(&HeldCopy::clock_entries);
    field<std::string>(&HeldCopy::digest);
    field<ContextToken>(&HeldCopy::seen);
    in_order(Held{.owner = {}, .rebuilding = {}, .copies = {}});
    field<bool>(&Held::owner);
    field<bool>(&Held::rebuilding);
    field<std::vector<HeldCopy>>(&Held::copies);
    in_order(Plan::Row{.node = {}, .owns_before = {}, .owns_after = {}, .gains = {}, .gives = {}});
    field<NodeInfo>(&Plan::Row::node);
    field<unsigned>(&Plan::Row::owns_before);
    field<unsigned>(&Plan::Row::owns_after);
    field<unsigned>(&Plan::Row::gains);
    field<double>(&Plan::Row::gives);
    in_order(Plan{.id = {},
                  .from = {},
                  .to = {},
                  .after = {},
                  .rows = {},
                  .moves = {},
                  .moves_minimum = {},
                  .replicas = {},
                  .zones_distinct = {},
                  .short_partitions = {}});
    field<std::string>(&Plan::id);
    field<std::uint64_t>(&Plan::from);
    field<std::uint64_t>(&Plan::to);
    field<RingView>(&Plan::after);
    field<std::vector<Plan::Row>>(&Plan::rows);
    field<unsigned>(&Plan::moves);
    field<unsigned>(&Plan::moves_minimum);
    field<unsigned>(&Plan::replicas);
    field<bool>(&Plan::zones_distinct);
    field<std::vector<unsigned>>(&Plan::short_partitions);
    in_order(KeyCount{.keys = {}, .exact = {}, .unheld = {}});
    field<std::uint64_t>(&KeyCount::keys);
    field<bool>(&KeyCount::exact, true);
    field<unsigned>(&KeyCount::unheld);
    in_order(WhatIf{.join = {}, .leave = {}});
    field<std::vector<NodeInfo>>(&WhatIf::join);
    field<std::vector<std::string>>(&WhatIf::leave);
    in_order(Admin::JoinOptions{.name = {}, .zone = {}, .weight = {}, .note = {}});
    field<std::string>(&Admin::JoinOptions::name);
    field<std::string>(&Admin::JoinOptions::zone);
    field<std::optional<unsigned>>(&Admin::JoinOptions::weight);
    field<std::string>(&Admin::JoinOptions::note);
}

void fields_of_diff() {
    in_order(CompareOptions{.prefix = {}, .anew = {}, .patience = {}});
    field<std::string>(&CompareOptions::prefix);
    field<bool>(&CompareOptions::anew);
    field<std::chrono::milliseconds>(&CompareOptions::patience, std::chrono::milliseconds(30000));
    in_order(Suspect{.key = {}, .partition = {}, .first = {}, .second = {}});
    field<std::string>(&Suspect::key);
    field<unsigned>(&Suspect::partition);
    field<std::string>(&Suspect::first);
    field<std::string>(&Suspect::second);
    in_order(KeyDifference{.key = {}, .partition = {}, .kind = {}, .first = {}, .second = {}});
    field<std::string>(&KeyDifference::key);
    field<unsigned>(&KeyDifference::partition);
    field<KeyDifference::Kind>(&KeyDifference::kind, KeyDifference::Kind::concurrent);
    field<HeldCopy>(&KeyDifference::first);
    field<HeldCopy>(&KeyDifference::second);
    in_order(
        Comparison::Cost{.partitions = {}, .leaves = {}, .leaves_different = {}, .octets = {}});
    field<std::uint64_t>(&Comparison::Cost::partitions);
    field<std::uint64_t>(&Comparison::Cost::leaves);
    field<std::uint64_t>(&Comparison::Cost::leaves_different);
    field<std::uint64_t>(&Comparison::Cost::octets);
}

void fields_of_dump() {
    in_order(DumpHead{.cluster = {},
                      .cluster_id = {},
                      .wall_ms = {},
                      .partitions = {},
                      .partition = {},
                      .prefix = {}});
    field<std::string>(&DumpHead::cluster);
    field<std::string>(&DumpHead::cluster_id);
    field<std::int64_t>(&DumpHead::wall_ms);
    field<unsigned>(&DumpHead::partitions);
    field<std::optional<unsigned>>(&DumpHead::partition);
    field<std::string>(&DumpHead::prefix);
    in_order(DumpRecord{.number = {}, .key = {}, .state = {}});
    field<std::uint64_t>(&DumpRecord::number);
    field<std::string>(&DumpRecord::key);
    field<KeyState>(&DumpRecord::state);
    in_order(DumpTail{.records = {}, .root = {}, .unread_keys = {}, .unread_partitions = {}});
    field<std::uint64_t>(&DumpTail::records);
    field<std::string>(&DumpTail::root);
    field<std::uint64_t>(&DumpTail::unread_keys);
    field<std::uint64_t>(&DumpTail::unread_partitions);
}

void fields_of_saved_tree() {
    in_order(TreeFileHead{.cluster = {},
                          .cluster_id = {},
                          .ring = {},
                          .partitions = {},
                          .node = {},
                          .node_id = {},
                          .wall_ms = {}});
    field<std::string>(&TreeFileHead::cluster);
    field<std::string>(&TreeFileHead::cluster_id);
    field<std::uint64_t>(&TreeFileHead::ring);
    field<unsigned>(&TreeFileHead::partitions);
    field<std::string>(&TreeFileHead::node);
    field<std::string>(&TreeFileHead::node_id);
    field<std::int64_t>(&TreeFileHead::wall_ms);
    in_order(TreeWorth{.high = {}, .low = {}});
    field<std::uint64_t>(&TreeWorth::high);
    field<std::uint64_t>(&TreeWorth::low);
    in_order(PartitionTree::Leaf{.place = {}, .worth = {}});
    field<std::uint32_t>(&PartitionTree::Leaf::place);
    field<TreeWorth>(&PartitionTree::Leaf::worth);
    in_order(PartitionTree{.partition = {}, .depth = {}, .leaves = {}});
    field<unsigned>(&PartitionTree::partition);
    field<unsigned>(&PartitionTree::depth);
    field<std::vector<PartitionTree::Leaf>>(&PartitionTree::leaves);
    in_order(TreeFileTail{.partitions = {}});
    field<std::uint64_t>(&TreeFileTail::partitions);
    in_order(
        TreeReader::Changes{.leaves = {}, .leaves_different = {}, .leaves_empty = {}, .keys = {}});
    field<std::uint64_t>(&TreeReader::Changes::leaves);
    field<std::uint64_t>(&TreeReader::Changes::leaves_different);
    field<std::uint64_t>(&TreeReader::Changes::leaves_empty);
    field<std::vector<std::string>>(&TreeReader::Changes::keys);
}

void fields_of_histogram() {
    in_order(Histogram::Bucket{.value = {}, .count = {}});
    field<std::uint64_t>(&Histogram::Bucket::value);
    field<std::uint64_t>(&Histogram::Bucket::count);
}

}  // namespace

void use_every_field() {
    fields_of_error();
    fields_of_types();
    fields_of_client();
    fields_of_upkeep();
    fields_of_jobs();
    fields_of_admin();
    fields_of_diff();
    fields_of_dump();
    fields_of_saved_tree();
    fields_of_histogram();
}

}  // namespace program
