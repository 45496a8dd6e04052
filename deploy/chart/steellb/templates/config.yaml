{{- /*
The objects of .Values.config.

Helm cannot create an object in the same step as its CRD. While the CRD is missing, the object is therefore a hook, which runs after that
step. It has Helm's ownership labels, so the next upgrade takes it over as an ordinary object. `helm template` cannot see a cluster, and
always renders ordinary objects.

A hook is not part of its revision, so a rollback to that revision would delete the object. The resource policy `keep` prevents that. When
the entry of such an object is removed, a hook with the same name deletes it.

Without server-side apply, as in Helm 3, the upgrade that takes an object over does not change it, and neither does a later upgrade with
the same values. That upgrade therefore fails if it has an edit. A revision with hooks has a ConfigMap, by which the next one knows that.
*/}}
{{- $kinds := list
  (list "ipAddressPools" "metallb.io/v1beta1" "IPAddressPool" "ipaddresspools")
  (list "l2Advertisements" "metallb.io/v1beta1" "L2Advertisement" "l2advertisements")
  (list "bgpAdvertisements" "metallb.io/v1beta1" "BGPAdvertisement" "bgpadvertisements")
  (list "bgpPeers" "metallb.io/v1beta2" "BGPPeer" "bgppeers")
  (list "bfdProfiles" "metallb.io/v1beta1" "BFDProfile" "bfdprofiles")
  (list "communities" "metallb.io/v1beta1" "Community" "communities") }}
{{- $namespace := .Release.Namespace }}
{{- $marker := "chart.steellb.io/created-by-hook" }}
{{- $hooks := printf "%s-config-hooks" (include "steellb.fullname" .) }}
{{- $hasHooks := false }}
{{- $defaults := dict "autoAssign" true "avoidBuggyIPs" false "aggregationLength" 32 "aggregationLengthV6" 128 "peerPort" 179
  "disableMP" false "dualStackAddressFamily" false }}
{{- range $weight, $row := $kinds }}
{{- $entries := get ($.Values.config | default dict) (index $row 0) | default dict }}
{{- $version := index $row 1 }}
{{- $kind := index $row 2 }}
{{- $hasType := $.Capabilities.APIVersions.Has (printf "%s/%s" $version $kind) }}
{{- $kept := dict }}
{{- /* A BGPPeer is listed in its storage version, which needs no conversion webhook. */}}
{{- if and $hasType $.Release.IsUpgrade }}
{{- range (lookup $version $kind $namespace "").items }}
{{- if eq (dig "metadata" "annotations" $marker "" .) $.Release.Name }}{{ $_ := set $kept .metadata.name . }}{{ end }}
{{- end }}
{{- end }}

{{- range $name, $entry := $entries }}
{{- if not (kindIs "invalid" $entry) }}
{{- $annotations := include "steellb.strings" $entry.annotations | fromYaml }}
{{- $isHook := false }}
{{- if not $hasType }}
{{- $crd := lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" (printf "%s.metallb.io" (index $row 3)) }}
{{- $isHook = and (not $crd) (lookup "v1" "Namespace" "" "kube-system") }}
{{- end }}
{{- with get $kept $name }}
{{- $isApplied := false }}
{{- range .metadata.managedFields }}{{ $isApplied = or $isApplied (eq .operation "Apply") }}{{ end }}
{{- $wanted := mergeOverwrite (deepCopy $defaults) ($entry.spec | default dict) | toJson }}
{{- $live := mergeOverwrite (deepCopy $defaults) (.spec | default dict) | toJson }}
{{- if and (not $isApplied) (ne $wanted $live) (lookup "v1" "ConfigMap" $namespace $hooks) }}
{{- fail (printf "config.%s.%s: this upgrade takes the %s over from a hook, and Helm 3 cannot change it in the same step. Upgrade once with its current spec, or make the same change with `kubectl edit` first. Its current spec is %s" (index $row 0) $name $kind (toJson .spec)) }}
{{- end }}
{{- end }}
{{- if or $isHook (hasKey $kept $name) }}
{{- $_ := merge $annotations (dict $marker $.Release.Name "helm.sh/resource-policy" "keep") }}
{{- $_ := unset $kept $name }}
{{- end }}
{{- if $isHook }}
{{- $hasHooks = true }}
{{- $_ := merge $annotations (dict "helm.sh/hook" "post-install,post-upgrade" "helm.sh/hook-weight" (toString (sub 9 $weight))
  "meta.helm.sh/release-name" $.Release.Name "meta.helm.sh/release-namespace" $namespace) }}
{{- end }}
---
apiVersion: {{ $version }}
kind: {{ $kind }}
metadata:
  name: {{ $name | quote }}
  namespace: {{ $namespace }}
  labels:
    {{- merge (include "steellb.strings" $entry.labels | fromYaml) (dict "app.kubernetes.io/managed-by" $.Release.Service) | toYaml | nindent 4 }}
  {{- with $annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- $entry.spec | default dict | toYaml | nindent 2 }}
{{- end }}
{{- end }}

{{- range $name, $live := $kept }}
---
apiVersion: {{ $version }}
kind: {{ $kind }}
metadata:
  name: {{ $name | quote }}
  namespace: {{ $namespace }}
  annotations:
    helm.sh/hook: post-upgrade
    helm.sh/hook-weight: {{ $weight | quote }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  {{- $live.spec | default dict | toYaml | nindent 2 }}
{{- end }}
{{- end }}

{{- if $hasHooks }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $hooks }}
  namespace: {{ $namespace }}
  labels:
    {{- include "steellb.labels" . | nindent 4 }}
{{- end }}
