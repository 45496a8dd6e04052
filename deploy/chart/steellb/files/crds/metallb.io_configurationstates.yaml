# SPDX-License-Identifier: Apache-2.0
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: configurationstates.metallb.io
spec:
  group: metallb.io
  scope: Namespaced
  names:
    kind: ConfigurationState
    listKind: ConfigurationStateList
    plural: configurationstates
    singular: configurationstate
  versions:
  - name: v1beta1
    served: true
    storage: true
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: Result
      type: string
      jsonPath: .status.result
    - name: ErrorSummary
      type: string
      jsonPath: .status.errorSummary
    - name: Age
      type: date
      jsonPath: .metadata.creationTimestamp
    schema:
      openAPIV3Schema:
        description: >-
          Reports whether the configuration is valid. The controller and each speaker write an object of their own.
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
          status:
            description: The result.
            type: object
            properties:
              result:
                description: The result in one word.
                type: string
                enum:
                - Valid
                - Invalid
                - Unknown
              errorSummary:
                description: The errors, each in one or more lines. Empty if there are none.
                type: string
              conditions:
                description: The result of each part of the process.
                type: array
                items:
                  description: One result.
                  type: object
                  required:
                  - type
                  - status
                  - reason
                  - message
                  - lastTransitionTime
                  properties:
                    type:
                      description: Name of the part.
                      type: string
                      maxLength: 316
                      pattern: '^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$'
                    status:
                      description: True if there are no errors.
                      type: string
                      enum:
                      - 'True'
                      - 'False'
                      - Unknown
                    reason:
                      description: Reason in one word.
                      type: string
                      minLength: 1
                      maxLength: 1024
                      pattern: '^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$'
                    message:
                      description: Reason as text. May be empty.
                      type: string
                      maxLength: 32768
                    lastTransitionTime:
                      description: Time of the last change.
                      type: string
                      format: date-time
                    observedGeneration:
                      description: Generation of the object to which this result applies.
                      type: integer
                      format: int64
                      minimum: 0
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys:
                - type
