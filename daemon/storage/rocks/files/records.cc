#include "daemon/storage/rocks/files/records.h"

#include <rocksdb/file_checksum.h>

#include <bit>
#include <utility>

#include "daemon/storage/rocks/files/coding.h"
#include "libdynamo/base/numbers.h"

namespace dynamo::rocks {
namespace {

constexpr std::size_t log_block_bytes = 32U << 10;
constexpr std::size_t fragment_head_bytes = 7;

struct Fragment {
    enum class Place : char { whole = 1, first = 2, middle = 3, last = 4 };
    Place place = Place::whole;
    BytesView bytes;
};

std::uint32_t checksum_of(const Fragment& fragment) {
    constexpr int mask_rotation = 15;
    constexpr std::uint32_t mask_offset = 0xa282ead8;
    const auto sum = rocksdb::GetFileChecksumGenCrc32cFactory()->CreateFileChecksumGenerator({});
    const char place = std::to_underlying(fragment.place);
    sum->Update(&place, 1);
    sum->Update(fragment.bytes.data(), fragment.bytes.size());
    sum->Finalize();
    const auto crc = static_cast<std::uint32_t>(big_endian(sum->GetChecksum()));
    return std::rotr(crc, mask_rotation) + mask_offset;
}

std::optional<Fragment> first_fragment(BytesView block) {
    Decoder in(block);
    const std::uint64_t sum = in.fixed(4);
    const std::uint64_t length = in.fixed(2);
    const Fragment fragment{static_cast<Fragment::Place>(in.fixed(1)), in.bytes(length)};
    if (in.has_failed() || fragment.place < Fragment::Place::whole ||
        fragment.place > Fragment::Place::last || sum != checksum_of(fragment))
        return std::nullopt;
    return fragment;
}

bool is_of_unknown_kind(BytesView block) {
    // The fragments of a log that is reused have its number behind their head.
    constexpr std::size_t log_number_bytes = 4;
    Decoder in(block);
    const std::uint64_t sum = in.fixed(4);
    const std::uint64_t length = in.fixed(2);
    const auto place = static_cast<Fragment::Place>(in.fixed(1));
    if (place >= Fragment::Place::whole && place <= Fragment::Place::last) return false;
    return sum == checksum_of({place, in.rest().substr(0, length)}) ||
           sum == checksum_of({place, in.rest().substr(0, length + log_number_bytes)});
}

}  // namespace

Records decode_records(BytesView file) {
    using enum Fragment::Place;
    Records records;
    Bytes record;
    bool has_begun = false;
    for (std::size_t at = 0; at < file.size();) {
        const std::size_t room = log_block_bytes - at % log_block_bytes;
        if (room < fragment_head_bytes) {
            at += room;
            continue;
        }
        const auto fragment = first_fragment(file.substr(at, room));
        if (!fragment && !records.has_damage && is_of_unknown_kind(file.substr(at, room))) {
            records.has_unknown_kind = true;
            return records;
        }
        if (!fragment) {
            // Its length may be what is wrong, so the next one may begin at any byte.
            records.has_damage = true;
            has_begun = false;
            ++at;
            continue;
        }
        at += fragment_head_bytes + fragment->bytes.size();
        const bool begins = fragment->place == whole || fragment->place == first;
        if (begins == has_begun) records.has_damage = true;
        if (!begins && !has_begun) continue;
        if (begins) record.clear();
        record += fragment->bytes;
        has_begun = fragment->place == first || fragment->place == middle;
        if (!has_begun) records.intact.push_back({record, begins && !records.has_damage});
    }
    if (has_begun) records.has_damage = true;
    return records;
}

void append_record(Bytes& file, BytesView record) {
    using enum Fragment::Place;
    for (bool begins = true; begins || !record.empty(); begins = false) {
        std::size_t room = log_block_bytes - file.size() % log_block_bytes;
        if (room < fragment_head_bytes) file.append(std::exchange(room, log_block_bytes), '\0');
        Fragment fragment{.bytes = record.substr(0, room - fragment_head_bytes)};
        record.remove_prefix(fragment.bytes.size());
        if (record.empty())
            fragment.place = begins ? whole : last;
        else
            fragment.place = begins ? first : middle;
        append_fixed(file, checksum_of(fragment), 4);
        append_fixed(file, fragment.bytes.size(), 2);
        file += std::to_underlying(fragment.place);
        file += fragment.bytes;
    }
}

std::uint64_t first_sequence(BytesView record) { return Decoder(record).fixed(8); }

std::optional<std::vector<Update>> decode_commit(BytesView record) {
    Decoder in(record);
    const std::uint64_t sequence = in.fixed(8);
    const std::uint64_t count = in.fixed(4);
    std::vector<Update> updates;
    if (count > record.size()) return updates;
    while (!in.is_at_end()) {
        Update update{.kind = static_cast<Update::Kind>(in.fixed(1)),
                      .sequence = sequence + updates.size(),
                      .key = Bytes(in.sized())};
        if (!update.has_known_kind()) return std::nullopt;
        if (update.kind != Update::Kind::erase) update.value = in.sized();
        updates.push_back(std::move(update));
    }
    if (in.has_failed() || updates.size() != count) updates.clear();
    return updates;
}

}  // namespace dynamo::rocks
