#include "daemon/storage/rocks/files/keys.h"

#include "libdynamo/base/numbers.h"

namespace dynamo::rocks {

Bytes key_of(Table table, BytesView key) {
    Bytes whole;
    whole.reserve(table_prefix_bytes + key.size());
    whole += static_cast<char>(table.kind);
    append_big_endian(whole, table.partition, sizeof table.partition);
    return whole.append(key);
}

Bytes end_of(Table table) {
    Bytes end;
    append_big_endian(end, big_endian(key_of(table)) + 1, table_prefix_bytes);
    return end;
}

std::optional<Table> table_of(BytesView key) {
    if (key.size() < table_prefix_bytes) return std::nullopt;
    return Table{static_cast<Table::Kind>(key[0]),
                 static_cast<std::uint16_t>(big_endian(key.substr(1, 2)))};
}

Bytes Commits::encode() const {
    Bytes value;
    append_number(value, count);
    append_number(value, last);
    return value;
}

Commits Commits::decode(BytesView value) {
    if (value.size() != sizeof(Commits)) return {.count = 1};
    return {number_at(value, 0), number_at(value, sizeof(std::uint64_t))};
}

}  // namespace dynamo::rocks
