// Changes a closed store with RocksDB itself, in ways that the engine would not choose.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/file_checksum.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/table.h>

#include "tests/daemon/storage/rocks/fixture.h"

namespace dynamo {

class RocksByLibrary : public Rocks {
  protected:
    /// By default it is the variant that the engine writes.
    struct Variant {
        Variant() {
            tables.format_version = 5;
            tables.checksum = rocksdb::kXXH3;
            tables.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
            tables.partition_filters = true;
            tables.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
            store.compression = rocksdb::kLZ4Compression;
            store.file_checksum_gen_factory = rocksdb::GetFileChecksumGenCrc32cFactory();
            store.disable_auto_compactions = true;
        }
        rocksdb::Options store;
        rocksdb::BlockBasedTableOptions tables;
    };

    /// The library has no merge operator here, so the engine must not have committed anything.
    std::unique_ptr<rocksdb::DB> open_library(Variant variant = {}) {
        storage_.reset();
        variant.store.table_factory.reset(rocksdb::NewBlockBasedTableFactory(variant.tables));
        rocksdb::DB* opened = nullptr;
        const rocksdb::Status status =
            rocksdb::DB::Open(variant.store, options_.directory, &opened);
        DYN_CHECK(status.ok());
        return std::unique_ptr<rocksdb::DB>(opened);
    }
    /// Returns the library's key for a row of `table`.
    static Bytes library_key(BytesView key) { return Bytes("\0\0\1", 3).append(key); }
    static Bytes numbered_key(int number) { return std::to_string(10'000 + number); }
    void put_rows(rocksdb::DB& library, int first, int end, Rows& rows) {
        for (int number = first; number < end; ++number) {
            const Bytes key = numbered_key(number);
            rows[key] = noise(random_, 200) + Bytes(100, 'x');
            EXPECT_TRUE(library.Put({}, library_key(key), rows[key]).ok());
        }
    }
};

}  // namespace dynamo
