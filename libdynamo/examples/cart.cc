// The shopping cart of the paper (section 4.4): an item is never lost, whatever fails.
//
//     cart NAME [ITEM...]     adds the items, then prints the cart
//
// A cart is one item a line. Concurrent writes leave siblings, and each reader takes their union.
#include <dynamo/client.h>

#include <iostream>
#include <set>
#include <sstream>
#include <thread>

namespace {

std::string union_of(const dynamo::Got& cart, std::set<std::string> items) {
    for (const dynamo::Version* version : cart.values()) {
        std::istringstream lines(version->value);
        for (std::string item; std::getline(lines, item);) items.insert(item);
    }
    std::string text;
    for (const std::string& item : items) text += item + "\n";
    return text;
}

dynamo::Result<void> add(dynamo::Client& client, const std::string& key, const std::string& item) {
    const auto cart = client.get(key);
    if (!cart) return std::unexpected(cart.error());
    const auto stored = client.put(key, union_of(*cart, {item}),
                                   {.mode = dynamo::PutMode::context, .context = cart->context});
    if (!stored) return std::unexpected(stored.error());
    return {};
}

int report(const dynamo::Error& error) {
    std::cerr << "cart: " << error.message << '\n';
    return dynamo::exit_code_of(error.code);
}

}  // namespace

// NOLINTNEXTLINE(bugprone-exception-escape): only for lack of memory
int main(int argc, char** argv) {
    if (argc < 2) return report({dynamo::Code::bad_request, "usage: cart NAME [ITEM...]"});
    const auto options = dynamo::options_from_environment();
    if (!options) return report(options.error());
    auto client = dynamo::Client::open(*options);
    if (!client) return report(client.error());
    const std::string key = std::string("cart:") + argv[1];
    for (int at = 2; at < argc; ++at) {
        auto added = add(*client, key, argv[at]);
        // To add an item twice does no harm, so even a write that may be applied is repeated.
        for (int tries = 1; !added && dynamo::is_retryable(added.error().code) && tries < 10;
             ++tries) {
            std::this_thread::sleep_for(std::chrono::milliseconds(100));
            added = add(*client, key, argv[at]);
        }
        if (!added) return report(added.error());
    }
    const auto cart = client->get(key);
    if (!cart) return report(cart.error());
    std::cout << union_of(*cart, {});
}
