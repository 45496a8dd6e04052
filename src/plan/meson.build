lib_plan = static_library('plan',
  files(
    'assume.c',
    'plan_diff.c',
    'holdings_wire.c',
    'plan.c',
    'plan_cluster.c',
    'plan_edits.c',
    'plan_explain.c',
    'plan_external.c',
    'plan_place.c',
    'plan_unrendered.c',
    'releases.c',
  ),
  dependencies: [config, ipam, decide],
  include_directories: src_inc)
plan = declare_dependency(link_with: lib_plan, dependencies: [config, ipam, decide], include_directories: src_inc)
