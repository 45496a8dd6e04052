lib_returns = static_library('returns',
  files(
    'return_copies.c',
    'return_link.c',
    'return_marks.c',
    'return_neighbor.c',
    'return_policy.c',
    'return_routes.c',
    'return_table.c',
  ),
  dependencies: [tables],
  include_directories: src_inc)
returns = declare_dependency(link_with: lib_returns, dependencies: [tables], include_directories: src_inc)
