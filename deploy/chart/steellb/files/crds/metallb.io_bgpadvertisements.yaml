# SPDX-License-Identifier: Apache-2.0
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: bgpadvertisements.metallb.io
spec:
  group: metallb.io
  scope: Namespaced
  names:
    kind: BGPAdvertisement
    listKind: BGPAdvertisementList
    plural: bgpadvertisements
    singular: bgpadvertisement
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
    - name: Peers
      type: string
      jsonPath: .spec.peers
    - name: Node Selectors
      type: string
      jsonPath: .spec.nodeSelectors
      priority: 10
    schema:
      openAPIV3Schema:
        description: Announces addresses from pools to BGP peers.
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
            description: What is announced, to whom and how.
            type: object
            x-kubernetes-validations:
            - rule: >-
                !has(self.serviceSelectors) || size(self.serviceSelectors) == 0 ||
                ((!has(self.aggregationLength) || self.aggregationLength == 32) &&
                (!has(self.aggregationLengthV6) || self.aggregationLengthV6 == 128))
              message: >-
                serviceSelectors and aggregationLength are mutually exclusive, can only be used together
                with default aggregationLength (32) and aggregationLengthV6 (128)
            properties:
              aggregationLength:
                description: Prefix length of the announced IPv4 routes. Below 32, neighbouring addresses share a route.
                type: integer
                format: int32
                default: 32
                minimum: 1
              aggregationLengthV6:
                description: Prefix length of the announced IPv6 routes.
                type: integer
                format: int32
                default: 128
              localPref:
                description: LOCAL_PREF of the routes. It is sent to iBGP peers only.
                type: integer
                format: int32
              med:
                description: >-
                  MULTI_EXIT_DISC of the routes. The default is 0. Of several paths to the same neighbouring AS, routers
                  prefer the one with the lowest value.
                type: integer
                format: int64
                minimum: 0
                maximum: 4294967295
              asPathPrepend:
                description: >-
                  Number of additional copies of the local AS at the start of the AS path, which makes routers prefer
                  other paths. They are sent to eBGP peers only.
                type: integer
                minimum: 1
                maximum: 10
              communities:
                description: >-
                  Communities of the routes: 64512:100, large:64512:1:2, the extended communities rt:64512:1,
                  soo:192.0.2.1:1 and ext:0x0002fc0000000001, or a name defined in a Community object.
                type: array
                items:
                  type: string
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
                  Label selectors for the nodes that announce. One of them must match. Without selectors, all nodes
                  announce.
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
              peers:
                description: >-
                  Names of the BGPPeer objects to which the routes are announced. Without names, they are announced to
                  all.
                type: array
                items:
                  type: string
              serviceSelectors:
                description: >-
                  Label selectors for the Services whose addresses are announced. One of them must match. Without
                  selectors, all Services are announced. Can only be used with the default aggregation lengths.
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
          status:
            description: Not used.
            type: object
