# Three libraries, by what they need: files, a cluster, or a node with Linux.
cli_files = declare_dependency(dependencies: [diagnose, repository],
  link_with: static_library('cli_files',
    files(
      'check.c',
      'cli.c',
      'explain.c',
      'explain_print.c',
      'input.c',
      'input_edit.c',
      'input_edit_objects.c',
      'plan.c',
      'plan_change.c',
      'plan_diff.c',
      'plan_print.c',
      'print.c',
      'question.c',
      'status_nodes.c',
      'version.c',
    ),
    dependencies: [diagnose, repository]))
if not has_sockets
  subdir_done()
endif

lib_cli_cluster = static_library('cli_cluster',
  files(
    'complete.c',
    'drain.c',
    'drain_count.c',
    'explain_ask.c',
    'explain_exec.c',
    'explain_hops.c',
    'own_connection.c',
    'input_cluster.c',
    'input_workloads.c',
    'input_live.c',
    'libraries.c',
    'patience.c',
    'pod_exec.c',
    'rebalance.c',
    'reserve.c',
    'status.c',
    'status_causes.c',
    'status_bgp.c',
    'status_history.c',
    'status_speaker.c',
    'sync_api.c',
    'tcp_connect.c',
  ),
  dependencies: [cli_files, kube])
cli_cluster = declare_dependency(link_with: lib_cli_cluster, dependencies: [cli_files, kube])
if not is_whole
  subdir_done()
endif

lib_cli = static_library('cli', files('edition.c', 'pin.c', 'probe.c', 'probe_modes.c', 'speaker_socket.c'),
  dependencies: [cli_cluster, status, probe, run])
cli = declare_dependency(link_with: lib_cli, dependencies: [cli_cluster, status, probe, run])
