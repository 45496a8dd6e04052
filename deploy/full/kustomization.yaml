# SPDX-License-Identifier: Apache-2.0
# The base layer2, with webhooks that validate new objects, and a real-time priority for the speakers, which short BFD intervals need.
# It also enables connection forwarding and dead-node avoidance.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../layer2
components:
  - ../webhooks
patches:
  - path: controller.yaml
    target:
      kind: Deployment
      name: controller
  - path: speaker.yaml
    target:
      kind: DaemonSet
      name: speaker
  - path: validation.yaml
    target:
      kind: ValidatingWebhookConfiguration
