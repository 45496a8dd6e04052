{{- /* Shared parts of the controller's and the speaker's Pods. Arguments are (list $ "controller"), or the values of that role. */}}

{{- /* Whether a value from an old values file is an image of MetalLB, which this chart ignores. */}}
{{- define "steellb.isMetallbRepository" -}}
{{- if regexMatch "metallb[/-](controller|speaker)$" (. | default "") }}true{{ end }}
{{- end }}

{{- define "steellb.isMetallbTag" -}}
{{- if regexMatch "^v0\\.(9|1[0-9])\\.[0-9]+" (. | default "" | toString) }}true{{ end }}
{{- end }}

{{- /* image.repository. With --reuse-values, its default is that of an earlier chart, and is replaced by that of a packaged one. */}}
{{- define "steellb.repository" -}}
{{- $own := (.Files.Get "files/values.yaml" | fromYaml).packaged }}
{{- $earlier := (.Values.packaged | default dict).repository | default "steellb" }}
{{- if eq (.Values.image.repository | default $earlier) $earlier }}
{{- $own.tag | empty | ternary $earlier $own.repository }}
{{- else }}
{{- .Values.image.repository }}
{{- end }}
{{- end }}

{{- /* The default of image.tag. The chart of a checkout must not replace a packaged image by one that nobody has pushed. */}}
{{- define "steellb.tag" -}}
{{- $own := (.Files.Get "files/values.yaml" | fromYaml).packaged }}
{{- if and (not $own.tag) (.Values.packaged | default dict).tag }}
{{- fail "image.tag: the release runs the image of a packaged chart, which the chart of a checkout does not know; upgrade with `make install` or with a packaged chart, or set image.tag" }}
{{- end }}
{{- $own.tag | default .Chart.AppVersion }}
{{- end }}

{{- define "steellb.image" -}}
{{- $root := index . 0 }}{{ $own := (index $root.Values (index . 1)).image | default dict }}
{{- $repository := $own.repository | default (include "steellb.repository" $root) }}
{{- $tag := $own.tag | default $root.Values.image.tag }}
{{- if include "steellb.isMetallbRepository" $own.repository }}
{{- $repository = include "steellb.repository" $root }}{{ $tag = $root.Values.image.tag }}
{{- else if and (not $own.repository) (include "steellb.isMetallbTag" $own.tag) }}
{{- $tag = $root.Values.image.tag }}
{{- end -}}
{{- if not $tag }}{{ $tag = include "steellb.tag" $root }}{{ end -}}
image: {{ printf "%s:%s" $repository (toString $tag) | quote }}
{{- with $own.pullPolicy | default $root.Values.image.pullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
{{- end }}

{{- define "steellb.podMetadata" -}}
{{- $root := index . 0 }}{{ $role := index . 1 }}{{ $own := index $root.Values $role -}}
labels:
  {{- include "steellb.selector" $root | nindent 2 }}
  app.kubernetes.io/component: {{ $role }}
  {{- with $own.labels }}
  {{- include "steellb.strings" . | nindent 2 }}
  {{- end }}
{{- $annotations := dict }}
{{- if $root.Values.prometheus.scrapeAnnotations }}
{{- $_ := set $annotations "prometheus.io/scrape" "true" }}
{{- $_ := set $annotations "prometheus.io/scheme" "https" }}
{{- $_ := set $annotations "prometheus.io/port" (toString $root.Values.prometheus.metricsPort) }}
{{- end }}
{{- with merge (deepCopy ($own.podAnnotations | default dict)) $annotations }}
annotations:
  {{- include "steellb.strings" . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "steellb.podSpec" -}}
{{- $root := index . 0 }}{{ $role := index . 1 }}{{ $own := index $root.Values $role -}}
serviceAccountName: {{ include "steellb.account" . }}
nodeSelector:
  {{- merge (dict "kubernetes.io/os" "linux") ($own.nodeSelector | default dict) | include "steellb.strings" | nindent 2 }}
{{- with $own.priorityClassName }}
priorityClassName: {{ . }}
{{- end }}
{{- with $own.runtimeClassName }}
runtimeClassName: {{ . }}
{{- end }}
{{- with $own.affinity }}
affinity:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- $context := $own.securityContext | default dict }}
{{- range $key := list "runAsUser" "fsGroup" }}
{{- if and (include "steellb.isOpenshift" $root) (eq (int (get $context $key)) 65534) }}{{ $context = omit $context $key }}{{ end }}
{{- end }}
{{- with $context }}
securityContext:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with $root.Values.imagePullSecrets }}
imagePullSecrets:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "steellb.flags" -}}
{{- $root := index . 0 }}{{ $own := index $root.Values (index . 1) }}{{ $tls := $root.Values.tls -}}
- --port={{ int $root.Values.prometheus.metricsPort }}
- --log-level={{ $own.logLevel }}
- --health-probe-port={{ int $own.livenessProbe.port }}
{{- with $root.Values.loadBalancerClass }}
- {{ printf "--lb-class=%s" . | quote }}
{{- end }}
{{- if kindIs "bool" $root.Values.seccomp }}
- --seccomp={{ $root.Values.seccomp }}
{{- end }}
{{- with $tls.minVersion }}
- {{ printf "--tls-min-version=%s" . | quote }}
{{- end }}
{{- with $tls.cipherSuites }}
- {{ printf "--tls-cipher-suites=%s" . | quote }}
{{- end }}
{{- with $tls.curvePreferences }}
- {{ printf "--tls-curve-preferences=%s" (toString .) | quote }}
{{- end }}
{{- if index $tls (printf "%sMetricsTLSSecret" (index . 1)) }}
- --metrics-cert-dir=/etc/metrics
{{- end }}
{{- end }}

{{- /* METALLB_BGP_TYPE, from which the image of an earlier release takes its BGP defaults. */}}
{{- define "steellb.bgpType" -}}
{{- if .Values.speaker.frr.enabled }}frr{{ else if or .Values.frrk8s.enabled .Values.frrk8s.external }}frr-k8s{{ else }}native{{ end }}
{{- end }}

{{- /* Both probes use the same port, because the process has only one. (list .Values.speaker "127.0.0.1") */}}
{{- define "steellb.probes" -}}
{{- $own := index . 0 }}{{ $host := index . 1 }}
{{- range $name, $path := dict "livenessProbe" "/healthz" "readinessProbe" "/readyz" }}
{{- with index $own $name }}
{{- if .enabled }}
{{ $name }}:
  httpGet:
    {{- with $host }}
    host: {{ . }}
    {{- end }}
    path: {{ $path }}
    port: {{ int $own.livenessProbe.port }}
  {{- omit . "enabled" "port" | toYaml | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* The default CPU request is not in values.yaml, because Helm would merge it with a lower limit, and Kubernetes rejects that. */}}
{{- define "steellb.speakerResources" -}}
{{- $resources := deepCopy (.resources | default dict) }}
{{- $requests := $resources.requests | default dict }}
{{- if and (kindIs "invalid" $requests.cpu) (kindIs "invalid" ($resources.limits | default dict).cpu) }}
{{- $_ := set $resources "requests" (set $requests "cpu" "100m") }}
{{- end }}
{{- toYaml $resources }}
{{- end }}
