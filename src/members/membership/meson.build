lib_membership = static_library('membership',
  files(
    'kernel_probes.c',
    'member_features.c',
    'member_wire.c',
    'membership.c',
    'membership_options.c',
    'membership_queries.c',
    'peer_states.c',
    'roster.c',
  ),
  dependencies: [gossip, heartbeat, model],
  include_directories: src_inc)
membership = declare_dependency(link_with: lib_membership, dependencies: [gossip, heartbeat, model], include_directories: src_inc)
