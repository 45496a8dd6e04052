# Programs that the tests of the client drive, on a real control plane.
probes = []
foreach name, deps : {
  'feed_probe': [kube],
  'kube_probe': [kube],
  'write_probe': [kube, net],
}
  probes += executable(name, name + '.c', dependencies: deps)
endforeach
