#include "dynamo/client_base.h"

#include "libdynamo/recipes/blocking_io.h"
#include "libdynamo/recipes/key_kinds.h"
#include "libdynamo/recipes/update.h"
#include "libdynamo/ring/rules.h"
#include "libdynamo/text/rule_commands.h"

namespace dynamo {

Result<std::optional<std::string>> ClientBase::value(std::string_view key,
                                                     const GetOptions& options) {
    const auto got = get(key, options);
    if (!got) return std::unexpected(got.error());
    const Values values = got->values();
    if (values.empty()) return std::nullopt;
    if (values.size() == 1) return values.front()->value;
    const auto ring = cached_ring(false);
    const PrefixRule* const rule = ring ? rule_for((*ring)->rules, key) : nullptr;
    return fail(Code::conflict, "the key has " + std::to_string(values.size()) +
                                    " siblings; read them with get(), or merge them with update()" +
                                    siblings_advice(key, rule));
}

Result<void> ClientBase::require(std::string_view prefix, Requirement needed) {
    recipes::BlockingIo io(*this);
    return recipes::require(io, std::string(prefix), std::move(needed)).take();
}

Result<void> ClientBase::require_consistent(std::string_view key) {
    recipes::BlockingIo io(*this);
    return recipes::require_consistent(io, std::string(key)).take();
}

Result<Stored> ClientBase::compare_and_set(std::string_view key, std::string_view value,
                                           const ContextToken& seen, PutOptions options) {
    recipes::BlockingIo io(*this);
    options.context = seen;
    return recipes::compare_and_set(io, std::string(key), std::string(value), options).take();
}

Result<Updated> ClientBase::update(const std::string& key, const UpdateFunction& function,
                                   const UpdateOptions& options) {
    return update(key, function, options, {});
}

Result<Updated> ClientBase::update(const std::string& key, const UpdateFunction& function,
                                   const UpdateOptions& options,
                                   std::chrono::milliseconds timeout) {
    if (timeout.count() < 0) return fail(Code::bad_request, "the timeout is negative");
    recipes::BlockingIo io(*this);
    recipes::Update::Function compute;
    if (function) compute = [&](const auto& old) { return async::Task(function(old)); };
    return recipes::Update(io, compute, options).run(key, timeout).take();
}

Scan ClientBase::scan(std::string prefix, const ScanOptions& options) {
    return {*this, std::move(prefix), options};
}

}  // namespace dynamo
