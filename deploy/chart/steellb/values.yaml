# SPDX-License-Identifier: Apache-2.0
# Names and defaults are those of MetalLB's chart, so its values files also work here. Values that only this chart has are marked
# with [steellb].

# [steellb] The container image. Build it with `make image`, and push it to a registry that the nodes can reach.
image:
  repository: steellb
  tag: null # null: that of the packaged chart; in a checkout, the appVersion
  pullPolicy: null

imagePullSecrets: []
nameOverride: ""
fullnameOverride: ""

# Handle only Services with this spec.loadBalancerClass; empty: only Services without one.
loadBalancerClass: ""

rbac:
  create: true

# [steellb] The speakers need the Pod Security level `privileged`. Let the controller add those labels to the namespace, unless that has a
# label pod-security.kubernetes.io/enforce. They apply to all Pods in it, and stay after an uninstall. You need the permission to update
# the namespace, to grant it to the controller. null: if rbac.create is set, and the name of the namespace contains metallb or steellb.
labelNamespace: null

# [steellb] Untested. On OpenShift, the controller does not ask for the user and group 65534, since the project assigns them, and with
# rbac.create the speakers may use the SecurityContextConstraints `privileged`. null: if the cluster has security.openshift.io/v1.
openshift: null

# TLS settings of the metrics servers and the webhooks. Versions are VersionTLS12 and VersionTLS13, curves are given by number; separate
# the elements of lists by commas.
tls:
  cipherSuites: ""
  curvePreferences: ""
  minVersion: ""
  # Secrets of type kubernetes.io/tls. Without them the certificate is self-signed.
  controllerMetricsTLSSecret: ""
  speakerMetricsTLSSecret: ""

prometheus:
  # Add the prometheus.io annotations to the Pods, for a Prometheus that selects its targets by them.
  scrapeAnnotations: false
  metricsPort: 9120 # 0: disable metrics
  # Grant access to the metrics to the service account of Prometheus. The account is required if a monitor is enabled.
  rbacPrometheus: true
  serviceAccount: ""
  namespace: ""

  # For the Prometheus operator: enable either podMonitor or serviceMonitor.
  podMonitor:
    enabled: false
    additionalLabels: {}
    annotations: {}
    jobLabel: app.kubernetes.io/name
    interval: null # seconds
    metricRelabelings: []
    relabelings: []
    tlsConfig:
      insecureSkipVerify: true
  serviceMonitor:
    enabled: false
    speaker:
      additionalLabels: {}
      annotations: {}
      tlsConfig:
        insecureSkipVerify: true
    controller:
      additionalLabels: {}
      annotations: {}
      tlsConfig:
        insecureSkipVerify: true
    jobLabel: app.kubernetes.io/name
    interval: null # seconds
    metricRelabelings: []
    relabelings: []

  prometheusRule:
    enabled: false
    additionalLabels: {}
    annotations: {}
    staleConfig:
      enabled: true
      labels:
        severity: warning
    configNotLoaded:
      enabled: true
      labels:
        severity: warning
    addressPoolExhausted:
      enabled: true
      labels:
        severity: critical
      excludePools: "" # a regular expression
    addressPoolUsage:
      enabled: true
      thresholds:
        - percent: 75
          labels:
            severity: warning
        - percent: 85
          labels:
            severity: warning
        - percent: 95
          labels:
            severity: critical
      excludePools: ""
    bgpSessionDown:
      enabled: true
      labels:
        severity: critical
    # [steellb] An address that a node announces does not answer other nodes.
    addressSilent:
      enabled: true
      labels:
        severity: critical
    # [steellb] Several hosts answer for an address.
    addressConflict:
      enabled: true
      labels:
        severity: critical
    extraAlerts: []

  # [steellb] Create a ConfigMap with a dashboard, for the sidecar of Grafana's chart.
  dashboard:
    enabled: false
    labels:
      grafana_dashboard: "1"
    annotations: {}

controller:
  enabled: true
  replicas: 1 # [steellb] one allocates addresses, the others are standbys
  logLevel: info # the least severe lines to log: debug, info, warn or error; or all, or none
  # command: /controller
  webhookMode: enabled # enabled, disabled or onlywebhook
  # Overrides the image above. MetalLB's images are ignored.
  image:
    repository: null
    tag: null
    pullPolicy: null
  revisionHistoryLimit: 10
  strategy:
    type: RollingUpdate
  serviceAccount:
    create: true
    name: ""
    annotations: {}
  securityContext: # of the Pod
    runAsNonRoot: true
    runAsUser: 65534
    fsGroup: 65534
    seccompProfile:
      type: RuntimeDefault
  resources: {}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""
  runtimeClassName: ""
  affinity: {}
  podAnnotations: {}
  labels: {}
  livenessProbe:
    enabled: true
    port: 17472 # of both probes
    failureThreshold: 3
    initialDelaySeconds: 10
    periodSeconds: 10
    successThreshold: 1
    timeoutSeconds: 1
  readinessProbe:
    enabled: true
    failureThreshold: 3
    initialDelaySeconds: 10
    periodSeconds: 10
    successThreshold: 1
    timeoutSeconds: 1
  extraContainers: []

