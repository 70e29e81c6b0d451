#include "daemon/node/intent/intent.h"

#include <string>
#include <utility>

#include "libdynamo/version/siblings.h"

namespace dynamo {
namespace {

std::unexpected<Error> no_use(std::string_view field, PutMode mode, std::string_view instead) {
    const std::string number = std::to_string(static_cast<unsigned>(mode));
    return fail(Code::bad_request, std::string(field) + " has no use with mode " + number + ": " +
                                       std::string(instead) + "; nothing was written");
}

constexpr std::uint64_t longest_ms = 100ull * 366 * 24 * 3600 * 1000;  // a century

Result<void> check_expiry(WallMs ends_ms) {
    constexpr WallMs year_10000_ms = 253'402'300'800'000;
    if (ends_ms >= 0 && ends_ms < year_10000_ms) return {};
    return fail(Code::bad_request,
                "ends_ms must be in milliseconds since 1970, and before the year 10000; nothing "
                "was written");
}

template <typename Request>
Result<void> check_common(const Request& request, bool looks_first) {
    if (!request.context.empty() && request.mode != PutMode::context)
        return no_use("context", request.mode, "give it with mode 1");
    if (request.observe_r != 0 && !looks_first)
        return no_use("observe_r", request.mode,
                      "only mode 0, if_absent and keep_expiry read other copies");
    return {};
}

Result<void> check_put(const wire::PutRequest& request, bool keeps_expiry) {
    // With a context there is never a `conflict`, so `overwrite` is harmless there. Released tools
    // set it for lists whose lines have contexts.
    if (request.overwrite && request.mode == PutMode::blind)
        return no_use("overwrite", request.mode, "mode 2 supersedes nothing; use mode 0");
    return check_common(request,
                        request.mode == PutMode::observe || request.if_absent || keeps_expiry);
}

}  // namespace

WriteIntent::WriteIntent(wire::PutRequest&& request, const Position& its_position)
    : key(std::move(request.key)),
      position(its_position),
      value(std::move(request.value)),
      mode(request.mode),
      context(std::move(request.context)),
      w(request.w),
      observe_r(request.observe_r),
      overwrite(request.overwrite),
      if_absent(request.if_absent),
      trace(request.trace) {}

WriteIntent::WriteIntent(wire::TimedPutRequest&& request, const Position& its_position)
    : WriteIntent(wire::PutRequest(std::move(request)), its_position) {
    // NOLINTBEGIN(bugprone-use-after-move): only its base was moved
    ttl_ms = request.ttl_ms;
    ends_ms = request.ends_ms;
    keeps_expiry = request.keep_expiry;
    // NOLINTEND(bugprone-use-after-move)
}

WriteIntent::WriteIntent(wire::AddRequest&& request, const Position& its_position)
    : kind(Kind::add),
      key(std::move(request.key)),
      position(its_position),
      value(std::to_string(request.by)),
      mode(PutMode::blind),
      w(request.w),
      trace(request.trace),
      ttl_ms(request.ttl_ms),
      ends_ms(request.ends_ms),
      is_strict(request.strict) {}

WriteIntent::WriteIntent(wire::SetCounterRequest&& request, const Position& its_position)
    : WriteIntent(wire::AddRequest(std::move(request)), its_position) {
    mode = PutMode::observe;
    overwrite = true;
}

WriteIntent::WriteIntent(wire::TouchRequest&& request, const Position& its_position)
    : kind(Kind::touch),
      key(std::move(request.key)),
      position(its_position),
      w(request.w),
      trace(request.trace),
      ttl_ms(request.ttl_ms),
      ends_ms(request.ends_ms) {}

WriteIntent::WriteIntent(wire::DelRequest&& request, const Position& its_position)
    : kind(Kind::remove),
      key(std::move(request.key)),
      position(its_position),
      mode(request.mode),
      context(std::move(request.context)),
      w(request.w),
      observe_r(request.observe_r),
      overwrite(true),
      trace(request.trace) {}

WriteIntent::WriteIntent(wire::MergeRequest&& request, const Position& its_position)
    : kind(Kind::merge),
      key(std::move(request.key)),
      position(its_position),
      value(std::move(request.state)),
      fence(request.fence),
      mode(PutMode::blind),
      w(request.w) {}

std::string_view WriteIntent::op() const {
    return kind == Kind::put      ? wire::PutRequest::op
           : kind == Kind::remove ? wire::DelRequest::op
           : kind == Kind::merge  ? wire::MergeRequest::op
           : kind == Kind::touch  ? wire::TouchRequest::op
           : sets_counter()       ? wire::SetCounterRequest::op
                                  : wire::AddRequest::op;
}

Result<void> check_fields(const wire::PutRequest& request) { return check_put(request, false); }

Result<void> check_fields(const wire::TimedPutRequest& request) {
    if (auto valid = check_expiry(request.ends_ms); !valid) return valid;
    const bool has_expiry = request.ttl_ms != 0 || request.ends_ms != 0 || request.keep_expiry;
    if (!has_expiry || request.ttl_ms > longest_ms)
        return fail(Code::bad_request, "ttl_ms must be from 1 to " + std::to_string(longest_ms) +
                                           "; nothing was written");
    return check_put(request, request.keep_expiry);
}

Result<void> check_fields(const wire::AddRequest& request) {
    if (request.ttl_ms > longest_ms)
        return fail(Code::bad_request, "ttl_ms must be at most " + std::to_string(longest_ms) +
                                           "; nothing was written");
    if (request.by > max_subtotal || request.by < -max_subtotal)
        return fail(Code::bad_request, "the amount must be within +/-" +
                                           std::to_string(max_subtotal) + "; nothing was written");
    return check_expiry(request.ends_ms);
}

Result<void> check_fields(const wire::TouchRequest& request) {
    return check_fields(wire::AddRequest{.ttl_ms = request.ttl_ms, .ends_ms = request.ends_ms});
}

Result<void> check_fields(const wire::DelRequest& request) {
    return check_common(request, request.mode == PutMode::observe);
}

}  // namespace dynamo
