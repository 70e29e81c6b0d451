find_package(fmt REQUIRED)
# libzmq encrypts with it, so it is there already.
pkg_check_modules(SODIUM REQUIRED IMPORTED_TARGET libsodium)

# The process around the node core. Only the files named transport* see ZeroMQ.
dynamo_layer(dynamo_shell
    auth/access.cc process/control_group.cc data_dir/data_directory.cc auth/key_limit.cc auth/keyed_tags.cc process/log.cc process/long_step.cc
    loop.cc process/memory.cc packing.cc process/process.cc data_dir/shard_directories.cc
    data_dir/mirrored_file.cc shard_loop.cc stats.cc process/watchdog.cc
    transport/transport.cc transport/calls.cc transport/gate.cc transport/inbox.cc transport/link.cc transport/listener.cc
    transport/listener_guard.cc transport/resolver.cc transport/senders.cc transport/socket.cc
    LINKS dynamo_node dynamo_storage dynamo_keys PkgConfig::SODIUM PkgConfig::ZMQ fmt::fmt)
