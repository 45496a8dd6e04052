lib_probe = static_library('probe',
  files(
    'diagnosis.c',
    'endpoint_probe.c',
    'host_check.c',
    'mac_vendor.c',
    'own_station.c',
    'probe.c',
    'probe_fsm.c',
    'probe_path.c',
    'probe_socket.c',
    'probe_wire.c',
    'schedule.c',
  ),
  dependencies: [l2, rules, libevent_extra, libevent_openssl, libssl, libcrypto],
  include_directories: src_inc)
probe = declare_dependency(link_with: lib_probe, dependencies: [l2, rules, libevent_extra, libevent_openssl, libssl, libcrypto], include_directories: src_inc)
