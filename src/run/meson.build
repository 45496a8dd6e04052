lib_run = static_library('run',
  files(
    'folder_reader.c',
    'pin.c',
    'respawn.c',
    'run.c',
    'run_connections.c',
    'run_credentials.c',
    'run_endpoints.c',
    'run_feed.c',
    'run_host.c',
    'run_options.c',
    'run_report.c',
    'run_servers.c',
  ),
  dependencies: [plan, manifest, status, http],
  include_directories: src_inc)
run = declare_dependency(link_with: lib_run, dependencies: [plan, manifest, status, http], include_directories: src_inc)
