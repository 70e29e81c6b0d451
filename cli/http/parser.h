// Reads one request with http-parser, and refuses what RFC 9110 and 9112 let it not ignore.
//
// Threads: one owner
#pragma once

#include <http_parser.h>

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "cli/http/request.h"

namespace dynamo::cli::http {

class RequestParser {
  public:
    struct Refusal {
        int status;
        Error error;
    };

    explicit RequestParser(std::size_t max_body_bytes);

    /// Returns how many bytes it has used. It stops at the end of the request, or at a refusal.
    [[nodiscard]] std::size_t feed(std::string_view bytes);

    Request request;
    std::string target;  ///< as it was sent
    /// Where the next request begins is unknown then, so the connection has to end.
    std::optional<Refusal> refusal;
    bool has_begun = false;
    bool wants_continue = false;
    bool is_complete = false;
    bool keeps_alive = false;
    bool knows_chunks = true;

  private:
    static const http_parser_settings& settings();
    int on_field(std::string_view piece, bool is_value);
    int on_head();
    int on_body(std::string_view piece);
    int on_end();
    int refuse(int status, const std::string& message);
    int refuse_size();

    http_parser parser_{};
    std::size_t max_body_bytes_;
    Headers fields_;  ///< of the head, then of the trailer
    bool is_in_value_ = true;
};

}  // namespace dynamo::cli::http