speaker:
  enabled: true
  logLevel: info
  # command: /speaker
  tolerateMaster: true # also run on control plane nodes
  # [steellb] Fast failure detection by heartbeats, on the UDP port after memberlist.mlBindPort. auto: a node has failed after
  # fastDetectMinTimeout, or longer where heartbeats have been late. 50msx3: one is sent every 50 ms, and a node has failed after
  # 3 missed ones. off or empty: detection by gossip, which takes several seconds.
  fastDetect: auto
  # [steellb] How long a node may be silent with fastDetect: auto, from 350ms to 5s. If empty, it is 350ms while connection forwarding
  # is active, and 3s otherwise.
  fastDetectMinTimeout: ""
  # [steellb] Run with a real-time priority, for BFD intervals below 100 ms. An interval in fastDetect implies it.
  realtime: false
  # [steellb] Accept connections from BGP peers on this port, such as 179. 0: only the speakers open connections.
  bgpListenPort: 0
  # [steellb] Let replies leave the way their requests came, for BGPPeers with the annotation steellb.io/return. The speaker gets the
  # capability NET_ADMIN for that.
  returnPath: false
  # [steellb] Whether the speaker gets the NET_ADMIN capability.
  # null: yes, except on OpenShift. Open TCP connections survive a move to another node, and new connections avoid the Pods of a dead node.
  # true: yes. In addition, LoadBalancer IPs answer ping, and their unused ports are refused.
  # false: no, and all of these features are off.
  netAdmin: null
  # [steellb] Set it to false to turn off only connection forwarding.
  forwardConnections: true
  # [steellb] How long a drained node announces its routes as the least preferred before it withdraws them; empty: 30s.
  drainDelay: ""
  # [steellb] How often to ask whether addresses that other nodes announce answer; "0": never; empty: 30s.
  # An address leaves a node that cannot be reached only after such a probe.
  probeInterval: ""
  # [steellb] With externalTrafficPolicy Local, how long a node waits for the rules of its kube-proxy before it announces a Service that
  # no other node serves; "0": not at all; empty: 2s.
  waitForProxy: ""
  # [steellb] Pass on ICMP errors about packets that are too big to the other nodes that announce the address by BGP, for routers that
  # send them to another node than the packets of the connection.
  sharePathMTU: false
  memberlist:
    enabled: true # detects failed nodes; if false, every node with a speaker's Pod counts as alive
    mlBindPort: 7946
    mlBindAddrOverride: ""
    mlSecretKeyPath: /etc/ml_secret_key
  # wanConfig: true
  # secretName: metallb-memberlist
  excludeInterfaces:
    enabled: true # do not use bridges and interfaces of Pods
  ignoreExcludeLB: false
  gratuitousARPInterval: null # repeat gratuitous ARP after this many seconds; null: send it only on changes
  gratuitousARPRate: null # gratuitous ARP frames a second on each interface, for Dynamic ARP Inspection; null: no limit
  image:
    repository: null
    tag: null
    pullPolicy: null
  revisionHistoryLimit: 10
  updateStrategy:
    type: RollingUpdate
  serviceAccount:
    create: true
    name: ""
    annotations: {}
  securityContext: # of the Pod
    seccompProfile:
      type: RuntimeDefault
  # Unless you set a CPU request or limit here, the speaker requests 100m. Set requests.cpu to 0 to request nothing.
  resources: {}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""
  runtimeClassName: ""
  affinity: {}
  podAnnotations: {}
  labels: {}
  livenessProbe:
    enabled: true
    port: 17472
    failureThreshold: 3
    initialDelaySeconds: 10
    periodSeconds: 10
    successThreshold: 1
    timeoutSeconds: 1
  readinessProbe:
    enabled: true
    failureThreshold: 3
    initialDelaySeconds: 10
    periodSeconds: 10
    successThreshold: 1
    timeoutSeconds: 1
  extraContainers: []
  # Accepted without effect, because FRR is not used: frr (except as described at frrk8s), reloader, frrMetrics, initContainers,
  # startupProbe, bgpDebounceTimeout.
  frr:
    enabled: false

crds:
  enabled: true
  # What the API server does with changes to MetalLB objects while no controller answers: Ignore accepts them, Fail rejects them. It always
  # checks the rules in the custom resource definitions; only the controller can compare an object with the others.
  validationFailurePolicy: Ignore
  # Let the controller convert BGPPeer objects of version v1beta1, as in MetalLB. Set it to replace MetalLB with Argo CD and server-side
  # apply: the API server otherwise rejects the definition of BGPPeer.
  conversionWebhook: false

# FRR is not used; BGP is part of the speaker. These values only select the default hold time and TTL of a BGPPeer: 180 s and 1 with frrk8s
# or speaker.frr, otherwise 90 s and 64. An upgrade from MetalLB's chart looks for frr-k8s in `namespace`.
frrk8s:
  enabled: true
  external: false
  namespace: ""
  secretPassthrough: false

networkpolicies:
  enabled: false
  defaultDeny: false
  apiPort: 6443

# [steellb] Not a setting: the image that this chart was packaged with. By it, a later chart tells a default from your choice.
packaged:
  repository: steellb
  tag: ""
