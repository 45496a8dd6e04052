lib_bfd = static_library('bfd',
  files(
    'bfd.c',
    'bfd_echo.c',
    'bfd_fsm.c',
    'bfd_socket.c',
    'bfd_wire.c',
  ),
  dependencies: [net],
  include_directories: src_inc)
bfd = declare_dependency(link_with: lib_bfd, dependencies: [net], include_directories: src_inc)
