# The node core: free of I/O. It links nothing but our own layers and the storage contract.
dynamo_layer(dynamo_node FOLDERS . admission answers anti_entropy backlog comparison coordination
                                 downgrade expiry gc hints index intent local membership moves
                                 recovery registers runs runtime services shards watches
             LINKS dynamo_loss dynamo_wire dynamo_storage_memory)
# Every file of the node includes the runtime, which takes a compiler longer than all that is left.
target_precompile_headers(dynamo_node PRIVATE <daemon/node/runtime/runtime.h>)
