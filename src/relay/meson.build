lib_relay = static_library('relay',
  files(
    'relay.c',
    'relay_fsm.c',
    'relay_link.c',
    'relay_socket.c',
    'relay_table.c',
    'relay_wire.c',
  ),
  dependencies: [net, membership],
  include_directories: src_inc)
relay = declare_dependency(link_with: lib_relay, dependencies: [net, membership], include_directories: src_inc)
