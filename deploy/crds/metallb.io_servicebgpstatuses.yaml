# SPDX-License-Identifier: Apache-2.0
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: servicebgpstatuses.metallb.io
spec:
  group: metallb.io
  scope: Namespaced
  names:
    kind: ServiceBGPStatus
    listKind: ServiceBGPStatusList
    plural: servicebgpstatuses
    singular: servicebgpstatus
  versions:
  - name: v1beta1
    served: true
    storage: true
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: Node
      type: string
      jsonPath: .status.node
    - name: Service Name
      type: string
      jsonPath: .status.serviceName
    - name: Service Namespace
      type: string
      jsonPath: .status.serviceNamespace
    schema:
      openAPIV3Schema:
        description: >-
          Reports the BGP peers to which a node announces the addresses of a Service. Written by the speaker of that
          node.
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
            description: Not used.
            type: object
          status:
            description: Service, node and BGP peers.
            type: object
            properties:
              node:
                description: The node.
                type: string
                x-kubernetes-validations:
                - rule: self == oldSelf
                  message: Value is immutable
              serviceName:
                description: Name of the Service.
                type: string
                x-kubernetes-validations:
                - rule: self == oldSelf
                  message: Value is immutable
              serviceNamespace:
                description: Namespace of the Service.
                type: string
                x-kubernetes-validations:
                - rule: self == oldSelf
                  message: Value is immutable
              peers:
                description: >-
                  Names of the BGPPeer objects, sorted. They are listed regardless of the state of the sessions.
                type: array
                items:
                  type: string
