// The common options of all tools.
//
// Options have precedence over the environment ($DYN_SEEDS, $DYN_CLUSTER, $DYN_TIMEOUT), and the
// environment over the defaults.
//
// Threads: one owner
// Errors:  bad_request with the text for the user
#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "cli/common/args/app.h"
#include "cli/common/io/exit.h"
#include "cli/common/io/output.h"
#include "dynamo/admin.h"
#include "dynamo/client.h"

namespace dynamo::cli {

/// Encoding of keys in arguments and lists.
enum class KeyEncoding : std::uint8_t { raw, hex, base64 };

/// Selects the common options that a tool has.
struct Wants {
    std::vector<std::string> formats;
    std::string format_help = "how to print";
    bool keys = false;    ///< --key-encoding
    bool lists = false;   ///< -0
    bool network = true;  ///< --seed, --cluster, --timeout
    bool writes = false;  ///< --no-resend, --resend-unknown
    bool bom = false;     ///< --bom
};

/// For the rules of modes that contact no node, or that write nothing.
[[nodiscard]] inline Modes::Names network_options() {
    return {"--profile", "--seed", "--cluster", "--timeout"};
}
[[nodiscard]] inline Modes::Names resend_options() { return {"--no-resend", "--resend-unknown"}; }

class CommonOptions {
  public:
    explicit CommonOptions(std::string program) : program_(std::move(program)) {}

    void declare(App& app, const Wants& wants);

    [[nodiscard]] Format format() const { return format_; }
    /// Whether --format was given.
    [[nodiscard]] bool format_given() const { return format_given_; }
    /// Whether a key and its value are printed as two cells of one line.
    [[nodiscard]] bool in_cells() const { return format_ == Format::tsv || format_ == Format::csv; }
    [[nodiscard]] bool json() const { return format_ == Format::json || format_ == Format::ndjson; }
    /// Returns the separator of list items: NUL with -0, else a line feed.
    [[nodiscard]] char separator() const { return nul_ ? '\0' : '\n'; }
    [[nodiscard]] bool nul() const { return nul_; }
    /// Returns the first line of a CSV file.
    [[nodiscard]] std::string csv_titles(const std::vector<std::string_view>& titles) const;
    [[nodiscard]] std::chrono::milliseconds timeout() const { return timeout_; }
    [[nodiscard]] Reporter reporter() const { return Reporter(program_, json()); }

    /// Decodes a key from an argument.
    [[nodiscard]] Result<std::string> key_from_text(std::string_view text) const;
    /// Encodes a key with --key-encoding.
    [[nodiscard]] std::string key_text(std::string_view key) const;

    /// Returns the same options for a cluster of any name at other seeds.
    [[nodiscard]] CommonOptions with_seeds(std::string seeds) const {
        CommonOptions other = *this;
        other.seeds_ = std::move(seeds);
        other.cluster_.clear();
        return other;
    }
    [[nodiscard]] ClientOptions client_options() const;
    [[nodiscard]] Result<Client> open_client() const { return Client::open(client_options()); }
    /// With a window of this many requests.
    [[nodiscard]] Result<Client> open_client(unsigned in_flight) const;
    [[nodiscard]] Result<Admin> open_admin() const { return Admin::open(client_options()); }
    /// For commands that ask many nodes: a short timeout, so that one unresponsive node does not
    /// delay the others for long. A --timeout on the command line counts as it is.
    [[nodiscard]] Result<Admin> open_prompt_admin() const;
    /// An Admin, and the ring that the first seed returned.
    struct Operator {
        Admin admin;
        RingView ring;
    };
    [[nodiscard]] Result<Operator> open_with_ring() const;
    /// Like open_with_ring(), but repeats the request until `end` while the cluster does not
    /// answer, or until Ctrl-C if that is caught.
    [[nodiscard]] Result<Operator> await_ring(std::chrono::steady_clock::time_point end) const;
    [[nodiscard]] std::vector<std::string> seeds() const;

    /// Like open_with_ring(), but with the environment's seeds and a short timeout, for completion.
    [[nodiscard]] static Result<Operator> open_for_completion();
    /// Returns the names of the cluster's nodes, for completion.
    [[nodiscard]] static Candidates live_nodes();
    /// Returns some keys that begin with `begun`, for completion: as many as are found quickly.
    [[nodiscard]] static Candidates live_keys(const std::string& begun);

  private:
    [[nodiscard]] static CommonOptions for_completion();
    void declare_network(App& app);
    void declare_resend(App& app);

    std::string program_;
    std::string seeds_;
    std::string cluster_;
    std::chrono::milliseconds timeout_{2000};
    bool is_timeout_typed_ = false;
    Format format_ = Format::human;
    bool format_given_ = false;
    KeyEncoding encoding_ = KeyEncoding::raw;
    bool nul_ = false;
    bool bom_ = false;
    bool no_resend_ = false;
};

}  // namespace dynamo::cli
