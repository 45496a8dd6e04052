lib_l2 = static_library('l2',
  files(
    'arp.c',
    'arp_wire.c',
    'l2_burst.c',
    'l2.c',
    'l2_interfaces.c',
    'ndp_groups.c',
    'ndp.c',
    'ndp_wire.c',
    'l2_rule.c',
    'l2_guard.c',
    'owner_fsm.c',
    'owner_socket.c',
    'owner_wire.c',
  ),
  dependencies: [net],
  include_directories: src_inc)
l2 = declare_dependency(link_with: lib_l2, dependencies: [net], include_directories: src_inc)
