// The keys with a prefix and their values, in no order, read a page at a time.
//
//     for (const auto& found : client->scan("cart:")) {
//         if (!found) return std::unexpected(found.error());
//         std::cout << found->key << '\n';
//     }
//
// Deleted keys are left out. Client::keys() says which concurrent writes are seen.
//
// Threads: one owner at a time
// Errors:  as the last item of the range; next() may be called again after one
#pragma once

#include <deque>
#include <iterator>
#include <optional>
#include <string>

#include "dynamo/options.h"

namespace dynamo {

class ClientBase;

struct ScanOptions {
    bool values = true;  ///< false: only the keys, with an empty Got
    unsigned r = 0;      ///< for the values; 0: the cluster's R
    Extension extension = {};
};

struct Scanned {
    std::string key;
    Got got;
};

class Scan {
  public:
    /// Returns none at the end.
    [[nodiscard]] Result<std::optional<Scanned>> next();
    /// Returns whether next() has its answer without a request.
    [[nodiscard]] bool is_ready() const { return !read_.empty(); }

    class Iterator {
      public:
        using value_type = Result<Scanned>;
        using difference_type = std::ptrdiff_t;

        explicit Iterator(Scan& scan) : scan_(&scan) { ++*this; }
        const value_type& operator*() const { return item_; }
        Iterator& operator++();
        void operator++(int) { ++*this; }
        bool operator==(std::default_sentinel_t /*end*/) const { return scan_ == nullptr; }

      private:
        Scan* scan_;
        value_type item_;
    };
    [[nodiscard]] Iterator begin() { return Iterator(*this); }
    [[nodiscard]] static std::default_sentinel_t end() { return {}; }

  private:
    friend class ClientBase;
    Scan(ClientBase& client, std::string prefix, const ScanOptions& options)
        : client_(&client), options_(options), query_{.prefix = std::move(prefix)} {}
    [[nodiscard]] Result<void> list();
    [[nodiscard]] Result<void> read();

    ClientBase* client_;
    ScanOptions options_;
    KeyQuery query_;
    bool is_listed_ = false;
    std::vector<std::string> unread_;
    std::deque<Scanned> read_;
    Extension extension_;
};

}  // namespace dynamo
