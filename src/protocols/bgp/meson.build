lib_bgp = static_library('bgp',
  files(
    'bgp.c',
    'bgp_fsm.c',
    'bgp_fsm_error.c',
    'bgp_fsm_message.c',
    'bgp_next_hop.c',
    'bgp_offer_fsm.c',
    'bgp_open.c',
    'bgp_rib.c',
    'bgp_rib_table.c',
    'bgp_session.c',
    'bgp_conn.c',
    'bgp_update.c',
    'bgp_wire.c',
  ),
  dependencies: [net],
  include_directories: src_inc)
bgp = declare_dependency(link_with: lib_bgp, dependencies: [net], include_directories: src_inc)
