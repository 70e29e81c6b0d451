#include "cli/http/server.h"

#include "cli/http/connection.h"

namespace dynamo::cli::http {

void Reply::send(Response response) const {
    mailbox_->post(connection_, [response = std::move(response)](serve::Caller* caller) {
        if (auto* const connection = dynamic_cast<Connection*>(caller)) {
            connection->send(response);
        }
    });
}

void Reply::write(std::string lines, std::function<void(bool)> sent) const {
    mailbox_->post(connection_,
                   [lines = std::move(lines), sent = std::move(sent)](serve::Caller* caller) {
                       auto* const connection = dynamic_cast<Connection*>(caller);
                       connection != nullptr ? connection->write(lines, sent) : sent(false);
                   });
}

void Reply::on_unwanted(std::function<void()> cancel) const {
    handled_->on_unwanted(std::move(cancel));
}

void Reply::admit(const Demand& demand, Admitted admitted) const {
    handled_->admit(demand, std::move(admitted));
}

void Reply::post_admit(const Demand& demand, Admitted admitted) const {
    mailbox_->post(connection_, [demand, admitted = std::move(admitted)](serve::Caller* caller) {
        if (auto* const connection = dynamic_cast<Connection*>(caller)) {
            connection->admit(demand, admitted);
        }
    });
}

Result<void> serve_requests(serve::Server& server, const serve::Listener& listener,
                            const Limits& limits, const Handler& handler) {
    return server.run(listener, [&](serve::Accepted accepted) {
        const Connection::Owner owner{
            [&, id = accepted.id](Request request, Connection& connection) {
                handler(std::move(request), Reply(server.mailbox(), id, connection));
            },
            accepted.on_last_answer, accepted.on_closed};
        return std::make_unique<Connection>(accepted.events.release(), accepted.peer, limits,
                                            server.window(), owner);
    });
}

}  // namespace dynamo::cli::http
