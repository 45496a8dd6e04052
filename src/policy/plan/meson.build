lib_plan = static_library('plan',
  files(
    'assume.c',
    'plan_diff.c',
    'holdings_wire.c',
    'plan.c',
    'plan_edits.c',
    'plan_nodes.c',
    'plan_reports.c',
    'plan_external.c',
    'plan_frr.c',
    'plan_place.c',
    'plan_setup.c',
    'plan_unrendered.c',
    'plan_view.c',
  ),
  dependencies: [config, ipam, decide],
  include_directories: src_inc)
plan = declare_dependency(link_with: lib_plan, dependencies: [config, ipam, decide], include_directories: src_inc)
