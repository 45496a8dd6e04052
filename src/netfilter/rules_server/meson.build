lib_rules_server = static_library('rules_server',
  files(
    'rules_child.c',
    'rules_server.c',
  ),
  dependencies: [conntrack],
  include_directories: src_inc)
rules_server = declare_dependency(link_with: lib_rules_server, dependencies: [conntrack], include_directories: src_inc)
