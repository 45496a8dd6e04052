# Resource definitions and roles that `steellb adopt` creates if the installed MetalLB lacks them.
adopt_objects = custom_target('adopt_objects',
  input: ['../../../deploy/crds/metallb.io_configurationstates.yaml',
    '../../../deploy/crds/metallb.io_servicebgpstatuses.yaml',
    '../../../deploy/crds/metallb.io_servicel2statuses.yaml',
    '../../../deploy/rbac/controller.yaml', '../../../deploy/rbac/shared.yaml', '../../../deploy/rbac/speaker.yaml'],
  output: 'adopt_objects.c',
  command: [find_program('../../../tools/embed'), 'adopt_objects', '@OUTPUT@', '@INPUT@'])

lib_adopt = static_library('adopt',
  adopt_objects,
  files(
    'adopt.c',
    'adopt_change.c',
    'adopt_progress.c',
    'adopt_frr_k8s.c',
    'adopt_native.c',
    'adopt_plan.c',
    'adopt_prepare.c',
    'adopt_sessions.c',
    'adopt_settings.c',
    'adopt_undo.c',
    'adopt_workload.c',
    'configmaptocrs.c',
    'configmaptocrs_read.c',
  ),
  dependencies: [migrate],
  include_directories: src_inc)
adopt = declare_dependency(link_with: lib_adopt, dependencies: [migrate], include_directories: src_inc)
