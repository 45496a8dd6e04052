# Three libraries, by what they need: files, a cluster, or a node with Linux.
cli_files = declare_dependency(dependencies: [plan, manifest],
  link_with: static_library('cli_files',
    files(
      'cli.c',
      'cluster_access.c',
      'explain.c',
      'explain_print.c',
      'input.c',
      'plan_change.c',
      'plan_print.c',
      'print.c',
      'question.c',
      'version.c',
    ),
    dependencies: [plan, manifest]))
if not has_sockets
  subdir_done()
endif

# Resource definitions and roles that `steellb adopt` creates if the installed MetalLB lacks them.
adopt_objects = custom_target('adopt_objects',
  input: ['../../deploy/crds/metallb.io_configurationstates.yaml',
    '../../deploy/crds/metallb.io_servicebgpstatuses.yaml',
    '../../deploy/crds/metallb.io_servicel2statuses.yaml',
    '../../deploy/rbac/controller.yaml', '../../deploy/rbac/shared.yaml', '../../deploy/rbac/speaker.yaml'],
  output: 'adopt_objects.c',
  command: [find_program('../../tools/embed'), 'adopt_objects', '@OUTPUT@', '@INPUT@'])

lib_cli_cluster = static_library('cli_cluster',
  adopt_objects,
  files(
    'adopt.c',
    'adopt_change.c',
    'adopt_claims.c',
    'adopt_from.c',
    'adopt_from_cilium.c',
    'adopt_from_cilium_bgp.c',
    'adopt_from_cilium_select.c',
    'adopt_from_external.c',
    'adopt_from_kube_vip.c',
    'adopt_from_kube_vip_settings.c',
    'adopt_from_move.c',
    'adopt_from_nodes.c',
    'adopt_from_pools.c',
    'adopt_from_services.c',
    'adopt_from_steps.c',
    'adopt_from_verify.c',
    'adopt_frr_k8s.c',
    'adopt_plan.c',
    'adopt_prepare.c',
    'adopt_sessions.c',
    'adopt_settings.c',
    'adopt_undo.c',
    'adopt_workload.c',
    'complete.c',
    'configmaptocrs.c',
    'configmaptocrs_read.c',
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
    'drain.c',
    'explain_ask.c',
    'input_cluster.c',
    'kube_vip_wire.c',
    'libraries.c',
    'pod_exec.c',
    'rebalance.c',
    'reserve.c',
    'status.c',
    'status_history.c',
    'status_speaker.c',
    'sync_api.c',
  ),
  dependencies: [cli_files, kube])
cli_cluster = declare_dependency(link_with: lib_cli_cluster, dependencies: [cli_files, kube])
if not is_whole
  subdir_done()
endif

lib_cli = static_library('cli', files('control_plane_check.c', 'edition.c', 'probe.c', 'speaker_socket.c'),
  dependencies: [cli_cluster, status, probe])
cli = declare_dependency(link_with: lib_cli, dependencies: [cli_cluster, status, probe])
