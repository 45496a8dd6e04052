{{- include "steellb.restoreSections" . }}
{{- if .Values.controller.enabled }}
{{- $own := .Values.controller }}
{{- $role := list . "controller" }}
{{- $metricsSecret := .Values.tls.controllerMetricsTLSSecret }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "steellb.fullname" . }}-controller
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "steellb.labels" . | nindent 4 }}
    app.kubernetes.io/component: controller
    {{- with $own.labels }}
    {{- include "steellb.strings" . | nindent 4 }}
    {{- end }}
spec:
  replicas: {{ $own.replicas }}
  revisionHistoryLimit: {{ $own.revisionHistoryLimit }}
  {{- with $own.strategy }}
  strategy:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  selector:
    matchLabels:
      {{- include "steellb.selector" . | nindent 6 }}
      app.kubernetes.io/component: controller
  template:
    metadata:
      {{- include "steellb.podMetadata" $role | nindent 6 }}
    spec:
      {{- include "steellb.podSpec" $role | nindent 6 }}
      # Time to finish pending writes and to release the Lease. The token of the Pod is valid that long.
      terminationGracePeriodSeconds: 5
      {{- with $own.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: controller
          {{- include "steellb.image" $role | nindent 10 }}
          terminationMessagePolicy: FallbackToLogsOnError
          command: [{{ $own.command | default "/controller" | quote }}]
          args:
            {{- include "steellb.flags" $role | nindent 12 }}
            {{- with $own.webhookMode }}
            - --webhook-mode={{ . }}
            {{- end }}
          env:
            - name: METALLB_POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            {{- if include "steellb.hasMembership" . }}
            - name: METALLB_ML_SECRET_NAME
              value: {{ include "steellb.memberlistSecret" . }}
            - name: METALLB_DEPLOYMENT
              value: {{ include "steellb.fullname" . }}-controller
            {{- end }}
            - name: METALLB_BGP_TYPE
              value: {{ include "steellb.bgpType" . }}
            {{- if include "steellb.labelsNamespace" . }}
            - name: STEELLB_LABEL_NAMESPACE
              value: "true"
            {{- end }}
          ports:
            {{- with int .Values.prometheus.metricsPort }}
            - name: metricshttps
              containerPort: {{ . }}
            {{- end }}
            {{- if not (has $own.webhookMode (list "" nil "disabled")) }}
            - name: webhook-server
              containerPort: 9443
            {{- end }}
          {{- include "steellb.probes" (list $own "") | trim | nindent 10 }}
          {{- with $own.resources }}
          resources:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
          {{- if $metricsSecret }}
          volumeMounts:
            - name: metrics-certs
              mountPath: /etc/metrics
              readOnly: true
          {{- end }}
        {{- with $own.extraContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with $metricsSecret }}
      volumes:
        - name: metrics-certs
          secret:
            secretName: {{ . }}
            defaultMode: 420
      {{- end }}
{{- end }}
