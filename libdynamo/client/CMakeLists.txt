dynamo_layer(dynamo_client admin.cc channel.cc channel_context.cc channel_dealer.cc client.cc diff.cc
             dump.cc endpoints.cc frames.cc jobs.cc key_count.cc listing.cc lookup.cc mechanism.cc parts.cc
             ring_view.cc router.cc rules.cc saved_tree.cc session.cc session_connect.cc session_own.cc staging.cc
             state.cc tree_reader.cc
             types.cc upkeep.cc watch.cc
             LINKS dynamo_watch dynamo_keys PkgConfig::ZMQ)
