#include "cli/common/tool/options.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cli/common/args/tool_profile.h"
#include "cli/common/io/retries.h"
#include "cli/common/lists/csv.h"
#include "cli/common/lists/line.h"
#include "libdynamo/bulk/key_pager.h"
#include "libdynamo/text/words.h"

namespace dynamo::cli {
namespace {

Format format_of(const std::string& name) {
    return name == "json"     ? Format::json
           : name == "ndjson" ? Format::ndjson
           : name == "tsv"    ? Format::tsv
           : name == "csv"    ? Format::csv
           : name == "env"    ? Format::env
           : name == "prom"   ? Format::prom
                              : Format::human;
}

}  // namespace

void CommonOptions::declare_network(App& app) {
    // First, because it has the defaults of the others.
    app.option({.letter = "",
                .name = "--profile",
                .help = "take seeds, cluster, timeout and keys from ~/.config/dynamo/NAME.profile, "
                        "and none from the environment",
                .value = "NAME",
                .shared = true},
               [](const std::string& name) { return tool_profile().choose(name); });
    app.option({.letter = "-s",
                .name = "--seed",
                .help = "nodes to ask first; default: $DYN_SEEDS, else 127.0.0.1:7100",
                .value = "HOST:PORT[,...]",
                .environment = "DYN_SEEDS",
                .shared = true},
               seeds_);
    app.option(
        {.letter = "",
         .name = "--cluster",
         .help = "refuse clusters with another name; default: $DYN_CLUSTER, else any cluster",
         .value = "NAME",
         .environment = "DYN_CLUSTER",
         .shared = true},
        cluster_);
    app.option(
           {.letter = "",
            .name = "--timeout",
            .help =
                "time limit for one request, such as 500ms or 1m; default: $DYN_TIMEOUT, else 2s",
            .value = "TIME",
            .environment = "DYN_TIMEOUT",
            .shared = true},
           timeout_)
        .on_typed = [this] { is_timeout_typed_ = true; };
}

void CommonOptions::declare_resend(App& app) {
    const bool shared = !app.verbs().empty();
    app.flag({.letter = "",
              .name = "--no-resend",
              .help = "do not resend a write whose outcome is unknown, for example after a node "
                      "has failed; report it as maybe applied",
              .shared = shared},
             no_resend_);
    app.option({.letter = "",
                .name = "--resend-unknown",
                .help = "resend such a write until --timeout ends; this is the default. An "
                        "addition to an ordinary counter is never resent",
                .shared = shared},
               [](const std::string&) -> Result<void> { return {}; })
        .excludes = {"--no-resend"};
}

void CommonOptions::declare(App& app, const Wants& wants) {
    if (wants.writes) {
        declare_resend(app);
    }
    if (wants.network) {
        declare_network(app);
    }
    if (!wants.formats.empty()) {
        app.option({.letter = "",
                    .name = "--format",
                    .help = wants.format_help,
                    .value = "FORMAT",
                    .choices = wants.formats,
                    .shared = true},
                   [this](const std::string& name) -> Result<void> {
                       format_ = format_of(name);
                       format_given_ = true;
                       return {};
                   });
    }
    if (wants.keys) {
        app.option({.letter = "",
                    .name = "--key-encoding",
                    .help = "encoding of keys in arguments, input and output",
                    .value = "ENCODING",
                    .choices = {"raw", "hex", "b64"},
                    .shared = true},
                   [this](const std::string& name) -> Result<void> {
                       encoding_ = name == "hex"   ? KeyEncoding::hex
                                   : name == "b64" ? KeyEncoding::base64
                                                   : KeyEncoding::raw;
                       return {};
                   });
    }
    if (wants.lists) {
        app.flag({.letter = "-0",
                  .name = "",
                  .help = "separate list items with NUL instead of line feeds",
                  .shared = true},
                 nul_);
        app.modes().not_with({"--format csv"}, Elsewhere::refused, {"-0"});
    }
    if (wants.bom) {
        app.flag({.letter = "",
                  .name = "--bom",
                  .help = "begin with a UTF-8 byte-order mark, which Excel needs to show umlauts "
                          "and accents"},
                 bom_);
        app.modes().only_with({"--format csv"}, Elsewhere::refused, {"--bom"});
    }
}

std::string CommonOptions::csv_titles(const std::vector<std::string_view>& titles) const {
    return std::string(bom_ ? byte_order_mark : "") + csv_line(titles);
}

Result<std::string> CommonOptions::key_from_text(std::string_view text) const {
    Result<std::string> key = std::string(text);
    if (encoding_ == KeyEncoding::hex) {
        key = from_hex_text(text);
    } else if (encoding_ == KeyEncoding::base64) {
        key = from_base64_text(text);
    }
    if (!key) {
        return fail(Code::bad_request,
                    fmt::format("key '{}': {}", printable(shortened(std::string(text))),
                                key.error().message));
    }
    if (key->empty()) {
        return fail(Code::bad_request, "a key has at least one byte");
    }
    return key;
}

std::string CommonOptions::key_text(std::string_view key) const {
    return encoding_ == KeyEncoding::hex      ? to_hex(key)
           : encoding_ == KeyEncoding::base64 ? to_padded_base64(key)
                                              : std::string(key);
}

Result<Admin> CommonOptions::open_prompt_admin() const {
    ClientOptions options = client_options();
    if (!is_timeout_typed_) {
        options.timeout = std::min(options.timeout, std::chrono::milliseconds(1000));
    }
    return Admin::open(options);
}

Result<CommonOptions::Operator> CommonOptions::open_with_ring() const {
    auto admin = open_admin();
    if (!admin) {
        return std::unexpected(admin.error());
    }
    auto ring = admin->ring();
    if (!ring) {
        return std::unexpected(ring.error());
    }
    return Operator{std::move(*admin), std::move(*ring)};
}

Result<CommonOptions::Operator> CommonOptions::await_ring(
    std::chrono::steady_clock::time_point end) const {
    for (Retries retries(reporter(), end);;) {
        auto with = open_with_ring();
        if (with || !retries.wait_after(with.error())) {
            return with;
        }
    }
}

std::vector<std::string> CommonOptions::seeds() const {
    const auto parts = split_at_commas(seeds_);
    return parts.empty() ? ClientOptions{}.seeds : parts;
}

ClientOptions CommonOptions::client_options() const {
    ClientOptions options;
    options.seeds = seeds();
    options.cluster = cluster_;
    options.timeout = timeout_;
    options.resend = no_resend_ ? Resend::off : Resend::on;
    options.program = program_;
    options.zone = tool_profile().setting("DYN_ZONE");
    // run_tool() has reported what is wrong with them.
    options.keys = tool_profile().keys().value_or(std::nullopt);
    return options;
}

Result<Client> CommonOptions::open_client(unsigned in_flight) const {
    ClientOptions options = client_options();
    options.window = in_flight;
    return Client::open(std::move(options));
}

CommonOptions CommonOptions::for_completion() {
    CommonOptions options("completion");
    options.seeds_ = tool_profile().setting("DYN_SEEDS");
    options.cluster_ = tool_profile().setting("DYN_CLUSTER");
    options.timeout_ = std::chrono::milliseconds(300);
    return options;
}

Result<CommonOptions::Operator> CommonOptions::open_for_completion() {
    return for_completion().open_with_ring();
}

Candidates CommonOptions::live_nodes() {
    const auto with = open_for_completion();
    if (!with) {
        return {};
    }
    Candidates candidates;
    for (const auto* nodes : {&with->ring.nodes, &with->ring.leaving}) {
        for (const NodeInfo& node : *nodes) {
            candidates.push_back({node.name, node.client_address});
        }
    }
    return candidates;
}

Candidates CommonOptions::live_keys(const std::string& begun) {
    constexpr std::size_t most = 50;
    const auto end = std::chrono::steady_clock::now() + std::chrono::milliseconds(400);
    Candidates candidates;
    auto client = for_completion().open_client();
    KeyPager pager({.prefix = begun, .allow_lost = true}, {.shows_hidden = true});
    while (client && !pager.at_end() && candidates.size() < most &&
           std::chrono::steady_clock::now() < end) {
        const auto page = pager.next(*client);
        if (!page) {
            return {};
        }
        for (const KeyInfo& info : page->keys) {
            // Shells read candidates line by line; a key with a dash would be an option.
            const bool is_word = printable(info.key) == info.key && !info.key.starts_with('-') &&
                                 info.key.find('\\') == std::string::npos;
            if (info.values > 0 && is_word) {
                candidates.push_back({info.key, info.values > 1 ? "siblings" : ""});
            }
        }
    }
    const bool is_whole = pager.at_end() && candidates.size() <= most;
    candidates.resize(std::min(candidates.size(), most));
    // Otherwise a shell would insert what the found keys have in common, or the only one.
    if (!is_whole && !begun.empty() && !candidates.empty()) {
        candidates.push_back({begun, "there may be more keys"});
    }
    return candidates;
}

}  // namespace dynamo::cli
