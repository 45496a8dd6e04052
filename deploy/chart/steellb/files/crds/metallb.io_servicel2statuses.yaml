# SPDX-License-Identifier: Apache-2.0
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: servicel2statuses.metallb.io
spec:
  group: metallb.io
  scope: Namespaced
  names:
    kind: ServiceL2Status
    listKind: ServiceL2StatusList
    plural: servicel2statuses
    singular: servicel2status
  versions:
  - name: v1beta1
    served: true
    storage: true
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: Allocated Node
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
          Reports the node that announces the addresses of a Service on the local network. Written by the speaker of
          that node.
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
            description: Service, node and interfaces.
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
              interfaces:
                description: 'Network interfaces on which the addresses are announced. Empty: all interfaces.'
                type: array
                items:
                  description: One interface.
                  type: object
                  properties:
                    name:
                      description: Name of the interface.
                      type: string
