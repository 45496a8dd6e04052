# SPDX-License-Identifier: Apache-2.0
# Controller and speakers. The only capability of the speakers is NET_RAW.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - namespace.yaml
  - ../crds
  - ../rbac
  - controller.yaml
  - speaker.yaml
  - excluded-interfaces.yaml
images:
  - name: steellb
    newTag: 0.2.0
