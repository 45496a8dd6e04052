lib_config = static_library('config',
  files(
    'config.c',
    'config_adv.c',
    'config_check.c',
    'config_community.c',
    'config_gateway.c',
    'config_failover.c',
    'config_l2_gateway.c',
    'config_peer.c',
    'config_per_node.c',
    'config_pool.c',
    'config_print.c',
    'config_upgrade.c',
    'config_usable.c',
  ),
  dependencies: [model],
  include_directories: src_inc)
config = declare_dependency(link_with: lib_config, dependencies: [model], include_directories: src_inc)
