# These know no outside library, so the simulator links them alone.
dynamo_layer(dynamo_storage_memory storage.cc memory.cc LINKS dynamo_base)
dynamo_layer(dynamo_storage_buffer buffer.cc buffer_round.cc rows.cc LINKS dynamo_storage_memory)

find_path(DB_CXX_INCLUDE_DIR db_cxx.h REQUIRED)
find_library(DB_CXX_LIBRARY NAMES db_cxx db_cxx-5.3 REQUIRED)
# Reads the library's files without the library, so that dyn-repair can use it too.
dynamo_layer(dynamo_storage_salvage bdb_checksum.cc bdb_format.cc descriptors.cc durable.cc files.cc high_water.cc
             table_files.cc salvage/checkpoint_note.cc salvage/correction.cc salvage/log_reader.cc salvage/log_rows.cc
             salvage/page.cc salvage/page_versions.cc salvage/survey.cc salvage/table_reader.cc salvage/table_salvage.cc
             LINKS dynamo_storage_memory Threads::Threads)
target_include_directories(dynamo_storage_salvage SYSTEM PRIVATE ${DB_CXX_INCLUDE_DIR})
dynamo_layer(dynamo_storage_bdb ballast.cc bdb.cc bdb_damage.cc bdb_environment.cc bdb_error.cc bdb_helper.cc
             bdb_inspection.cc bdb_journal.cc bdb_log_syncer.cc bdb_memory.cc bdb_notes.cc bdb_page_guard.cc
             bdb_process.cc bdb_read_ahead.cc bdb_rebuild.cc bdb_repack.cc bdb_repair.cc bdb_scrub.cc bdb_system.cc
             bdb_tables.cc
             LINKS dynamo_storage_salvage ${DB_CXX_LIBRARY})
# No object refers to this function: the library calls it (bdb_checksum.h).
target_link_options(dynamo_storage_bdb INTERFACE LINKER:--undefined=__ham_func4)
target_include_directories(dynamo_storage_bdb SYSTEM PRIVATE ${DB_CXX_INCLUDE_DIR})

dynamo_layer(dynamo_storage open.cc LINKS dynamo_storage_memory dynamo_storage_buffer dynamo_storage_bdb)
