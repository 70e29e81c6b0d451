#include "cli/common/dumps/chain_input.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>
#include <utility>

#include "cli/common/io/interrupt.h"
#include "cli/common/io/output.h"
#include "dynamo/admin.h"

namespace dynamo::cli {

std::string listing_place(const std::string& key) {
    constexpr std::size_t position_digits = 16;
    return RingView::position_of(key).substr(0, position_digits) + key;
}

std::unexpected<Error> missing_link(const std::string& name, const DumpLink& link,
                                    const std::string& where) {
    return fail(
        Code::bad_request,
        fmt::format(
            "a link is missing: {} has only the changes since the dump of {} (root {}), and {}",
            name == "-" ? "the dump" : name, time_text(link.wall_ms), link.root.substr(0, 16),
            where));
}

Result<ChainInput> ChainInput::open(const std::string& name, Source source) {
    ChainInput chain;
    if (auto added = chain.add(name, std::move(source)); !added) {
        return std::unexpected(added.error());
    }
    return chain;
}

Result<ChainInput> ChainInput::open(const std::vector<std::string>& names) {
    ChainInput chain;
    chain.is_chain_ = names.size() > 1;
    for (const std::string& name : names) {
        auto source = Source::named(name);
        if (!source) {
            return std::unexpected(source.error());
        }
        if (auto added = chain.add(name, std::move(*source)); !added) {
            return std::unexpected(added.error());
        }
    }
    // A link cannot be assigned.
    std::vector<Link> unsorted = std::exchange(chain.links_, {});
    std::vector<std::size_t> order(unsorted.size());
    std::iota(order.begin(), order.end(), 0);
    std::ranges::stable_sort(order, {},
                             [&](std::size_t at) { return unsorted[at].input.head()->wall_ms; });
    for (const std::size_t at : order) {
        chain.links_.push_back(std::move(unsorted[at]));
    }
    if (auto linked = chain.check_links(); !linked) {
        return std::unexpected(linked.error());
    }
    return chain;
}

Result<void> ChainInput::add(const std::string& name, Source source) {
    Link& link = links_.emplace_back(name, DumpInput(std::move(source)));
    if (auto read = advance(link); !read) {
        return read;
    }
    return link.input.head() ? Result<void>() : fail(Code::timed_out, "interrupted");
}

/// The root of a dump is known only at its end.
Result<void> ChainInput::check_links() const {
    for (std::size_t at = 1; at < links_.size(); ++at) {
        const Link& older = links_[at - 1];
        const auto& since = links_[at].input.head()->since;
        if (!since) {
            return fail(Code::bad_request, fmt::format("{} was not made with --since, so it does "
                                                       "not follow {}; load one after the other",
                                                       links_[at].name, older.name));
        }
        if (since->wall_ms != older.input.head()->wall_ms ||
            (older.input.tail() && !older.input.is_named_by(*since))) {
            return missing_link(links_[at].name, *since, older.name + " is another");
        }
    }
    return {};
}

Result<void> ChainInput::advance(Link& link) const {
    auto record = link.input.next_one();
    if (!record) {
        Error error = record.error();
        error.message = (is_chain_ ? link.name + ": " : "") + error.message;
        return std::unexpected(error);
    }
    link.record = std::move(*record);
    link.place = is_chain_ && link.record ? listing_place(link.record->key) : "";
    return {};
}

Result<std::optional<DumpRecord>> ChainInput::merged() {
    Link* latest = nullptr;
    for (Link& link : links_) {
        if (link.record && (latest == nullptr || link.place <= latest->place)) {
            latest = &link;
        }
    }
    if (latest == nullptr || interrupted()) {
        return std::nullopt;
    }
    const std::string place = latest->place;
    DumpRecord record = std::move(*latest->record);
    for (Link& link : links_) {
        if (link.place != place) {
            continue;
        }
        const auto read = advance(link);
        const auto linked = read && !link.record ? check_links() : read;
        if (!linked) {
            return std::unexpected(linked.error());
        }
    }
    record.number = records_ + 1;
    root_.add(record.key + record.state.octets);
    return record;
}

Result<std::optional<DumpRecord>> ChainInput::next(std::chrono::milliseconds wait) {
    Link& first = links_.front();
    auto record = is_chain_      ? merged()
                  : first.record ? std::exchange(first.record, std::nullopt)
                                 : first.input.next(wait);
    records_ += record && *record ? 1 : 0;
    return record;
}

Result<std::optional<DumpRecord>> ChainInput::next_one() {
    while (!at_end() && !interrupted()) {
        auto record = next(std::chrono::milliseconds(200));
        if (!record || *record) {
            return record;
        }
    }
    return std::nullopt;
}

bool ChainInput::at_end() const {
    return std::ranges::all_of(
        links_, [](const Link& link) { return !link.record && link.input.at_end(); });
}

Result<ChainInput> ChainInput::verified(const std::vector<std::string>& names,
                                        const std::function<void(const DumpRecord&)>& visit) {
    auto input = open(names);
    Progress progress("records");
    while (input && !input->at_end()) {
        const auto record = input->next_one();
        if (!record || interrupted()) {
            progress.clear();
            return record ? fail(Code::timed_out, "interrupted") : std::unexpected(record.error());
        }
        if (*record && visit) {
            visit(**record);
        }
        progress.show(input->records(), 0, input->share_read());
    }
    progress.clear();
    return input;
}

KeyScope ChainInput::scope() const {
    const DumpSelection& selection = links_.back().input.selection();
    if (!selection.prefixes.empty()) {
        return KeyScope(selection.prefixes, selection.partitions);
    }
    const std::optional<unsigned>& partition = head().partition;
    return KeyScope({head().prefix}, partition ? std::set{*partition} : std::set<unsigned>());
}

bool ChainInput::follows(std::int64_t wall_ms) const {
    return std::ranges::any_of(links_, [&](const Link& link) {
        const DumpHead& head = *link.input.head();
        return head.wall_ms == wall_ms || (head.since && head.since->wall_ms == wall_ms);
    });
}

std::string ChainInput::root() const {
    return is_chain_ ? root_.text() : links_.front().input.root();
}

std::optional<double> ChainInput::share_read() const {
    return links_.front().input.source().share_read();
}

bool ChainInput::is_of_files() const {
    return std::ranges::all_of(links_, [](const Link& link) {
        return link.name != "-" && link.input.source().bytes_total();
    });
}

}  // namespace dynamo::cli
