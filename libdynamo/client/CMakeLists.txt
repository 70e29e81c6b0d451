dynamo_layer(dynamo_client ../admin/admin.cc channel/channel.cc channel/context.cc channel/dealer.cc client.cc ../admin/diff.cc
             ../archive/dump.cc session/endpoints.cc ../archive/frames.cc ../admin/jobs.cc ../admin/key_count.cc listing.cc channel/lookup.cc channel/mechanism.cc parts.cc
             ../admin/ring_view.cc session/router.cc ../admin/rules.cc ../archive/saved_tree.cc session/session.cc staging.cc
             state.cc ../admin/tree_reader.cc
             types.cc ../admin/upkeep.cc watch.cc
             LINKS dynamo_watch dynamo_keys PkgConfig::ZMQ)
