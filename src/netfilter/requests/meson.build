lib_requests = static_library('requests',
  files(
    'address_sets.c',
    'conntrack_wire.c',
    'handoff_wire.c',
    'held_path.c',
    'relay_table_wire.c',
    'return_wish.c',
    'rules_wire.c',
    'tcp_entry_wire.c',
  ),
  dependencies: [net],
  include_directories: src_inc)
requests = declare_dependency(link_with: lib_requests, dependencies: [net], include_directories: src_inc)
