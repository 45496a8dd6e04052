# SPDX-License-Identifier: Apache-2.0
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: bfdprofiles.metallb.io
spec:
  group: metallb.io
  scope: Namespaced
  names:
    kind: BFDProfile
    listKind: BFDProfileList
    plural: bfdprofiles
    singular: bfdprofile
  versions:
  - name: v1beta1
    served: true
    storage: true
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: Passive Mode
      type: boolean
      jsonPath: .spec.passiveMode
    - name: Transmit Interval
      type: integer
      jsonPath: .spec.transmitInterval
    - name: Receive Interval
      type: integer
      jsonPath: .spec.receiveInterval
    - name: Multiplier
      type: integer
      jsonPath: .spec.detectMultiplier
    schema:
      openAPIV3Schema:
        description: BFD settings, for detecting a failed BGP peer within a fraction of a second.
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
            description: The settings.
            type: object
            properties:
              receiveInterval:
                description: Minimum interval between BFD packets that this side can receive, in ms. The default is 300.
                type: integer
                format: int32
                minimum: 10
                maximum: 60000
              transmitInterval:
                description: Minimum interval between BFD packets that this side sends, in ms. The default is 300.
                type: integer
                format: int32
                minimum: 10
                maximum: 60000
              detectMultiplier:
                description: Number of consecutive missing packets after which the peer counts as failed.
                type: integer
                format: int32
                minimum: 2
                maximum: 255
              echoInterval:
                description: Minimum interval between echo packets, in ms. The default is 50.
                type: integer
                format: int32
                minimum: 10
                maximum: 60000
              echoMode:
                description: >-
                  If true, this side also sends echo packets, which the peer's data plane returns. Not supported with
                  IPv6.
                type: boolean
              passiveMode:
                description: If true, this side sends no packets until it has received one from the peer.
                type: boolean
              minimumTtl:
                description: Minimum TTL of received packets in multihop sessions. The default is 254.
                type: integer
                format: int32
                minimum: 1
                maximum: 254
          status:
            description: Not used.
            type: object
