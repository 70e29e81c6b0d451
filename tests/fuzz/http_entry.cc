// http-parser is the system's library, and so not instrumented: libFuzzer and the sanitizers see
// only what it passes to the callbacks. So the seeds have each form of a request.
#include "tests/fuzz/http_entry.h"

#include "cli/http/parser.h"

namespace dynamo::fuzz {
namespace {

constexpr std::size_t max_http_body_bytes = 200;

struct HttpRequest {
    std::string method;
    std::string target;
    cli::http::Headers headers;
    std::string body;
    bool keeps_alive = false;
    std::size_t end = 0;  ///< where the next request begins
    bool operator==(const HttpRequest&) const = default;
};

/// Returns the requests that a connection would serve.
std::vector<HttpRequest> http_requests_in(BytesView input, std::size_t piece_bytes) {
    std::vector<HttpRequest> requests;
    cli::http::RequestParser parser(max_http_body_bytes);
    std::size_t at = 0;
    while (at < input.size() && !parser.refusal) {
        // A copy, so that the address sanitizer knows where the piece ends.
        const BytesView next = input.substr(at, piece_bytes);
        const std::vector<char> piece(next.begin(), next.end());
        at += parser.feed({piece.data(), piece.size()});
        if (!parser.is_complete) continue;
        requests.push_back({parser.request.method, parser.target, parser.request.headers,
                            parser.request.body, parser.keeps_alive, at});
        if (!parser.keeps_alive) break;
        parser = cli::http::RequestParser(max_http_body_bytes);
    }
    return requests;
}

bool path_survives_escaping(const std::string& target) {
    cli::http::Request first;
    if (!cli::http::take_target(target, first)) return true;
    std::string escaped;
    for (const char& byte : first.path) escaped += "%" + to_hex({&byte, 1});
    cli::http::Request second;
    return cli::http::take_target(escaped, second) && second.path == first.path;
}

}  // namespace

std::vector<Seed> http_seeds() {
    return {
        {"check", "OPTIONS /health?degraded HTTP/1.0\r\nConnection: keep-alive\r\n\r\n"},
        {"pipeline",
         "PUT /keys/a%2Fb?ttl=1h&w=2 HTTP/1.1\r\nHost: localhost\r\nContent-Length: 4\r\n"
         "Expect: 100-continue\r\n\r\nmilk"
         "GET /keys?prefix=a+b HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"},
        {"chunks",
         "POST /batch HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\nEmpty:\r\n\r\n"
         "1;name=value\r\n[\r\nA\r\n         ]\r\n0\r\nDigest: none\r\n\r\n"},
        {"whole_url", "DELETE http://user@[::1]:7080/keys/a?r=1#b HTTP/1.1\r\nHost: other\r\n\r\n"},
        {"folded", "HEAD / HTTP/1.1\nHost: localhost\nRange: bytes=\r\n\t0-1\r\n\n"},
        {"upgrade",
         "GET / HTTP/1.1\r\nHost: localhost\r\nConnection: upgrade, te\r\nUpgrade: h2c\r\n\r\n"
         "CONNECT localhost:7080 HTTP/1.1\r\nHost: localhost\r\nProxy-Connection: close\r\n\r\n"},
    };
}

std::string run_http(BytesView input) {
    const auto requests = http_requests_in(input, input.size());
    if (requests != http_requests_in(input, 1) || requests != http_requests_in(input, 7))
        return "the requests depend on how their bytes arrive";
    for (const HttpRequest& request : requests) {
        if (request.body.size() > max_http_body_bytes) return "a body exceeds the limit";
        if (!path_survives_escaping(request.target)) return "a path changes when it is escaped";
    }
    return {};
}

}  // namespace dynamo::fuzz
