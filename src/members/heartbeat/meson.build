lib_heartbeat = static_library('heartbeat',
  files(
    'detector.c',
    'fast_detect.c',
    'heartbeat.c',
    'heartbeat_contact.c',
    'heartbeat_fsm.c',
    'heartbeat_pace.c',
    'heartbeat_patience.c',
    'heartbeat_socket.c',
    'heartbeat_wire.c',
    'news_filter.c',
    'question_wire.c',
    'ring_fsm.c',
    'ring_wire.c',
  ),
  dependencies: [health, net, libcrypto, libm],
  include_directories: src_inc)
heartbeat = declare_dependency(link_with: lib_heartbeat, dependencies: [health, net, libcrypto, libm], include_directories: src_inc)
