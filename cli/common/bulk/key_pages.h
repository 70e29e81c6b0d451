// Lists keys page by page at a limited rate, without holding the whole list. Of a lost partition it
// lists what is left.
//
// Threads: one owner
// Errors:  a page that cannot be read; cursor() is the place to continue
#pragma once

#include <string>

#include "cli/common/bulk/rate_limit.h"
#include "cli/common/io/exit.h"
#include "dynamo/client.h"

namespace dynamo::cli {

class KeyPages {
  public:
    /// `rate`: most keys per second; 0: no limit.
    KeyPages(KeyQuery query, unsigned rate, bool is_reversed = false);

    /// Also lists the locks of dyn-update, as a comparison of all records needs it.
    void show_hidden() { shows_hidden_ = true; }
    /// Starts another listing at the same rate.
    void turn_to(KeyQuery query);

    /// A sorted listing goes on behind this key, or behind all keys with this prefix, unless it is
    /// empty.
    void skip_past(const std::string& key, bool is_prefix);

    /// Returns the next page with at most `most` keys (a few more if replicas differ), and waits if
    /// the rate requires it. A page can be empty.
    [[nodiscard]] Result<KeyPage> next(Client& client, std::size_t most);
    /// Whether there are no more pages.
    [[nodiscard]] bool at_end() const { return ended_; }
    /// Returns the cursor of the next page.
    [[nodiscard]] const std::string& cursor() const { return query_.cursor; }
    /// Returns `exit`; if keys may be missing in a page, reports that and returns 7 for a success.
    [[nodiscard]] int conclude(const Reporter& reporter, int exit) const;

  private:
    KeyQuery query_;
    RateLimit limit_;
    bool is_reversed_;
    bool ended_ = false;
    bool lost_ = false;
    bool partial_ = false;
    bool shows_hidden_ = false;
};

}  // namespace dynamo::cli
