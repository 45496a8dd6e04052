lib_health = static_library('health',
  files('health_fsm.c'),
  dependencies: [base],
  include_directories: src_inc)
health = declare_dependency(link_with: lib_health, dependencies: [base], include_directories: src_inc)
