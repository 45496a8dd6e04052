# The command without the modules for Linux. Its own files come before the libraries, so they replace files of the same functions there.
stable_sort = files('stable_sort.c')
portable_sources = files('../../main.c', 'without_linux.c') + stable_sort
if has_sockets
  portable_sources += files('system_posix.c', 'without_host.c')
  # Of the modules for Linux, it calls only these pure files.
  portable_sources += files('../../members/heartbeat/fast_detect.c', '../../probing/probe/diagnosis.c', '../../probing/probe/probe_fsm.c')
else
  portable_sources += files('system_wasi.c', 'without_cluster.c', 'web_print.c')
endif
if host_machine.system() == 'darwin'
  portable_sources += files('system_darwin.c')
endif
portable = declare_dependency(sources: portable_sources, dependencies: has_sockets ? [adopt, control_plane_files, web] : web_documents)

# Beside the whole program it costs one more link, and shows that the command still needs nothing of Linux.
if is_whole and get_option('tests') and not fuzzing
  executable('steellb', this_build, dependencies: portable)
endif
