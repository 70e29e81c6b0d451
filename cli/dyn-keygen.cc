// dyn-keygen: makes the key of a client, an operator or a cluster.
#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "cli/common/tool/options.h"
#include "cli/common/tool/spec.h"
#include "dynamo/keys.h"

namespace dynamo::cli {
namespace {

class KeygenTool {
  public:
    Spec spec();

  private:
    void build(App& app);
    int run();
    [[nodiscard]] int print_key(const std::string& file, const KeyPair& pair) const;

    CommonOptions common_{"dyn-keygen"};
    std::vector<Operand> operands_;
    bool public_only_ = false;
};

Spec KeygenTool::spec() {
    return {
        .name = "dyn-keygen",
        .brief = "make a key for a client, an operator or a cluster",
        .about =
            "Writes a new pair of keys to FILE, which only its owner can read, and prints the "
            "public key. An existing file is never replaced. dynamo-security(7) shows "
            "how a cluster gets keys.",
        .build = [this](App& app) { build(app); },
        .common = {"--public"},
        .examples = {{"dyn-keygen shop.key", "Make a key, and print its public half."},
                     {"echo \"client $(dyn-keygen shop.key) shop\" >>access",
                      "Make a key for a client, and let it in."},
                     {"dyn-keygen --public shop.key", "Print the public half again."}},
        .exits = {{exits::done, "done"},
                  {exits::usage, "usage error, or the file cannot be read or written"},
                  {exits::refused, "the file exists already"}},
    };
}

void KeygenTool::build(App& app) {
    app.flag({.letter = "", .name = "--public", .help = "print the public key of an existing file"},
             public_only_);
    app.operands({.name = "FILE", .help = "the key file", .least = 1, .most = 1}, operands_);
    app.action([this] { return run(); });
    common_.declare(app, {.formats = {"human", "json"}, .network = false});
}

int KeygenTool::run() {
    const Reporter reporter = common_.reporter();
    const std::string& file = operands_.front().text;
    if (public_only_) {
        const auto pair = load_key(file);
        return pair ? print_key(file, *pair) : reporter.error(pair.error());
    }
    const auto pair = make_key_pair();
    if (!pair) {
        return reporter.error(pair.error());
    }
    if (const auto saved = save_key(file, *pair); !saved) {
        return reporter.error(saved.error(), {}, "dyn-keygen --public prints its public key");
    }
    return print_key(file, *pair);
}

int KeygenTool::print_key(const std::string& file, const KeyPair& pair) const {
    if (!common_.json()) {
        return print(pair.public_key + "\n");
    }
    return print(dumped({{"schema", common_.reporter().schema()},
                         {"file", as_utf8(file)},
                         {"public", pair.public_key}}) +
                 "\n");
}

}  // namespace

int keygen_main(int count, char** words) {
    KeygenTool tool;
    return run_tool(tool.spec(), count, words);
}

}  // namespace dynamo::cli
