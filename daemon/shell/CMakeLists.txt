find_package(fmt REQUIRED)
# libzmq encrypts with it, so it is there already.
pkg_check_modules(SODIUM REQUIRED IMPORTED_TARGET libsodium)

# The process around the node core. Only transport/ sees ZeroMQ.
dynamo_layer(dynamo_shell FOLDERS . auth data_dir process transport
             LINKS dynamo_node dynamo_storage dynamo_keys dynamo_os PkgConfig::SODIUM PkgConfig::ZMQ fmt::fmt)
dynamo_reuse_headers(dynamo_shell dynamo_node)
