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
# Fuzz builds are for the fuzz targets alone.
if not fuzzing
  subdir('unit')
  subdir('net')
  subdir('gossip')
  subdir('cluster')
  subdir('sim')
endif
subdir('fuzz')
