#include "libdynamo/recipes/read_modify_write.h"

#include <utility>

namespace dynamo::recipes {
namespace {

async::Task<Result<Stored>> write_back(async::Io& io, const std::string& key, const Got& got,
                                       const Next& next) {
    PutOptions options = replacing(got);
    if (next.overwrites) options = {.overwrite = true, .ttl = options.ttl};
    if (next.kind == Next::Kind::remove)
        return io.del(key, {.mode = options.mode,
                            .context = std::move(options.context),
                            .w = next.w,
                            .timeout = next.timeout});
    options.ttl = next.ttl.value_or(options.ttl);
    options.w = next.w;
    options.timeout = next.timeout;
    return io.put(key, *next.value, options);
}

}  // namespace

async::Task<Result<void>> read_modify_write(async::Io& io, const std::string& key,
                                            Modifier& modifier) {
    for (;;) {
        Result<Got> got = co_await modifier.read();
        Result<Next> next = co_await modifier.modify(got);
        while (next && (next->kind == Next::Kind::put || next->kind == Next::Kind::remove)) {
            const Result<Stored> stored = co_await write_back(io, key, got.value(), *next);
            next = co_await modifier.on_written(*got, stored);
        }
        if (!next) co_return std::unexpected(std::move(next.error()));
        if (next->kind == Next::Kind::end) co_return {};
    }
}

}  // namespace dynamo::recipes
