lib_conntrack = static_library('conntrack',
  files(
    'challenge.c',
    'conntrack.c',
    'flow_groups.c',
    'give_back.c',
    'handoff_kernel.c',
    'held_sweep.c',
    'shadow_kernel.c',
    'tcp_entry.c',
  ),
  dependencies: [returns],
  include_directories: src_inc)
conntrack = declare_dependency(link_with: lib_conntrack, dependencies: [returns], include_directories: src_inc)
