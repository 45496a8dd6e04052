# SPDX-License-Identifier: Apache-2.0
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: communities.metallb.io
spec:
  group: metallb.io
  scope: Namespaced
  names:
    kind: Community
    listKind: CommunityList
    plural: communities
    singular: community
  versions:
  - name: v1beta1
    served: true
    storage: true
    subresources:
      status: {}
    schema:
      openAPIV3Schema:
        description: Names for BGP communities, for use in BGPAdvertisements.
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
            description: The names.
            type: object
            properties:
              communities:
                description: One entry per name.
                type: array
                items:
                  description: A name and its community.
                  type: object
                  properties:
                    name:
                      description: The name. It must be unique among all Community objects.
                      type: string
                    value:
                      description: 'The community: 64512:100, large:64512:1:2, rt:64512:1, soo:192.0.2.1:1, or ext:0x0002fc0000000001.'
                      type: string
          status:
            description: Not used.
            type: object
