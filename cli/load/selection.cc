#include "cli/load/selection.h"

#include <fmt/format.h>

#include <map>
#include <utility>

#include "cli/common/bulk/bulk_client.h"
#include "cli/common/bulk/resolve_line.h"
#include "cli/common/dumps/chain_input.h"
#include "cli/common/io/interrupt.h"
#include "cli/common/kv/key_list.h"
#include "cli/common/kv/list_audit.h"
#include "cli/common/lists/lines.h"
#include "libdynamo/bulk/pipeline.h"

namespace dynamo::cli {

Result<Selection> Selection::from(const CommonOptions& common, const Texts& texts) {
    if (texts.to_prefix && texts.prefixes.size() > 1) {
        return fail(Code::bad_request,
                    "--to-prefix takes the place of one --prefix, not of several");
    }
    const auto scope = KeyScope::from(common, texts.prefixes);
    if (!scope) {
        return std::unexpected(scope.error());
    }
    const auto to_prefix = texts.to_prefix
                               ? prefix_from_text(common, *texts.to_prefix, "--to-prefix ")
                               : scope->common_prefix();
    if (!to_prefix) {
        return std::unexpected(to_prefix.error());
    }
    Selection selection;
    selection.scope_ = *scope;
    selection.unmatched_.insert(scope->prefixes().begin(), scope->prefixes().end());
    selection.unmatched_.erase("");
    selection.prefix_ = scope->common_prefix();
    selection.to_prefix_ = *to_prefix;
    for (const std::string& source : texts.keys_from) {
        if (const auto read = selection.read_keys(common, source); !read) {
            return std::unexpected(read.error());
        }
    }
    return selection;
}

Result<void> Selection::read_keys(const CommonOptions& common, const std::string& source) {
    auto reader = LineReader::open(source, common.separator(), max_key_line, ListKind::keys);
    if (!reader) {
        return std::unexpected(reader.error());
    }
    if (!keys_) {
        keys_.emplace();
    }
    ListAudit audit(common.nul());
    std::size_t outside = 0;
    while (!reader->at_end() && !interrupted()) {
        const auto line = reader->next();
        if (!line) {
            if (auto filled = reader->fill(std::chrono::milliseconds(200)); !filled) {
                return filled;
            }
            continue;
        }
        audit.note(*line);
        auto key = listed_key(common, *line);
        if (!key) {
            return fail(Code::bad_request,
                        fmt::format("line {} of the keys: {}", line->number, key.error().message));
        }
        if (auto ambiguous = AmbiguousLine::from(common, *line)) {
            ambiguous_.push_back(std::move(*ambiguous));
        } else if (scope_.has_key(*key)) {
            keys_->insert(std::move(*key));
        } else {
            ++outside;
        }
    }
    audit.conclude(common.reporter());
    if (outside > 0) {
        common.reporter().warn("--prefix leaves out " + count_text(outside, "listed key"));
    }
    return {};
}

Result<void> Selection::add_resolved(Result<std::string> key) {
    if (!key) {
        key.error().message += "; for the first cells, pass the list through cut -f1";
        return std::unexpected(key.error());
    }
    if (scope_.has_key(*key)) {
        keys_->insert(std::move(*key));
    }
    return {};
}

Result<void> Selection::resolve_in_dumps(const std::vector<std::string>& files) {
    std::map<std::string, bool> exists;
    for (const AmbiguousLine& line : ambiguous_) {
        exists[line.whole] = false;
        exists[line.first_cell] = false;
    }
    if (!exists.empty()) {
        const auto read = ChainInput::verified(files, [&](const DumpRecord& record) {
            if (const auto found = exists.find(record.key); found != exists.end()) {
                found->second = true;
            }
        });
        if (!read) {
            return std::unexpected(read.error());
        }
    }
    for (const AmbiguousLine& line : std::exchange(ambiguous_, {})) {
        auto added = add_resolved(line.choose(exists[line.whole], exists[line.first_cell]));
        if (!added) {
            return added;
        }
    }
    return {};
}

Result<void> Selection::resolve_in_cluster(const CommonOptions& common, unsigned w) {
    if (ambiguous_.empty()) {
        return {};
    }
    auto client = open_bulk_client(common);
    if (!client) {
        return std::unexpected(client.error());
    }
    struct Resolved {
        Result<std::string> key;
        [[nodiscard]] std::size_t bytes() const { return key ? key->size() : 0; }
    };
    Pipeline<Resolved> pipeline(*client);
    const auto source = [&] {
        if (ambiguous_.empty() || interrupted()) {
            return Feed::end();
        }
        resolve_line(
            *client, ambiguous_.back(), {.w = w},
            [finish = pipeline.begin(0)](Result<std::string> key) { finish({std::move(key)}); });
        ambiguous_.pop_back();
        return Feed::more();
    };
    const auto sink = [&] {
        while (auto line = pipeline.take()) {
            if (auto added = add_resolved(std::move(line->key)); !added) {
                return added;
            }
        }
        return Result<void>();
    };
    return pipeline.run(source, sink);
}

std::optional<std::string> Selection::take(const std::string& key) {
    if (const std::string* const prefix = scope_.prefix_of(key);
        prefix != nullptr && !is_reserved_key(key)) {
        unmatched_.erase(*prefix);
    }
    if (!has(key) || (keys_ && keys_->erase(key) == 0)) {
        return std::nullopt;
    }
    return target_of(key);
}

}  // namespace dynamo::cli
