lib_monitor = static_library('monitor',
  files(
    'monitor.c',
    'conflict_probes.c',
    'mac_owners.c',
  ),
  dependencies: [probe, membership],
  include_directories: src_inc)
monitor = declare_dependency(link_with: lib_monitor, dependencies: [probe, membership], include_directories: src_inc)
