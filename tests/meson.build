# Decodes UPDATE messages as a peer would: for unit tests and fuzz targets.
rib_message = declare_dependency(include_directories: include_directories('unit/protocols/bgp'), dependencies: [bgp],
  link_with: static_library('rib_message', 'unit/protocols/bgp/rib_message.c', dependencies: [bgp]))
# State machines on a simulated network: for unit tests and benchmarks.
sim_net = declare_dependency(include_directories: include_directories('lab'), dependencies: [base],
  link_with: static_library('sim_net', 'lab/sim_net.c', dependencies: [base]))
detector_crowd = declare_dependency(dependencies: [sim_net, membership],
  link_with: static_library('detector_crowd', 'lab/detector_crowd.c', dependencies: [sim_net, membership]))
gossip_crowd = declare_dependency(dependencies: [sim_net, membership],
  link_with: static_library('gossip_crowd', 'lab/gossip_crowd.c', dependencies: [sim_net, membership]))
quick_programs = []
# By default, UBSan only prints its finding. tests/lab/sanitizers.py has the same options for pytest.
sanitizer_env = {'ASAN_OPTIONS': 'exitcode=99:detect_stack_use_after_return=1',
  'UBSAN_OPTIONS': 'exitcode=99:halt_on_error=1:print_stacktrace=1'}
add_test_setup('default', env: sanitizer_env, is_default: true)
# Fuzz builds are for the fuzz targets alone.
if not fuzzing
  subdir('unit')
  subdir('net')
  subdir('gossip')
  subdir('cluster')
  subdir('sim')
endif
subdir('fuzz')
if not fuzzing
  alias_target('quick-programs', quick_programs)
  alias_target('pytest-programs', steellb, announce_tool, bfd_tool, links_tool, ra_tool, gossip_tool, probes)
endif
