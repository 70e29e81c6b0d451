// The part of Admin for the rules of prefixes.
#include <utility>

#include "libdynamo/admin/upkeep_ask.h"
#include "libdynamo/os/process_identity.h"
#include "libdynamo/ring/ring.h"

namespace dynamo {

Result<unsigned> Admin::stage_rule(const PrefixRule& rule, const std::string& note) {
    wire::StageRequest request;
    request.kind = static_cast<std::uint8_t>(MemberOp::Kind::set_rule);
    request.note = note;
    request.prefix = rule.prefix;
    request.ttl_ms = rule.ttl_ms;
    request.last_write_wins = rule.last_write_wins;
    request.consistency = static_cast<std::uint8_t>(rule.consistency);
    return client_.parts()->stage(std::move(request));
}

Result<unsigned> Admin::stage_rule_removal(const std::string& prefix, const std::string& note) {
    wire::StageRequest request;
    request.kind = static_cast<std::uint8_t>(MemberOp::Kind::remove_rule);
    request.note = note;
    request.prefix = prefix;
    return client_.parts()->stage(std::move(request));
}

Result<std::uint64_t> Admin::commit_rule(std::uint64_t ring, const PrefixRule& rule, bool removes,
                                         const std::string& note, const std::string& address) {
    const wire::CommitRuleRequest request{ring,
                                          rule.prefix,
                                          rule.ttl_ms,
                                          rule.last_write_wins,
                                          std::to_underlying(rule.consistency),
                                          removes,
                                          note,
                                          process_identity().user};
    const auto reply = address.empty()
                           ? reply_as<wire::CommitRuleReply>(client_.parts()->ask(request))
                           : Upkeep::ask<wire::CommitRuleReply>(*this, address, request);
    if (!reply) return std::unexpected(reply.error());
    return reply->ring;
}

Result<StoredKeys> Admin::stored_keys_at(const std::string& address, const std::string& prefix,
                                         bool hints, const std::string& next) {
    auto reply = Upkeep::ask<wire::StoredKeysReply>(*this, address,
                                                    wire::StoredKeysRequest{prefix, hints, next});
    if (!reply) return std::unexpected(reply.error());
    return StoredKeys{std::move(reply->keys), std::move(reply->next)};
}

}  // namespace dynamo
