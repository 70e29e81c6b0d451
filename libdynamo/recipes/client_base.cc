#include "dynamo/client_base.h"

#include "dynamo/admin.h"
#include "libdynamo/recipes/update.h"

namespace dynamo {

Result<std::optional<std::string>> ClientBase::value(std::string_view key,
                                                     const GetOptions& options) {
    const auto got = get(key, options);
    if (!got) return std::unexpected(got.error());
    const Values values = got->values();
    if (values.empty()) return std::nullopt;
    if (values.size() == 1) return values.front()->value;
    return fail(Code::conflict, "the key has " + std::to_string(values.size()) +
                                    " siblings; read them with get(), or merge them with update()");
}

Result<void> ClientBase::require_consistent(std::string_view key) {
    // A key never stops being consistent, so only a no needs the newest ring.
    for (const bool refresh : {false, true}) {
        const auto ring = cached_ring(refresh);
        if (!ring) return std::unexpected(ring.error());
        if ((*ring)->is_consistent(key)) return {};
    }
    return fail(Code::refused,
                "compare-and-set needs a strongly consistent key; make its prefix so with dyn-ring "
                "prefix PREFIX --consistent");
}

Result<Stored> ClientBase::compare_and_set(std::string_view key, std::string_view value,
                                           const ContextToken& seen, PutOptions options) {
    if (const auto allowed = require_consistent(key); !allowed)
        return std::unexpected(allowed.error());
    options.mode = seen.empty() ? PutMode::observe : PutMode::context;
    options.context = seen;
    options.if_absent = seen.empty();
    return put(key, value, options);
}

Result<Updated> ClientBase::update(const std::string& key, const UpdateFunction& function,
                                   const UpdateOptions& options) {
    return recipes::Update(*this, function, options).run(key);
}

Scan ClientBase::scan(std::string prefix, const ScanOptions& options) {
    return {*this, std::move(prefix), options};
}

}  // namespace dynamo
