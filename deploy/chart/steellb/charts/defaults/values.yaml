# SPDX-License-Identifier: Apache-2.0
# Made from the values.yaml of the chart steellb by tools/check-chart --update.
exports:
  values:
    image:
      tag: null # Defaults to the packaged chart's image tag, or to appVersion in a clone.
      pullPolicy: null
    config:
      ipAddressPools: {}
      l2Advertisements: {}
      bgpAdvertisements: {}
      bgpPeers: {}
      bfdProfiles: {}
      communities: {}
    deferConfig: false
    imagePullSecrets: []
    nameOverride: ""
    fullnameOverride: ""
    loadBalancerClass: ""
    rbac:
      create: true
    labelNamespace: null
    openshift: null
    seccomp: null
    tls:
      cipherSuites: ""
      curvePreferences: ""
      minVersion: ""
      controllerMetricsTLSSecret: ""
      speakerMetricsTLSSecret: ""
    prometheus:
      scrapeAnnotations: false
      metricsPort: 9120 # Port 0 turns the metrics server off.
      rbacPrometheus: true
      serviceAccount: ""
      namespace: ""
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
        bfdSessionDown:
          enabled: true
          labels:
            severity: warning
        addressSilent:
          enabled: true
          labels:
            severity: critical
        addressConflict:
          enabled: true
          labels:
            severity: critical
        serviceDegraded:
          enabled: true
          labels:
            severity: warning
        serviceNotAnnounced:
          enabled: true
          labels:
            severity: critical
        speakerLost:
          enabled: true
          labels:
            severity: warning
        runbookURL: docs/alerts.md
        extraAlerts: []
      dashboard:
        enabled: false
        labels:
          grafana_dashboard: "1"
        annotations: {}
    controller:
      enabled: true
      replicas: 1 # [steellb] One replica assigns IPs, and the others are standbys.
      logLevel: info # The log level is debug, info, warn or error. You can also log all or none.
      webhookMode: enabled # enabled, disabled or onlywebhook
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
      securityContext: # Applies to the whole Pod.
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
        port: 17472 # The readiness probe uses this port too.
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
      tolerateMaster: true # also run on control plane nodes
      fastDetect: auto
      fastDetectMinTimeout: ""
      realtime: false
      bgpListenPort: 0
      returnPath: false
      answerPing: null
      netAdmin: null
      forwardConnections: true
      forwardUDP: false
      protectConnections: true
      avoidDeadNodes: true
      masqueradeBit: 14
      drainDelay: ""
      drainOnCordon: false
      probeInterval: ""
      waitForProxy: ""
      sharePathMTU: false
      memberlist:
        enabled: true # Gossip detects dead nodes. Without it, every node counts as alive, even one without a speaker.
        mlBindPort: 7946
        mlBindAddrOverride: ""
        mlSecretKeyPath: /etc/ml_secret_key
      excludeInterfaces:
        enabled: true # Do not announce on container bridges and Pod interfaces.
      ignoreExcludeLB: false # If true, nodes labeled node.kubernetes.io/exclude-from-external-load-balancers still announce.
      gratuitousARPInterval: null # Repeat gratuitous ARP at this interval, in seconds. By default, it is sent only after changes.
      gratuitousARPRate: null # [steellb] Maximum frames per second on each interface, for Dynamic ARP Inspection. Unlimited by default.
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
      securityContext: # Applies to the whole Pod.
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
      frr:
        enabled: false
    crds:
      enabled: true
      validationFailurePolicy: Ignore
      conversionWebhook: false
    frrk8s:
      enabled: true
      external: false
      namespace: ""
      secretPassthrough: false
    networkpolicies:
      enabled: false
      defaultDeny: false
      apiPort: 6443
