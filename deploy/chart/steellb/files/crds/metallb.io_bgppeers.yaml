# SPDX-License-Identifier: Apache-2.0
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: bgppeers.metallb.io
spec:
  group: metallb.io
  scope: Namespaced
  names:
    kind: BGPPeer
    listKind: BGPPeerList
    plural: bgppeers
    singular: bgppeer
  # Both versions name their common fields alike, so the API server converts alone, as it does when nothing is said, and
  # no webhook has to run. `strategy: None` is left out since it is often refused over a definition of MetalLB, into which
  # its controller has put the certificate of a webhook. What v1beta1 lacks is lost when an object is written in it.
  versions:
  - name: v1beta1
    served: true
    storage: false
    deprecated: true
    deprecationWarning: v1beta1 is deprecated, please use v1beta2
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: Address
      type: string
      jsonPath: .spec.peerAddress
    - name: ASN
      type: string
      jsonPath: .spec.peerASN
    - name: BFD Profile
      type: string
      jsonPath: .spec.bfdProfile
    - name: Multi Hops
      type: string
      jsonPath: .spec.ebgpMultiHop
    schema:
      openAPIV3Schema:
        description: A BGP peer, in the old version of this kind. Use v1beta2.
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
            description: Settings of the session.
            type: object
            required:
            - myASN
            - peerASN
            - peerAddress
            properties:
              myASN:
                description: Local AS number.
                type: integer
                format: int64
                minimum: 0
                maximum: 4294967295
              peerASN:
                description: AS number of the peer.
                type: integer
                format: int64
                minimum: 0
                maximum: 4294967295
              peerAddress:
                description: Address of the peer.
                type: string
              sourceAddress:
                description: Local address of the session. By default, it is chosen by the routing table.
                type: string
              peerPort:
                description: TCP port of the peer. The default is 179.
                type: integer
                minimum: 0
                maximum: 16384
              # The defaults of the two timers do what MetalLB's conversion does: a peer that was written in v1beta1
              # without timers is stored with timers of 0s.
              holdTime:
                description: 'Hold time, such as 90s. In this version, the default is 0s: the session never times out.'
                type: string
                default: 0s
              keepaliveTime:
                description: Interval between keepalives, such as 30s. In this version, the default is 0s.
                type: string
                default: 0s
              routerID:
                description: >-
                  Local BGP identifier, in the form of an IPv4 address. The default is an address of the node.
                type: string
              nodeSelectors:
                description: >-
                  Label selectors for the nodes that open the session. One of them must match. Without selectors, all
                  nodes do.
                type: array
                items:
                  description: A label selector. All of its conditions must match. Without conditions, it selects all nodes.
                  type: object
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
                        - values
                        properties:
                          key:
                            description: Name of the label.
                            type: string
                          operator:
                            description: In or NotIn. Other operators have no values, but this version requires one.
                            type: string
                          values:
                            description: Values, at least one.
                            type: array
                            items:
                              type: string
                            minItems: 1
              password:
                description: Password for TCP MD5 signatures (RFC 2385).
                type: string
              bfdProfile:
                description: Name of the BFDProfile for this peer. Without it, BFD is not used.
                type: string
              ebgpMultiHop:
                description: If true, an eBGP peer may be more than one hop away.
                type: boolean
          status:
            description: Not used.
            type: object
  - name: v1beta2
    served: true
    storage: true
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: Address
      type: string
      jsonPath: .spec.peerAddress
    - name: ASN
      type: string
      jsonPath: .spec.peerASN
    - name: BFD Profile
      type: string
      jsonPath: .spec.bfdProfile
    - name: Multi Hops
      type: string
      jsonPath: .spec.ebgpMultiHop
    schema:
      openAPIV3Schema:
        description: 'A BGP peer: a router to which Service addresses are announced.'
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
            description: Settings of the session.
            type: object
            required:
            - myASN
            properties:
              myASN:
                description: Local AS number.
                type: integer
                format: int64
                minimum: 0
                maximum: 4294967295
              peerASN:
                description: AS number of the peer. Set either this or dynamicASN.
                type: integer
                format: int64
                minimum: 0
                maximum: 4294967295
              localASN:
                description: Local AS number towards this peer, in place of myASN.
                type: integer
                format: int64
                minimum: 1
                maximum: 4294967295
              dynamicASN:
                description: >-
                  Accepts the AS number that the peer sends: internal requires the local AS, external any other.
                type: string
                enum:
                - internal
                - external
              peerAddress:
                description: Address of the peer. Set this, interface, or the annotation steellb.io/peer-from.
                type: string
              interface:
                description: >-
                  Network interface to the peer, for an unnumbered session. The peer must be the only router on the
                  link; it is found by its router advertisements, and the session uses link-local addresses.
                type: string
              sourceAddress:
                description: Local address of the session. By default, it is chosen by the routing table.
                type: string
              peerPort:
                description: TCP port of the peer.
                type: integer
                default: 179
                minimum: 1
                maximum: 16384
              holdTime:
                description: >-
                  Proposed hold time. It must be 0s or at least 3s. The default is 90s, or three times keepaliveTime
                  if only that is set. An FRR router with default timers gets 11s, unless the peer has BFD, graceful
                  restart, MED failover or ebgpMultiHop.
                type: string
              keepaliveTime:
                description: >-
                  Interval between keepalives, such as 30s. If only holdTime is set, the default is a third of that
                  value.
                type: string
              connectTime:
                description: Interval between connection attempts, such as 10s.
                type: string
                x-kubernetes-validations:
                - rule: duration(self) >= duration('1s') && duration(self) <= duration('65535s')
                  message: connect time should be between 1 seconds to 65535
                - rule: timestamp(0) + duration(self) == timestamp(duration(self).getSeconds())
                  message: connect time should contain a whole number of seconds
              routerID:
                description: >-
                  Local BGP identifier, in the form of an IPv4 address. The default is an address of the node.
                type: string
              nodeSelectors:
                description: >-
                  Label selectors for the nodes that open the session. One of them must match. Without selectors, all
                  nodes do.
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
              password:
                description: >-
                  Password for TCP MD5 signatures (RFC 2385). Every user who may read this object can see it, so
                  passwordSecret is recommended. Setting both is an error. A password has at most 80 bytes, and a
                  trailing newline is removed with a warning.
                type: string
              passwordSecret:
                description: >-
                  Secret of type kubernetes.io/basic-auth with the password in the key password. Set either this or
                  password.
                type: object
                x-kubernetes-map-type: atomic
                properties:
                  name:
                    description: Name of the Secret.
                    type: string
                  namespace:
                    description: Not used. The Secret must be in MetalLB's namespace.
                    type: string
              bfdProfile:
                description: Name of the BFDProfile for this peer. Without it, BFD is not used.
                type: string
              enableGracefulRestart:
                description: >-
                  Requests the peer to keep the routes for some time when the session ends, for example during a restart
                  of the speaker. To change the value, remove the field first.
                type: boolean
                x-kubernetes-validations:
                - rule: self == oldSelf
                  message: EnableGracefulRestart cannot be changed after creation
              ebgpMultiHop:
                description: If true, an eBGP peer may be more than one hop away.
                type: boolean
              ttlSecurityHops:
                description: >-
                  Maximum number of hops to the peer, 1 for a direct neighbour. Packets from farther away are dropped
                  (RFC 5082), and the peer must send packets with a TTL of 255. Cannot be combined with ebgpMultiHop.
                type: integer
                format: int32
                minimum: 1
                maximum: 254
              vrf:
                description: VRF of the node in which the session runs. The default is the default VRF.
                type: string
              disableMP:
                description: Deprecated, has no effect.
                type: boolean
                default: false
              dualStackAddressFamily:
                description: >-
                  If true, the session carries IPv4 and IPv6 routes, regardless of the address family of the connection.
                type: boolean
                default: false
          status:
            description: Not used.
            type: object
