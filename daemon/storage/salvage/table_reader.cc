#include "daemon/storage/salvage/table_reader.h"

#include <algorithm>

namespace dynamo {

using Trust = FoundRow::Trust;

void FoundRows::add(Bytes key, FoundRow row) {
    FoundRow& known = rows[std::move(key)];
    if (known.trust == Trust::name || (row.trust != Trust::name && row.lsn >= known.lsn))
        known = std::move(row);
}

TableReader::TableReader(ReadAt read, std::uint64_t file_bytes, Table table,
                         const ExpectedPages& expected, const RowRules& rules)
    : read_(std::move(read)),
      table_(table),
      expected_(expected),
      rules_(rules),
      file_bytes_(file_bytes),
      page_bytes_(find_page_size()),
      pages_((file_bytes + page_bytes_ - 1) / page_bytes_) {
    const auto meta = parse_meta_page(read_(0, min_page_bytes));
    const std::size_t count = pages_.size();
    for (std::uint32_t number = 0; number < count; ++number) classify(number);
    for (std::uint64_t cut = count; cut < expected_.versions.size(); ++cut)
        if (expected_.of(cut) != 0 && (!meta || cut <= meta->last_page)) ++damaged_pages_;
}

std::uint32_t TableReader::find_page_size() const {
    constexpr std::uint32_t usual_bytes = 8192;
    constexpr std::uint32_t probes = 16;
    if (const auto meta = parse_meta_page(read_(0, min_page_bytes))) return meta->page_bytes;
    for (std::uint32_t number = 1; number < probes; ++number)
        for (std::uint32_t size = min_page_bytes; size <= max_page_bytes; size *= 2)
            if (const Bytes bytes = read_(std::uint64_t{number} * size, size);
                bytes.size() == size && Page(bytes).number() == number &&
                Page(bytes).has_right_checksum())
                return size;
    const bool is_known =
        expected_.page_bytes >= min_page_bytes && expected_.page_bytes <= max_page_bytes;
    return is_known ? expected_.page_bytes : usual_bytes;
}

Bytes TableReader::read_page(std::uint32_t at) const {
    Bytes bytes = read_(std::uint64_t{at} * page_bytes_, page_bytes_);
    bytes.resize(page_bytes_);
    return bytes;
}

void TableReader::classify(std::uint32_t number) {
    const Bytes bytes = read_page(number);
    const Page page(bytes);
    Place found{State::lost, page.type() == Page::Type::leaf, number};
    if (page.is_blank()) {
        damaged_pages_ += expected_.of(number) == 0 ? 0 : 1;
        return;
    }
    if (!page.has_right_checksum()) {
        found.state = State::damaged;
    } else if (page.may_be_of(table_, rules_)) {
        if (page.number() == number)
            found.state = expected_.accepts(number, page.lsn()) ? State::intact : State::outdated;
        else if (page.number() < pages_.size() && page.lsn() > 1 &&
                 expected_.of(page.number()) == page.lsn())
            pages_[page.number()] = {State::intact, found.is_leaf, number};
    }
    if (found.state == State::intact)
        newest_ = std::max(newest_, page.lsn());
    else
        ++damaged_pages_;
    if (found.state >= pages_[number].state) pages_[number] = found;
}

std::vector<Bytes> TableReader::corrected(std::uint32_t number) const {
    auto candidates = Page(read_page(number)).corrected();
    std::erase_if(candidates, [&](BytesView one) {
        const Page page(one);
        const std::size_t end = std::max(pages_.size(), expected_.versions.size());
        return page.number() != number || !expected_.accepts(number, page.lsn()) ||
               page.previous() > 2 * end || page.next() > 2 * end;
    });
    return candidates;
}

/// The record's checksum decides which `attempt` is right for damaged pages, if any is.
Bytes TableReader::content_of(const Page::Item& item, std::size_t attempt) const {
    Bytes content(item.bytes);
    const std::size_t size =
        std::min<std::uint64_t>({item.total_bytes, max_row_value_bytes, file_bytes_});
    for (std::uint32_t number = item.overflow;
         number != 0 && number < pages_.size() && content.size() < size;) {
        if (pages_[number].state < State::damaged) break;
        auto candidates =
            pages_[number].state == State::damaged ? corrected(number) : std::vector<Bytes>{};
        const Bytes bytes = candidates.empty() ? read_page(pages_[number].at)
                                               : std::move(candidates[attempt % candidates.size()]);
        const Page page(bytes);
        if (page.type() != Page::Type::overflow || page.overflow_bytes().empty()) break;
        content += page.overflow_bytes();
        number = page.next();
    }
    return content;
}

TableReader::Leaf TableReader::parse(const Page& page) const {
    constexpr std::size_t attempts = 3;
    Leaf leaf;
    std::size_t space_bytes = 0;
    const std::size_t entries = std::min<std::size_t>(page.entries(), page_bytes_ / 4);
    for (std::size_t index = 0; index < entries; index += 2) {
        const auto key = page.item(index);
        const auto value = page.item(index + 1);
        space_bytes += (key ? key->space_bytes : 0) + (value ? value->space_bytes : 0);
        auto verdict = RowRules::Verdict::foreign;
        Bytes name;
        Bytes content;
        const bool is_large = key && value && (key->overflow != 0 || value->overflow != 0);
        for (std::size_t attempt = 0; key && attempt < (is_large ? attempts : 1); ++attempt) {
            name = content_of(*key, attempt);
            content = value ? content_of(*value, attempt) : Bytes(damaged_value);
            if (name.size() <= max_row_key_bytes) verdict = rules_.check(table_, name, content);
            if (verdict <= RowRules::Verdict::unchecked) break;
        }
        const bool is_cut = !value ||
                            (value->overflow != 0 && content.size() != value->total_bytes) ||
                            (key && key->overflow != 0 && name.size() != key->total_bytes);
        if (verdict == RowRules::Verdict::foreign ||
            (verdict == RowRules::Verdict::unchecked && is_cut)) {
            leaf.has_all_keys = false;
        } else if (verdict == RowRules::Verdict::key_only) {
            leaf.rows.emplace_back(std::move(name), FoundRow{});
        } else {
            leaf.has_unchecked = leaf.has_unchecked || verdict == RowRules::Verdict::unchecked;
            ++leaf.intact;
            leaf.rows.emplace_back(std::move(name),
                                   FoundRow{Trust::sure, page.lsn(), std::move(content)});
        }
    }
    leaf.has_all_keys = leaf.has_all_keys && space_bytes == page.item_bytes();
    return leaf;
}

void TableReader::keep(const Page& page, Leaf leaf, Trust trust, FoundRows& found) const {
    for (auto& [key, row] : leaf.rows) {
        row.trust = std::min(row.trust, trust);
        if (row.trust == Trust::name) row.value.clear();
        found.add(std::move(key), std::move(row));
    }
    if (trust == Trust::name) return;
    found.has_leaf = true;
    if (!leaf.has_all_keys) found.lost_leaves.insert(page.number());
    follow_links(page, found);
}

/// A damaged neighbour is judged when it is read.
void TableReader::follow_links(const Page& page, FoundRows& found) const {
    for (const std::uint32_t link : {page.previous(), page.next()}) {
        if (link == 0) continue;
        const State state = link < pages_.size() ? pages_[link].state : State::lost;
        const auto is_leaf = [](BytesView one) { return Page(one).type() == Page::Type::leaf; };
        if (state < State::damaged || (state == State::damaged && !pages_[link].is_leaf &&
                                       std::ranges::none_of(corrected(link), is_leaf)))
            found.lost_leaves.insert(link);
    }
}

void TableReader::read_damaged(std::uint32_t number, FoundRows& found) const {
    const auto candidates = corrected(number);
    const Bytes* best = nullptr;
    Leaf best_leaf;
    for (const Bytes& candidate : candidates) {
        if (Page(candidate).type() != Page::Type::leaf) continue;
        Leaf leaf = parse(Page(candidate));
        if (!leaf.has_all_keys || (best && leaf.intact <= best_leaf.intact)) continue;
        best = &candidate;
        best_leaf = std::move(leaf);
    }
    if (best) {
        found.has_unsure_rows =
            found.has_unsure_rows || (best_leaf.has_unchecked && candidates.size() > 1);
        return keep(Page(*best), std::move(best_leaf), Trust::sure, found);
    }
    const Bytes bytes = read_page(number);
    const Page page(bytes);
    // The type of an overflow or inner page may be what is wrong; a leaf would be linked.
    const bool was_other = std::ranges::any_of(
        candidates, [](BytesView one) { return Page(one).type() != Page::Type::leaf; });
    if (page.type() != Page::Type::leaf && (was_other || candidates.empty())) return;
    Leaf leaf = parse(page);
    found.has_unsure_rows = found.has_unsure_rows || leaf.has_unchecked;
    const bool is_current = page.number() == number && expected_.accepts(number, page.lsn());
    // If no row explains the wrong checksum, a part of the page may be from another time.
    if (!is_current || !leaf.has_all_keys || leaf.intact == leaf.rows.size() || leaf.has_unchecked)
        found.lost_leaves.insert(number);
    leaf.has_all_keys = true;
    keep(page, std::move(leaf), is_current ? Trust::doubtful : Trust::name, found);
}

void TableReader::read_leaves(Lsn since, FoundRows& found) const {
    found.damaged_pages = damaged_pages_;
    found.newest = newest_;
    for (std::uint32_t number = 1; number < pages_.size(); ++number) {
        const Place& place = pages_[number];
        if (place.state == State::lost || (place.state != State::damaged && !place.is_leaf))
            continue;
        const Bytes bytes = read_page(place.at);
        const Page page(bytes);
        if (page.lsn() < since) continue;
        if (place.state == State::damaged)
            read_damaged(number, found);
        else
            keep(page, parse(page), place.state == State::intact ? Trust::sure : Trust::name,
                 found);
    }
}

void TableReader::read_logged(BytesView page, FoundRows& found) const {
    if (!Page(page).may_be_of(table_, rules_)) return;
    Leaf leaf = parse(Page(page));
    if (!leaf.has_all_keys) found.lost_leaves.insert(FoundRows::unknown_leaf);
    keep(Page(page), std::move(leaf), Trust::doubtful, found);
}

}  // namespace dynamo
