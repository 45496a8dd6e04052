lib_monitor = static_library('monitor',
  files(
    'monitor.c',
    'monitor_hops.c',
    'monitor_results.c',
    'monitor_shares.c',
    'conflict_probes.c',
    'link_hosts.c',
    'mac_owners.c',
    'reachability.c',
    'reachability_fsm.c',
    'reachability_wire.c',
    'reminders.c',
    'service_sample.c',
    'witness.c',
  ),
  dependencies: [trace, membership],
  include_directories: src_inc)
monitor = declare_dependency(link_with: lib_monitor, dependencies: [trace, membership], include_directories: src_inc)
