# The documents need only files, so WebAssembly has them, too.
web_documents = declare_dependency(dependencies: cli_files,
  link_with: static_library('web_documents',
    files(
      'web_events.c',
      'web_files.c',
      'web_overview.c',
      'web_path.c',
      'web_peers.c',
      'web_pools.c',
      'web_service.c',
      'web_source.c',
      'web_timeline.c',
      'web_what_if.c',
      'web_wire.c',
    ),
    dependencies: cli_files))
if not has_sockets
  subdir_done()
endif

web_page = custom_target('web_page', output: 'web_page.c', depfile: 'web_page.c.d',
  command: [find_program('../../../tools/embed-files'), '@OUTPUT@', meson.current_source_dir() / 'page'])
web_needs = [web_documents, is_whole ? cli : cli_cluster]
web = declare_dependency(dependencies: web_needs,
  link_with: static_library('web', files('web.c', 'web_browser.c', 'web_cluster.c', 'web_history.c', 'web_run.c', 'web_server.c',
    'web_stream.c'), web_page,
    dependencies: web_needs))
