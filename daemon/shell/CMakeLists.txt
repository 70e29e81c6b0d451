find_package(fmt REQUIRED)
# libzmq encrypts with it, so it is there already.
pkg_check_modules(SODIUM REQUIRED IMPORTED_TARGET libsodium)

# The process around the node core. Only the files named transport* see ZeroMQ.
dynamo_layer(dynamo_shell
    access.cc control_group.cc data_directory.cc key_limit.cc keyed_tags.cc log.cc long_step.cc
    loop.cc loop_shards.cc loop_upkeep.cc memory.cc packing.cc process.cc shard_directories.cc
    mirrored_file.cc shard_loop.cc stats.cc watchdog.cc
    transport.cc transport_calls.cc transport_gate.cc transport_inbox.cc transport_link.cc transport_listener.cc
    transport_listener_guard.cc transport_resolver.cc transport_senders.cc transport_socket.cc
    LINKS dynamo_node dynamo_storage dynamo_keys PkgConfig::SODIUM PkgConfig::ZMQ fmt::fmt)
