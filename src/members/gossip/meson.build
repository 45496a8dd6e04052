lib_gossip = static_library('gossip',
  files(
    'gossip.c',
    'gossip_exchange.c',
    'gossip_fsm.c',
    'gossip_index.c',
    'gossip_lzw.c',
    'gossip_members.c',
    'gossip_msgpack.c',
    'gossip_packet.c',
    'gossip_profile.c',
    'gossip_send.c',
    'gossip_state.c',
    'gossip_wire.c',
  ),
  dependencies: [net, libcrypto, libm, zlib],
  include_directories: src_inc)
gossip = declare_dependency(link_with: lib_gossip, dependencies: [net, libcrypto, libm, zlib], include_directories: src_inc)
