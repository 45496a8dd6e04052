lib_http = static_library('http',
  files(
    'health.c',
    'http_server.c',
    'metrics_server.c',
    'tls_identity.c',
    'token_gate.c',
  ),
  dependencies: [net, kube],
  include_directories: src_inc)
http = declare_dependency(link_with: lib_http, dependencies: [net, kube], include_directories: src_inc)
