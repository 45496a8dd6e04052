# Helpers of the bench scripts; built with the rest so that they keep compiling.
foreach name : ['arp_load', 'arp_unfiltered']
  executable(name, name + '.c', dependencies: base)
endforeach
executable('bgp_rib', 'bgp_rib.c', dependencies: [bgp, rib_message])
executable('detector_cluster', 'detector_cluster.c', dependencies: detector_crowd)
executable('detector_day', 'detector_day.c', dependencies: [sim_net, membership])
executable('gossip_cluster', 'gossip_cluster.c', dependencies: gossip_crowd)
executable('gossip_node', 'gossip_node.c', dependencies: membership)
executable('prepared_api', 'prepared_api.c',
  dependencies: [base, libevent, libevent_extra, libevent_openssl, libssl, libcrypto, libnghttp2])
foreach name : ['bgp_ideal', 'bgp_sink']
  executable(name, name + '.c', 'bgp_bytes.c', dependencies: base)
endforeach
