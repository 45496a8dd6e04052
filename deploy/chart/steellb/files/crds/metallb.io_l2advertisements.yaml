# SPDX-License-Identifier: Apache-2.0
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: l2advertisements.metallb.io
spec:
  group: metallb.io
  scope: Namespaced
  names:
    kind: L2Advertisement
    listKind: L2AdvertisementList
    plural: l2advertisements
    singular: l2advertisement
  versions:
  - name: v1beta1
    served: true
    storage: true
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: IPAddressPools
      type: string
      jsonPath: .spec.ipAddressPools
    - name: IPAddressPool Selectors
      type: string
      jsonPath: .spec.ipAddressPoolSelectors
    - name: Interfaces
      type: string
      jsonPath: .spec.interfaces
    - name: Node Selectors
      type: string
      jsonPath: .spec.nodeSelectors
      priority: 10
    schema:
      openAPIV3Schema:
        description: Announces addresses from pools on the local network, by ARP (IPv4) and NDP (IPv6).
        type: object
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
            description: What is announced, and from where.
            type: object
            properties:
              ipAddressPools:
                description: >-
                  Names of the pools whose addresses are announced. If there are neither names nor selectors, all pools
                  are.
                type: array
                items:
                  type: string
              ipAddressPoolSelectors:
                description: Label selectors for additional pools whose addresses are announced.
                type: array
                items:
                  description: A label selector. All of its conditions must match. An empty selector matches everything.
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
                            description: >-
                              Values for In and NotIn, at least one. Must be empty for Exists and DoesNotExist.
                            type: array
                            items:
                              type: string
                            x-kubernetes-list-type: atomic
                      x-kubernetes-list-type: atomic
              nodeSelectors:
                description: >-
                  Label selectors for the nodes that may announce. One of them must match. Without selectors, all nodes
                  may.
                type: array
                items:
                  description: A label selector. All of its conditions must match. An empty selector matches everything.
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
                            description: >-
                              Values for In and NotIn, at least one. Must be empty for Exists and DoesNotExist.
                            type: array
                            items:
                              type: string
                            x-kubernetes-list-type: atomic
                      x-kubernetes-list-type: atomic
              interfaces:
                description: >-
                  Network interfaces on which the addresses are announced. Without names, all interfaces are used.
                type: array
                items:
                  type: string
              serviceSelectors:
                description: >-
                  Label selectors for the Services whose addresses are announced. One of them must match. Without
                  selectors, all Services are announced.
                type: array
                items:
                  description: A label selector. All of its conditions must match. An empty selector matches everything.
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
                            description: >-
                              Values for In and NotIn, at least one. Must be empty for Exists and DoesNotExist.
                            type: array
                            items:
                              type: string
                            x-kubernetes-list-type: atomic
                      x-kubernetes-list-type: atomic
              preferredNodeSelectors:
                description: >-
                  Preferred nodes. The score of a node is the sum of the weights whose selectors match it, and the
                  available node with the highest score announces. Nodes with equal scores are elected as without
                  preferences.
                type: array
                items:
                  description: One preference.
                  type: object
                  required:
                  - weight
                  - preference
                  properties:
                    weight:
                      description: Weight that is added to the score of matching nodes.
                      type: integer
                      format: int32
                      minimum: 1
                      maximum: 100
                    preference:
                      description: Label selector for the nodes. Without conditions, it selects all nodes.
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
            description: Not used.
            type: object
