// The only symbol of the module (daemon/storage/salvage/rocks_module.h).
#include "daemon/storage/rocks/salvage/rebuild.h"
#include "daemon/storage/rocks/storage.h"

extern "C" [[gnu::visibility("default")]] const dynamo::RocksModule dynamo_rocks_module{
    &dynamo::rocks::RocksStorage::open, &dynamo::rocks::rebuild, &dynamo::rocks::remains_of};
