#include "cli/common/bulk/resolve_line.h"

namespace dynamo::cli {

bool rules_out_key(const Error& error) {
    return error.code == Code::too_large || error.code == Code::not_permitted;
}

void resolve_line(Client& client, const AmbiguousLine& line, CallerQuorums quorums,
                  const std::function<void(Result<std::string>)>& done) {
    const auto on_first_cell = [line, done](const Result<Got>& got) {
        if (!got) {
            done(std::unexpected(got.error()));
            return;
        }
        // The line may be the row of a key that an earlier run has deleted.
        const bool may_be_meant =
            line.is_valid_row() ? !got->versions.empty() : !got->values().empty();
        done(line.choose(true, may_be_meant));
    };
    const auto on_whole = [&client, line, quorums, done, on_first_cell](const Result<Got>& got) {
        // A tombstone counts, so that the second run of a delete does not turn to the other key.
        if (got && !got->versions.empty()) {
            look_up(client, line.first_cell, quorums, on_first_cell);
        } else if (got || rules_out_key(got.error())) {
            done(line.choose(false, false));
        } else {
            done(std::unexpected(got.error()));
        }
    };
    look_up(client, line.whole, quorums, on_whole);
}

}  // namespace dynamo::cli
