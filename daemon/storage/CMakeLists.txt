# These know no outside library, so the simulator links them alone.
dynamo_layer(dynamo_storage_memory storage.cc memory.cc LINKS dynamo_base)
dynamo_layer(dynamo_storage_buffer FOLDERS buffer LINKS dynamo_storage_memory)

find_path(DB_CXX_INCLUDE_DIR db_cxx.h REQUIRED)
find_library(DB_CXX_LIBRARY NAMES db_cxx db_cxx-5.3 REQUIRED)
# Reads the library's files without the library, so that dyn-repair can use it too.
dynamo_layer(dynamo_storage_salvage FOLDERS ../fs format salvage LINKS dynamo_storage_memory Threads::Threads)
target_include_directories(dynamo_storage_salvage SYSTEM PRIVATE ${DB_CXX_INCLUDE_DIR})
dynamo_layer(dynamo_storage_bdb FOLDERS bdb bdb/hooks LINKS dynamo_storage_salvage ${DB_CXX_LIBRARY})
# No object refers to this function: the library calls it (format/checksum.h).
target_link_options(dynamo_storage_bdb INTERFACE LINKER:--undefined=__ham_func4)
target_include_directories(dynamo_storage_bdb SYSTEM PRIVATE ${DB_CXX_INCLUDE_DIR})

dynamo_layer(dynamo_storage open.cc LINKS dynamo_storage_memory dynamo_storage_buffer dynamo_storage_bdb)
