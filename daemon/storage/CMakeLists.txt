# These know no outside library, so the simulator links them alone.
dynamo_layer(dynamo_storage_memory storage.cc memory.cc LINKS dynamo_base)
dynamo_layer(dynamo_storage_buffer buffer/buffer.cc buffer/rows.cc LINKS dynamo_storage_memory)

find_path(DB_CXX_INCLUDE_DIR db_cxx.h REQUIRED)
find_library(DB_CXX_LIBRARY NAMES db_cxx db_cxx-5.3 REQUIRED)
# Reads the library's files without the library, so that dyn-repair can use it too.
dynamo_layer(dynamo_storage_salvage format/checksum.cc format/format.cc ../fs/descriptors.cc ../fs/durable.cc ../fs/files.cc format/high_water.cc
             format/table_files.cc format/checkpoint_note.cc salvage/correction.cc salvage/log_reader.cc salvage/log_rows.cc
             salvage/page.cc salvage/page_versions.cc salvage/survey.cc salvage/table_reader.cc salvage/table_salvage.cc
             LINKS dynamo_storage_memory Threads::Threads)
target_include_directories(dynamo_storage_salvage SYSTEM PRIVATE ${DB_CXX_INCLUDE_DIR})
dynamo_layer(dynamo_storage_bdb ../fs/ballast.cc bdb/bdb.cc bdb/damage.cc bdb/environment.cc bdb/error.cc bdb/helper.cc
             bdb/inspection.cc bdb/journal.cc bdb/log_syncer.cc bdb/hooks/memory.cc bdb/notes.cc bdb/hooks/page_guard.cc
             bdb/hooks/process.cc bdb/read_ahead.cc bdb/rebuild.cc bdb/repack.cc bdb/repair.cc bdb/scrub.cc bdb/hooks/system.cc
             bdb/tables.cc
             LINKS dynamo_storage_salvage ${DB_CXX_LIBRARY})
# No object refers to this function: the library calls it (format/checksum.h).
target_link_options(dynamo_storage_bdb INTERFACE LINKER:--undefined=__ham_func4)
target_include_directories(dynamo_storage_bdb SYSTEM PRIVATE ${DB_CXX_INCLUDE_DIR})

dynamo_layer(dynamo_storage open.cc LINKS dynamo_storage_memory dynamo_storage_buffer dynamo_storage_bdb)
