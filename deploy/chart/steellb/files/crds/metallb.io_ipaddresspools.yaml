# SPDX-License-Identifier: Apache-2.0
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: ipaddresspools.metallb.io
spec:
  group: metallb.io
  scope: Namespaced
  names:
    kind: IPAddressPool
    listKind: IPAddressPoolList
    plural: ipaddresspools
    singular: ipaddresspool
  versions:
  - name: v1beta1
    served: true
    storage: true
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: Auto Assign
      type: boolean
      jsonPath: .spec.autoAssign
    - name: Avoid Buggy IPs
      type: boolean
      jsonPath: .spec.avoidBuggyIPs
    - name: Addresses
      type: string
      jsonPath: .spec.addresses
    schema:
      openAPIV3Schema:
        description: A pool of addresses for Services of type LoadBalancer.
        type: object
        required:
        - spec
        properties:
          apiVersion:
            description: API version of this object.
            type: string
          kind:
            description: Kind of this object.
            type: string
          metadata:
            type: object
          spec:
            description: Addresses of the pool, and the Services that may use them.
            type: object
            required:
            - addresses
            properties:
              addresses:
                description: >-
                  IPv4 and IPv6 addresses. Each entry is a prefix (192.0.2.0/24) or a range (192.0.2.10-192.0.2.20).
                  Entries must not overlap with each other or with other pools.
                type: array
                items:
                  type: string
              autoAssign:
                description: >-
                  If false, only Services that request this pool or one of its addresses get an address from it.
                type: boolean
                default: true
              avoidBuggyIPs:
                description: >-
                  If true, IPv4 addresses that end in .0 or .255 are not assigned, because some old equipment drops
                  their packets.
                type: boolean
                default: false
              serviceAllocation:
                description: >-
                  Restricts the pool to certain Services. If namespaces are named or selected, the Service must be in
                  one of them; if there are Service selectors, one of them must match.
                type: object
                properties:
                  priority:
                    description: >-
                      Order in which the matching pools are tried, lowest number first. Pools with 0 or without a
                      priority are tried last.
                    type: integer
                  namespaces:
                    description: Names of namespaces whose Services may use the pool.
                    type: array
                    items:
                      type: string
                  namespaceSelectors:
                    description: Label selectors for namespaces whose Services may use the pool.
                    type: array
                    items:
                      description: >-
                        A label selector. All of its conditions must match. An empty selector matches everything.
                      type: object
                      x-kubernetes-map-type: atomic
                      properties:
                        matchLabels:
                          description: Labels that must exist with exactly these values.
                          type: object
                          additionalProperties:
                            type: string
                        matchExpressions:
                          description: Additional conditions, which must all match.
                          type: array
                          items:
                            description: A condition on one label.
                            type: object
                            required:
                            - key
                            - operator
                            properties:
                              key:
                                description: Name of the label.
                                type: string
                              operator:
                                description: >-
                                  One of In, NotIn, Exists and DoesNotExist. NotIn also matches if the label is missing.
                                type: string
                              values:
                                description: Values for In and NotIn, at least one. None with Exists and
                                  DoesNotExist.
                                type: array
                                items:
                                  type: string
                                x-kubernetes-list-type: atomic
                          x-kubernetes-list-type: atomic
                  serviceSelectors:
                    description: Label selectors for Services that may use the pool.
                    type: array
                    items:
                      description: >-
                        A label selector. All of its conditions must match. An empty selector matches everything.
                      type: object
                      x-kubernetes-map-type: atomic
                      properties:
                        matchLabels:
                          description: Labels that must exist with exactly these values.
                          type: object
                          additionalProperties:
                            type: string
                        matchExpressions:
                          description: Additional conditions, which must all match.
                          type: array
                          items:
                            description: A condition on one label.
                            type: object
                            required:
                            - key
                            - operator
                            properties:
                              key:
                                description: Name of the label.
                                type: string
                              operator:
                                description: >-
                                  One of In, NotIn, Exists and DoesNotExist. NotIn also matches if the label is missing.
                                type: string
                              values:
                                description: Values for In and NotIn, at least one. None with Exists and
                                  DoesNotExist.
                                type: array
                                items:
                                  type: string
                                x-kubernetes-list-type: atomic
                          x-kubernetes-list-type: atomic
          status:
            description: Usage of the pool, written by the controller.
            type: object
            required:
            - assignedIPv4
            - assignedIPv6
            - availableIPv4
            - availableIPv6
            properties:
              assignedIPv4:
                description: How many IPv4 addresses of the pool Services have.
                type: integer
                format: int64
              assignedIPv6:
                description: How many IPv6 addresses of the pool Services have.
                type: integer
                format: int64
              availableIPv4:
                description: Number of free IPv4 addresses.
                type: integer
                format: int64
              availableIPv6:
                description: Number of free IPv6 addresses, or 2^63-1 if there are more.
                type: integer
                format: int64
