// The commands with which clients begin: AUTH, HELLO, SELECT, CLIENT and COMMAND.
#include <algorithm>

#include "cli/redis/session.h"

namespace dynamo::cli::redis {
namespace {

/// Its time does not tell where they differ.
bool is_same_secret(std::string_view given, std::string_view secret) {
    std::size_t differences = given.size() ^ secret.size();
    for (std::size_t at = 0; at < given.size(); ++at)
        differences |= static_cast<unsigned char>(given[at] ^ secret[at % secret.size()]);
    return differences == 0;
}

Reply description_of(const Signature& signature) {
    Reply flags = Reply::array({});
    if (signature.access != Signature::Access::none)
        flags.items.push_back({Reply::Kind::status, signature.access == Signature::Access::reads
                                                        ? "readonly"
                                                        : "write"});
    const Reply none = Reply::array({});
    return Reply::array({Reply::bulk(std::string(signature.name)), Reply::integer(signature.arity),
                         flags, Reply::integer(signature.first_key),
                         Reply::integer(signature.last_key), Reply::integer(signature.key_step),
                         none, none, none, none});
}

}  // namespace

Reply Session::check_password(const std::string& user, const std::string& password) {
    const auto& secret = gateway_.settings().password;
    if (user != "default" || (secret && !is_same_secret(password, *secret)))
        return Reply::error("WRONGPASS invalid username-password pair or user is disabled.");
    is_admitted_ = true;
    return Reply::ok();
}

Reply Session::auth(const Words& words) {
    if (words.size() > 3) return syntax_error();
    if (words.size() == 2 && !gateway_.settings().password)
        return Reply::error(
            "ERR AUTH <password> called without any password configured for the default user. Are "
            "you sure your configuration is correct?");
    return check_password(words.size() == 3 ? words[1] : "default", words.back());
}

Reply Session::set_name(const std::string& name) {
    if (std::ranges::any_of(name, [](char one) { return one < '!' || one > '~'; }))
        return Reply::error(
            "ERR Client names cannot contain spaces, newlines or special characters.");
    name_ = name.empty() ? std::nullopt : std::optional(name);
    return Reply::ok();
}

Reply Session::hello(const Words& words) {
    const auto version = words.size() > 1 ? integer_in(words[1]) : protocol_;
    if (!version) return Reply::error("ERR Protocol version is not an integer or out of range");
    if (*version != 2 && *version != 3) return Reply::error("NOPROTO unsupported protocol version");
    for (std::size_t at = 2; at < words.size(); at += 2) {
        const std::string option = lower(words[at]);
        Reply done = Reply::error("ERR Syntax error in HELLO option '" + words[at] + "'");
        if (option == "setname" && at + 1 < words.size()) done = set_name(words[at + 1]);
        if (option == "auth" && ++at + 1 < words.size())
            done = check_password(words[at], words[at + 1]);
        if (done.is_error()) return done;
    }
    if (!is_admitted_)
        return Reply::error(
            "NOAUTH HELLO must be called with the client already authenticated, or with AUTH "
            "<user> <pass>");
    protocol_ = static_cast<int>(*version);
    const auto text = Reply::bulk;
    return {
        .kind = Reply::Kind::map,
        .items = {text("server"), text("redis"), text("version"), text(redis_version),
                  text("proto"), Reply::integer(protocol_), text("id"),
                  Reply::integer(static_cast<std::int64_t>(id_)), text("mode"), text("standalone"),
                  text("role"), text("master"), text("modules"), Reply::array({})}};
}

Reply Session::select(const Words& words) {
    const auto number = integer_in(words[1]);
    if (!number) return no_integer();
    if (*number < 0 || *number >= database_count) {
        // Many clients go on after this error, and would change the keys of another database.
        database_.reset();
        return Reply::error("ERR DB index is out of range");
    }
    database_.emplace(gateway_.settings().prefix, static_cast<unsigned>(*number));
    return Reply::ok();
}

Reply Session::client(const Words& words) {
    const std::string verb = lower(words[1]);
    const auto with = [&](std::size_t size, const Reply& reply) {
        return words.size() == size ? reply : wrong_arity("client|" + verb);
    };
    if (verb == "setname")
        return words.size() == 3 ? set_name(words[2]) : wrong_arity("client|setname");
    if (verb == "getname") return with(2, Reply::bulk(name_));
    if (verb == "id") return with(2, Reply::integer(static_cast<std::int64_t>(id_)));
    if (verb == "setinfo") return with(4, Reply::ok());
    return Reply::error(
        "ERR unknown subcommand; dyn-redis has CLIENT SETNAME, GETNAME, SETINFO and ID");
}

Reply Session::describe(const Words& words) {
    Reply all = Reply::array({});
    for (const KeyCommand& command : key_commands())
        all.items.push_back(description_of(command.signature));
    for (const Command& command : commands())
        all.items.push_back(description_of(command.signature));
    const std::string verb = words.size() > 1 ? lower(words[1]) : "info";
    if (verb == "count") return Reply::integer(std::ssize(all.items));
    if (verb == "docs") return {Reply::Kind::map};
    if (verb != "info")
        return Reply::error("ERR unknown subcommand; dyn-redis has COMMAND COUNT, INFO and DOCS");
    if (words.size() <= 2) return all;
    Reply named = Reply::array({});
    for (const std::string& name : std::span(words).subspan(2)) {
        const auto found = std::ranges::find(
            all.items, lower(name), [](const Reply& one) { return one.items.front().text; });
        named.items.push_back(found == all.items.end() ? Reply{} : *found);
    }
    return named;
}

}  // namespace dynamo::cli::redis
