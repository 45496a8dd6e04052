image:
  repository: registry.example/steellb
  pullPolicy: IfNotPresent
controller:
  replicas: 2
speaker:
  fastDetect: 50msx3
  bgpListenPort: 179
  returnPath: true
  netAdmin: true
  forwardConnections: false
  avoidDeadNodes: false
  masqueradeBit: 13
  drainDelay: 1m
  waitForProxy: 5s
  sharePathMTU: true
prometheus:
  dashboard:
    enabled: true
