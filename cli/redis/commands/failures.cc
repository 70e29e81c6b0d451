#include "cli/redis/commands/failures.h"

#include "cli/common/io/output.h"

namespace dynamo::cli::redis {
namespace {

/// Redis' commands on data that are not served. Clients probe for others, and expect ERR there.
constexpr std::string_view unserved_commands =
    " bitcount bitfield bitop bitpos copy dump flushall getbit getrange move msetnx randomkey "
    "rename"
    " renamenx restore setbit setrange sort swapdb touch"
    " hdel hexists hget hgetall hincrby hincrbyfloat hkeys hlen hmget hmset hrandfield hscan hset"
    " hsetnx hstrlen hvals"
    " blmove blmpop blpop brpop brpoplpush lindex linsert llen lmove lmpop lpop lpos lpush lpushx"
    " lrange lrem lset ltrim rpop rpoplpush rpush rpushx"
    " sadd scard sdiff sdiffstore sinter sinterstore sismember smembers smismember smove spop"
    " srandmember srem sscan sunion sunionstore"
    " bzpopmax bzpopmin zadd zcard zcount zincrby zinterstore zmscore zpopmax zpopmin zrange"
    " zrangebylex zrangebyscore zrank zrem zremrangebyrank zremrangebyscore zrevrange"
    " zrevrangebyscore zrevrank zscan zscore zunionstore"
    " geoadd pfadd pfcount pfmerge psubscribe publish subscribe"
    " xack xadd xdel xgroup xlen xrange xread xreadgroup xtrim ";

std::string class_of(Code code) {
    switch (code) {
        case Code::too_large:
        case Code::object_full:
            return "TOOBIG";
        case Code::storage_full:
            return "OOM";
        case Code::not_permitted:
            return "NOPERM";
        case Code::quorum_not_met:
        case Code::timed_out:
        case Code::unreachable:
        case Code::not_joined:
        case Code::too_few_nodes:
        case Code::conflict:
        case Code::busy:
            return "UNAVAILABLE";
        default:
            return "MISCONF";
    }
}

}  // namespace

Reply failure(const Error& error) {
    if (error.applied == Applied::no)
        return Reply::error(class_of(error.code) + ' ' + error.message);
    return Reply::error("UNKNOWN the outcome is unknown, so the write may be applied: " +
                        error.message);
}

Reply not_permitted(const std::string& why) { return Reply::error("NOPERM " + why); }

bool is_unserved(const std::string& lower_case_name) {
    return unserved_commands.contains(' ' + lower_case_name + ' ');
}

Reply unknown_command(const std::string& name) {
    const std::string text =
        "unknown command '" + shortened(name) +
        "': dyn-redis serves most commands on strings, and no lists, hashes, sets, streams "
        "or pub/sub; see dyn-redis(1)";
    if (is_unserved(name)) return not_permitted(text);
    return Reply::error("ERR " + text);
}

Error waited_too_long() {
    return {Code::timed_out, "the cluster has not answered within --timeout; see dyn-ring status"};
}

bool is_outage(const Error& error) {
    return is_retryable(error.code) || error.code == Code::lost || error.code == Code::corrupt;
}

}  // namespace dynamo::cli::redis
