// What a request wants of a register, and how it is answered: the same requests as for ordinary
// keys, but a condition that does not hold is always noticed.
//
//     get, state            what was chosen last
//     put, del, add, merge  the next object, or an error and no change:
//                           exists    if_absent, and there is a value
//                           conflict  with a context: the key was changed after it was read
//     carry                 writes the register anew after a ring change; has no client
//     publish               the same, even if a majority has it: the ordinary records do not
//
// An object of a register has one version. Its counter is the round of the change that made it
// (register_batch.h), so it only grows: a fencing token. Its clock covers all earlier ones.
//
// Threads: value type
#pragma once

#include <algorithm>
#include <optional>

#include "daemon/node/intent/intent.h"
#include "daemon/node/registers/recent_calls.h"
#include "daemon/node/services/operation_services.h"

namespace dynamo {

class RegisterRequest {
  public:
    RegisterRequest(wire::GetRequest request, const Position& position);
    RegisterRequest(wire::StateRequest request, const Position& position);
    explicit RegisterRequest(WriteIntent intent);
    [[nodiscard]] static RegisterRequest carry(Bytes key);
    [[nodiscard]] static RegisterRequest publish(Bytes key);

    [[nodiscard]] const Bytes& key() const { return key_; }
    [[nodiscard]] const Position& position() const { return position_; }
    /// "get", "put", "del", "add", "merge", "state", "carry" or "publish".
    [[nodiscard]] std::string_view op() const { return intent_ ? intent_->op() : op_; }
    [[nodiscard]] bool trace() const { return trace_; }
    [[nodiscard]] bool writes() const { return intent_.has_value(); }
    [[nodiscard]] std::size_t value_bytes() const { return intent_ ? intent_->value.size() : 0; }
    [[nodiscard]] bool merges() const {
        return intent_ && intent_->kind == WriteIntent::Kind::merge;
    }
    [[nodiscard]] bool carries() const { return op_ == carry_op || publishes(); }
    [[nodiscard]] bool publishes() const { return op_ == publish_op; }

    /// Checks what does not depend on the register, and reads the context.
    [[nodiscard]] Result<void> prepare(const OperationServices& services,
                                       const wire::Attempt& attempt);

    struct Found {
        Object object;            ///< empty if there is none
        std::uint64_t round = 0;  ///< of the last change of the key that is remembered
                                  /// This node's ordinary record, if the register is forgotten.
        Object recorded_delete = {};
        std::uint64_t deleted_round = 0;  ///< by the ordinary records of the voters
        /// That of the recorded delete still tells which dumps were loaded.
        [[nodiscard]] const Clock& clock() const {
            return object.empty() ? recorded_delete.clock : object.clock;
        }
        [[nodiscard]] std::uint64_t recorded_round() const {
            return std::max(deleted_round, recorded_delete.clock.top(register_actor));
        }
    };
    /// Returns whether it reads the present value, or acts on it.
    [[nodiscard]] bool depends_on_value() const;
    /// Returns the object that replaces `found`; none if the register stays as it is.
    [[nodiscard]] Result<std::optional<Object>> next(const Found& found, std::uint64_t round,
                                                     const NodeRuntime& runtime);
    /// Returns what next() has made, as a resend has to find it.
    [[nodiscard]] CallResult result(std::uint64_t round) const;
    /// An attempt of this call was applied: reply() tells of that.
    void recall(const CallResult& result);
    /// Returns the answer, without its trace. `now`: the state right after the request.
    [[nodiscard]] wire::ClientReply reply(const OperationServices& services,
                                          const Found& now) const;

  private:
    static constexpr std::string_view carry_op = "carry";
    static constexpr std::string_view publish_op = "publish";
    RegisterRequest(std::string_view op, Bytes key, const Position& position)
        : op_(op), key_(std::move(key)), position_(position) {}
    [[nodiscard]] Result<std::optional<Object>> put(Sibling sibling, const Clock& before,
                                                    const NodeRuntime& runtime);
    [[nodiscard]] Result<std::optional<Object>> merge(const Found& found, Sibling sibling,
                                                      const NodeRuntime& runtime);
    [[nodiscard]] Result<void> add_to(const Sibling* live, Sibling& sibling);

    std::string_view op_;
    Bytes key_;
    Position position_;
    bool trace_ = false;
    std::optional<WriteIntent> intent_;
    std::uint64_t seen_ = 0;  ///< the latest round that the client's context covers
    bool saw_none_ = false;   ///< the context is of a key without a value
    Object given_;            ///< of a merge
    bool existed_ = false;
    bool changed_ = false;
    std::int64_t total_ = 0;
    std::optional<std::uint64_t> recalled_round_;
};

}  // namespace dynamo
