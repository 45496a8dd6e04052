{{- /*
The objects of .Values.config.

Helm cannot create an object in the same step as its CRD. While the CRD is missing, the object is therefore a hook, which runs after that
step. It has Helm's ownership labels, so the next upgrade takes it over as an ordinary object. `helm template` cannot see a cluster, and
always renders ordinary objects. With `deferConfig`, the hooks are left out, because the caller follows up with that upgrade.

A hook is not part of its revision, so a rollback to that revision would delete the object. The resource policy `keep` prevents that. When
the entry of such an object is removed, a hook with the same name deletes it. The object is wrapped in a List, where `helm uninstall` does
not see the policy, and deletes it like the other entries. While the object is still a hook, another hook does that. An object that stayed
behind would ignore or contradict the values of the next installation.

Without server-side apply, as in Helm 3, the upgrade that takes an object over does not change it, and neither does a later upgrade with
the same values. That upgrade therefore fails if it has an edit. A revision with hooks has a ConfigMap, by which the next one knows that.

More hooks enclose an upgrade or a rollback, so that it is checked and applied as a whole. See src/core/model/chart_upgrade.h. Helm deletes
only objects of the last successful revision, so after a failure, hooks also delete the objects that have no entry. An
uninstallation deletes the notice of a failed upgrade. It has hooks only with `crds.enabled`, because other CRDs may be gone by then.
*/}}
{{- include "steellb.restoreSections" . }}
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
{{- $label := "chart.steellb.io/config" }}
{{- $objects := list }}
{{- $hasEdits := false }}
{{- $notice := printf "%s-config-upgrade" (include "steellb.fullname" .) }}
{{- $check := printf "%s-config-check" (include "steellb.fullname" .) }}
{{- $hasEntries := false }}
{{- range $kinds }}{{ $hasEntries = or $hasEntries (get ($.Values.config | default dict) (index . 0)) }}{{ end }}
{{- /* A lookup fails without the permission, so a release without `config` reads nothing outside its namespace. */}}
{{- $hasCluster := and $hasEntries (lookup "v1" "Namespace" "" "kube-system") }}
{{- $hasCommunities := .Capabilities.APIVersions.Has "metallb.io/v1beta1/Community" }}
{{- $hasFailed := false }}
{{- if and $hasCommunities (or $hasEntries .Release.IsUpgrade) }}
{{- $hasFailed = lookup "metallb.io/v1beta1" "Community" $namespace $notice }}
{{- end }}
{{- $defaults := dict "autoAssign" true "avoidBuggyIPs" false "aggregationLength" 32 "aggregationLengthV6" 128 "peerPort" 179
  "disableMP" false "dualStackAddressFamily" false }}
{{- /* A hook deletes an object by replacing it first. These specs are valid even if that of the entry is not, and have no effect. */}}
{{- $nowhere := dict "nodeSelectors" (list (dict "matchLabels" (dict "chart.steellb.io/no-node" "true"))) }}
{{- $idle := dict "IPAddressPool" (dict "addresses" list) "L2Advertisement" $nowhere "BGPAdvertisement" $nowhere
  "BGPPeer" (merge (dict "myASN" 64512 "peerASN" 64512 "peerAddress" "192.0.2.1") $nowhere) }}
{{- range $weight, $row := $kinds }}
{{- $entries := get ($.Values.config | default dict) (index $row 0) | default dict }}
{{- $version := index $row 1 }}
{{- $kind := index $row 2 }}
{{- $hasType := $.Capabilities.APIVersions.Has (printf "%s/%s" $version $kind) }}
{{- $kept := dict }}
{{- $left := dict }}
{{- $existing := dict }}
{{- /* A BGPPeer is listed in its storage version, which needs no conversion webhook. */}}
{{- if and $hasType $.Release.IsUpgrade }}
{{- range (lookup $version $kind $namespace "").items }}
{{- if eq (dig "metadata" "annotations" $marker "" .) $.Release.Name }}{{ $_ := set $kept .metadata.name . }}{{ end }}
{{- $_ := set $existing .metadata.name . }}
{{- if and (dig "metadata" "labels" $label "" .) (not (kindIs "map" (get $entries .metadata.name))) }}
{{- $hasEdits = true }}
{{- $notes := .metadata.annotations | default dict }}
{{- $isOurs := or (eq (get $notes "meta.helm.sh/release-name") $.Release.Name) (hasKey $notes "helm.sh/hook-delete-policy") }}
{{- if and $hasFailed $isOurs (ne (get $notes "helm.sh/resource-policy") "keep") }}
{{- $_ := set $left .metadata.name . }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- range $name, $entry := $entries }}
{{- if not (kindIs "invalid" $entry) }}
{{- $annotations := include "steellb.strings" $entry.annotations | fromYaml }}
{{- $labels := include "steellb.strings" $entry.labels | fromYaml }}
{{- $isHook := false }}
{{- if not $hasType }}
{{- $crd := lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" (printf "%s.metallb.io" (index $row 3)) }}
{{- $isHook = and (not $crd) $hasCluster }}
{{- else if and $.Release.IsInstall $hasCluster $.Values.crds.enabled (eq $.Values.crds.validationFailurePolicy "Fail") }}
{{- /* The CRD was kept, but the webhook refuses everything until the new controller runs. A hook would replace an existing object. */}}
{{- $isHook = not (lookup $version $kind $namespace $name) }}
{{- end }}
{{- $wanted := mergeOverwrite (deepCopy $defaults) ($entry.spec | default dict) | toJson }}
{{- $live := "" }}
{{- with get $existing $name }}
{{- $live = mergeOverwrite (deepCopy $defaults) (.spec | default dict) | toJson }}
{{- range $key, $value := $labels }}
{{- $hasEdits = or $hasEdits (ne $value (dig $name "metadata" "labels" $key "" $existing)) }}
{{- end }}
{{- range $key, $value := $annotations }}
{{- $hasEdits = or $hasEdits (ne $value (dig $name "metadata" "annotations" $key "" $existing)) }}
{{- end }}
{{- end }}
{{- if ne $wanted $live }}
{{- $hasEdits = true }}
{{- end }}
{{- with get $kept $name }}
{{- $isApplied := false }}
{{- range .metadata.managedFields }}{{ $isApplied = or $isApplied (eq .operation "Apply") }}{{ end }}
{{- if and (not $isApplied) (ne $wanted $live) (lookup "v1" "ConfigMap" $namespace $hooks) }}
{{- fail (printf "config.%s.%s: this upgrade takes the %s over from a hook, and Helm 3 cannot change it in the same step. Upgrade once with its current spec, or make the same change with `kubectl edit` first. Its current spec is %s" (index $row 0) $name $kind (toJson .spec)) }}
{{- end }}
{{- end }}
{{- if $hasCluster }}
{{- $checksum := list $labels $annotations (omit ($entry.spec | default dict) "password") | toJson | sha256sum | trunc 16 }}
{{- $_ := set $annotations "chart.steellb.io/entry" $checksum }}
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
{{- $_ := merge $labels (dict "app.kubernetes.io/managed-by" $.Release.Service $label "true") }}
{{- $metadata := dict "name" $name "namespace" $namespace "labels" $labels }}
{{- with $annotations }}{{ $_ := set $metadata "annotations" . }}{{ end }}
{{- $object := dict "apiVersion" $version "kind" $kind "metadata" $metadata "spec" ($entry.spec | default dict) }}
{{- $public := deepCopy $object }}
{{- if and $public.spec.password (kindIs "string" $public.spec.password) }}{{ $_ := set $public.spec "password" "hidden" }}{{ end }}
{{- $objects = append $objects $public }}
---
{{- if and $isHook $.Values.deferConfig }}
{{- else if and (hasKey $annotations $marker) (not $isHook) (not (hasKey ($entry.annotations | default dict) "helm.sh/resource-policy")) }}
{{ toYaml (dict "apiVersion" "v1" "kind" "List" "items" (list $object)) }}
{{- else }}
{{ toYaml $object }}
{{- end }}
{{- $stays := eq (dig "helm.sh/resource-policy" "" ($entry.annotations | default dict)) "keep" }}
{{- if and $isHook $.Values.crds.enabled (not $.Values.deferConfig) (not $stays) }}
---
apiVersion: {{ $version }}
kind: {{ $kind }}
metadata:
  name: {{ $name | quote }}{{/* without the namespace, for Flux: see below */}}
  annotations:
    helm.sh/hook: post-delete
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec: {{ get $idle $kind | default dict | toJson }}
{{- end }}
{{- end }}
{{- end }}

{{- range $name, $live := merge $left $kept }}
---
apiVersion: {{ $version }}
kind: {{ $kind }}
metadata:
  name: {{ $name | quote }}
  namespace: {{ $namespace }}
  labels:
    {{ $label }}: "true"
  annotations:
    helm.sh/hook: post-upgrade{{ if hasKey $kept $name }},post-rollback{{ end }}
    helm.sh/hook-weight: {{ $weight | quote }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  {{- $live.spec | default dict | toYaml | nindent 2 }}
{{- end }}
{{- end }}

{{- /*
With the policy Fail, the hooks need a working controller, and must not prevent the rollback of a broken one. The annotations of an object
are limited to 256 KiB.
*/}}
{{- $isLive := or $hasCluster (not $hasEntries) }}{{/* without entries, only a lookup can have found an edit */}}
{{- if and (or $objects $hasEdits $hasFailed) (not $hasHooks) (lt (len (toJson $objects)) 250000) $hasCommunities $isLive }}
{{- $events := list }}
{{- if or $hasEdits $hasFailed }}{{ $events = append $events "upgrade" }}{{ end }}
{{- if ne .Values.crds.validationFailurePolicy "Fail" }}{{ $events = append $events "rollback" }}{{ end }}
{{- if $events }}
{{- range $phase := list "pre" "post" }}
{{- range $name := list $check $notice }}
---
apiVersion: metallb.io/v1beta1
kind: Community
metadata:
  name: {{ $name }}
  {{- /* Flux passes hooks through Kustomize, which refuses the same object twice. Helm adds the namespace afterwards. */}}
  {{- if eq $phase "pre" }}
  namespace: {{ $namespace }}
  {{- end }}
  {{- if and (eq $phase "post") (eq $name $check) }}
  labels:
    chart.steellb.io/last-check: "true"
  {{- else if and (has "upgrade" $events) (not (hasPrefix "v3" $.Capabilities.HelmVersion.Version)) }}
  labels:
    chart.steellb.io/strict: "true"
  {{- end }}
  annotations:
    helm.sh/hook: {{ $phase }}-{{ join (printf ",%s-" $phase) $events }}{{ if and (eq $phase "post") $.Values.crds.enabled }},post-delete{{ end }}
    helm.sh/hook-weight: {{ ternary "9" "10" (eq $name $check) | quote }}
    {{- if eq $phase "pre" }}
    chart.steellb.io/{{ ternary "proposed" "objects" (eq $name $check) }}: {{ toJson $objects | quote }}
    {{- end }}
    {{- if or (eq $phase "post") (eq $name $check) }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    {{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- if $hasHooks }}
{{- if ne .Values.crds.validationFailurePolicy "Fail" }}
---
apiVersion: metallb.io/v1beta1
kind: Community
metadata:
  name: {{ $check }}
  namespace: {{ $namespace }}
  labels:
    chart.steellb.io/first-revision: "true"
  annotations:
    helm.sh/hook: pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    chart.steellb.io/proposed: "[]"
{{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $hooks }}
  namespace: {{ $namespace }}
  labels:
    {{- include "steellb.labels" . | nindent 4 }}
{{- end }}
