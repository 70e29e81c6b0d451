// Runs a long list of requests with many in flight, in bounded memory.
//
// Items start when they are read and finish in any order, except items with the same key that use
// in_turn(). Output has the order of the input. Ctrl-C stops the reading, waits for requests in
// flight and prints where it stopped; a second one ends the tool at once.
//
// Threads: one owner
// Errors:  a failed item is counted and printed; only a list that cannot be read ends the batch
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "cli/common/bulk/bulk_client.h"
#include "cli/common/bulk/lookup.h"
#include "cli/common/io/progress.h"
#include "cli/common/kv/list_audit.h"
#include "cli/common/lists/lines.h"
#include "cli/common/tool/options.h"
#include "libdynamo/bulk/pipeline.h"

namespace dynamo::cli {

/// The result of an item.
struct Outcome {
    std::optional<std::string> line = {};  ///< for stdout, without a line feed
    bool is_whole = false;                 ///< `line` already ends in a separator
    bool failed = false;
    bool absent = false;    ///< the key does not exist
    bool conflict = false;  ///< several differing siblings
    /// Prints on stderr what does not fit into the output.
    std::function<void()> complaint = {};
    /// Approximate memory of the result.
    [[nodiscard]] std::size_t bytes() const { return line ? line->size() : 0; }
};

/// Returns a JSON line for a failed item. `key` is empty if the item had none.
[[nodiscard]] Outcome failed_item(const Line& line, const std::string& key, const Error& error);

/// Declares --in-flight.
void declare_in_flight(App& app, unsigned& target);

/// Declares --key-column and the other options for a table in --batch.
void declare_columns(App& app, ListKind list, TableColumns& columns);

class Batch {
  public:
    struct Settings {
        std::string source;  ///< "-" or "@FILE"
        unsigned in_flight = default_in_flight;
        std::string verb;  ///< for the summary: "stored"
        ListKind list = ListKind::keys;
        TableColumns columns = {};
        /// --format is that of the output, which has no line for an absent key.
        bool omits_absent = false;
        bool is_read_only = false;
        CallerQuorums quorums = {};  ///< for the reads that tell what a line means
    };
    using Finish = Pipeline<Outcome>::Finish;
    /// Starts an item; `finish` is called once, now or later by the client.
    using Start = std::function<void(Client&, const Line&, Finish)>;

    Batch(const CommonOptions& common, Settings settings)
        : common_(common), settings_(std::move(settings)) {}

    /// Returns the exit code: 0, or 7 if an item failed.
    [[nodiscard]] int run(const Start& start);
    /// For items that change something: calls `send` when all earlier items of the key have
    /// finished, so that the last line of a key wins.
    void in_turn(const std::string& key, const Finish& finish, std::function<void(Finish)> send) {
        pipeline_->in_turn(key, finish, std::move(send));
    }

    void note_unknown(const std::vector<std::string>& fields) { audit_.note_unknown(fields); }

  private:
    [[nodiscard]] ListFormat list_format() const;
    [[nodiscard]] Result<void> audit(const LineReader& reader) const;
    void begin(Client& client, Line& line, const Start& start);
    void print_finished();
    void count(const Outcome& outcome);
    [[nodiscard]] Result<Feed> feed(Client& client, LineReader& reader, const Start& start);
    [[nodiscard]] int summarise(double seconds, bool stopped) const;

    const CommonOptions& common_;
    Settings settings_;
    std::optional<Pipeline<Outcome>> pipeline_;  ///< during run()
    ListAudit audit_{common_.nul()};
    Progress progress_{"keys"};
    std::uint64_t done_ = 0;
    std::uint64_t failed_ = 0;
    std::uint64_t absent_ = 0;
    std::uint64_t conflicts_ = 0;
    std::uint64_t last_line_ = 0;
    bool has_read_ = false;  ///< from the list, since the last line and the last pause
};

}  // namespace dynamo::cli
