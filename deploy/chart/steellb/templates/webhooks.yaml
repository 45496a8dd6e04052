{{- include "steellb.restoreSections" . }}
{{- if and .Values.controller.enabled (ne (include "steellb.webhookMode" .) "disabled") }}
# The controller puts its certificate here.
apiVersion: v1
kind: Secret
metadata:
  name: metallb-webhook-cert
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "steellb.labels" . | nindent 4 }}
---
apiVersion: v1
kind: Service
metadata:
  name: metallb-webhook-service
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "steellb.labels" . | nindent 4 }}
spec:
  selector:
    {{- include "steellb.selector" . | nindent 4 }}
    app.kubernetes.io/component: controller
  ports:
    - port: 443
      targetPort: 9443
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: metallb-webhook-configuration
  labels:
    {{- include "steellb.labels" . | nindent 4 }}
webhooks:
  {{- range (.Files.Get "files/webhooks/validation.yaml" | fromYaml).webhooks }}
  {{- $_ := set . "failurePolicy" $.Values.crds.validationFailurePolicy }}
  {{- $_ := set .clientConfig.service "namespace" $.Release.Namespace }}
  - {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
