lib_decide = static_library('decide',
  files(
    'decide_advice.c',
    'decide_asker.c',
    'decide_bgp.c',
    'decide_endpoints.c',
    'decide_facts.c',
    'decide_l2.c',
    'decide_node.c',
    'decide_parts.c',
    'decide_rules.c',
    'decide_text.c',
    'decide_world.c',
    'placement.c',
    'ranking.c',
  ),
  dependencies: [model, libcrypto],
  include_directories: src_inc)
decide = declare_dependency(link_with: lib_decide, dependencies: [model, libcrypto], include_directories: src_inc)
