lib_trace = static_library('trace',
  files(
    'capture_fsm.c',
    'capture_socket.c',
    'captures.c',
    'grace_fsm.c',
    'hop_test.c',
    'path_excuse.c',
    'path_text.c',
    'path_verdict.c',
    'retest_fsm.c',
    'segment_wire.c',
    'trace_wire.c',
    'tracer.c',
  ),
  dependencies: [probe],
  include_directories: src_inc)
trace = declare_dependency(link_with: lib_trace, dependencies: [probe], include_directories: src_inc)
