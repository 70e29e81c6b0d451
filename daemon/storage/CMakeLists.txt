# These know no outside library, so the simulator links them alone.
dynamo_layer(dynamo_storage_memory storage.cc memory.cc LINKS dynamo_base)
dynamo_layer(dynamo_storage_buffer FOLDERS buffer LINKS dynamo_storage_memory)

find_path(DB_CXX_INCLUDE_DIR db_cxx.h REQUIRED)
find_library(DB_CXX_LIBRARY NAMES db_cxx db_cxx-5.3 REQUIRED)
# Reads the library's files without the library, so that dyn-repair can use it too.
dynamo_layer(dynamo_storage_salvage FOLDERS ../fs format salvage
             LINKS dynamo_storage_memory Threads::Threads ${CMAKE_DL_LIBS})
target_include_directories(dynamo_storage_salvage SYSTEM PRIVATE ${DB_CXX_INCLUDE_DIR})
dynamo_layer(dynamo_storage_bdb FOLDERS bdb bdb/hooks LINKS dynamo_storage_salvage ${DB_CXX_LIBRARY})
# No object refers to this function: the library calls it (format/checksum.h).
target_link_options(dynamo_storage_bdb INTERFACE LINKER:--undefined=__ham_func4)
target_include_directories(dynamo_storage_bdb SYSTEM PRIVATE ${DB_CXX_INCLUDE_DIR})

# The engine on RocksDB is a module, built where that library is found (salvage/rocks_module.h).
set(rocks_name rocksdb-${PROJECT_VERSION})
target_compile_definitions(dynamo_storage_salvage PRIVATE DYNAMO_ROCKS_MODULE="lib/dynamo/${rocks_name}.so")
set_target_properties(dynamo_storage_memory dynamo_storage_salvage PROPERTIES POSITION_INDEPENDENT_CODE ON)
find_path(ROCKSDB_INCLUDE_DIR rocksdb/db.h)
find_library(ROCKSDB_LIBRARY rocksdb)
if(ROCKSDB_INCLUDE_DIR AND ROCKSDB_LIBRARY)
    find_library(LZ4_LIBRARY lz4 REQUIRED)
    file(GLOB_RECURSE rocks_sources CONFIGURE_DEPENDS rocks/*.cc)
    add_library(dynamo_rocks MODULE ${rocks_sources})
    target_include_directories(dynamo_rocks SYSTEM PRIVATE ${ROCKSDB_INCLUDE_DIR})
    target_link_libraries(dynamo_rocks PRIVATE dynamo_storage_salvage ${ROCKSDB_LIBRARY} ${LZ4_LIBRARY})
    target_link_options(dynamo_rocks PRIVATE LINKER:--exclude-libs,ALL)
    dynamo_link_runtime(dynamo_rocks)
    set_target_properties(dynamo_rocks PROPERTIES PREFIX "" OUTPUT_NAME ${rocks_name} UNITY_BUILD_BATCH_SIZE 0
                          CXX_VISIBILITY_PRESET hidden
                          LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib/dynamo)
    install(TARGETS dynamo_rocks LIBRARY DESTINATION lib/dynamo COMPONENT daemon)
endif()

dynamo_layer(dynamo_storage open.cc LINKS dynamo_storage_memory dynamo_storage_buffer dynamo_storage_bdb)
