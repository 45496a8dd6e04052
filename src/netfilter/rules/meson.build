lib_rules = static_library('rules',
  files(
    'address_rules.c',
    'closed_flows.c',
    'connection_count.c',
    'dnat_rules.c',
    'node_proxy.c',
    'return_path.c',
    'return_places.c',
    'rules_channel.c',
    'rules_process.c',
    'stale_flows.c',
  ),
  dependencies: [rules_server],
  include_directories: src_inc)
rules = declare_dependency(link_with: lib_rules, dependencies: [rules_server], include_directories: src_inc)
