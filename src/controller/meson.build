lib_controller = static_library('controller',
  files(
    'allocator.c',
    'controller.c',
    'homes.c',
    'kept_addresses.c',
    'kept_bytes.c',
    'memberlist_secret.c',
    'node_lists.c',
    'pool_status.c',
    'prefixes.c',
    'reconciler.c',
    'service_rivals.c',
    'service_writer.c',
    'vacating.c',
  ),
  dependencies: [ipam, decide, webhook],
  include_directories: src_inc)
controller = declare_dependency(link_with: lib_controller, dependencies: [ipam, webhook], include_directories: src_inc)
