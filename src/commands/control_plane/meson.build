lib_control_plane = static_library('control_plane',
  files(
    'control_plane.c',
    'control_plane_change.c',
    'control_plane_change_notes.c',
    'control_plane_change_steps.c',
    'control_plane_credentials.c',
    'control_plane_files.c',
    'control_plane_keepalived.c',
    'control_plane_keepalived_file.c',
    'control_plane_kube_vip.c',
    'control_plane_kube_vip_bgp.c',
    'control_plane_kube_vip_manifest.c',
    'control_plane_kube_vip_settings.c',
    'control_plane_objects.c',
    'control_plane_values.c',
  ),
  dependencies: [migrate],
  include_directories: src_inc)
control_plane_files = declare_dependency(link_with: lib_control_plane, dependencies: [migrate], include_directories: src_inc)
if is_whole
  control_plane = declare_dependency(dependencies: [control_plane_files, cli],
    link_with: static_library('control_plane_check', 'control_plane_check.c', dependencies: [control_plane_files, cli]))
endif
