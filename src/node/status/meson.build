lib_status = static_library('status',
  files(
    'announce_metrics.c',
    'announce_status.c',
    'control.c',
    'history_reply.c',
    'path_reply.c',
    'relay_status.c',
    'survival_report.c',
  ),
  dependencies: [announce],
  include_directories: src_inc)
status = declare_dependency(link_with: lib_status, dependencies: [announce], include_directories: src_inc)
