lib_ipam = static_library('ipam',
  files(
    'ipam.c',
    'ipam_converge.c',
    'ipam_parts.c',
    'ipam_place.c',
    'ipam_prefix.c',
    'ipam_request.c',
    'ipam_reserve.c',
    'ipam_rules.c',
    'ipam_set.c',
    'ipam_settle.c',
    'ipam_spans.c',
    'ipam_text.c',
    'kept_wire.c',
  ),
  dependencies: [model],
  include_directories: src_inc)
ipam = declare_dependency(link_with: lib_ipam, dependencies: [model], include_directories: src_inc)
