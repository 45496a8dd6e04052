{{- /* Helm deletes the objects that a new revision lacks. Those of `extraDeploy` in Bitnami's chart are often the whole configuration. */}}
{{- $keep := "`kubectl annotate --namespace NAMESPACE KIND/NAME helm.sh/resource-policy=keep`" }}
{{- if .Values.extraDeploy }}
{{- fail (printf "extraDeploy: only Bitnami's chart has this value, so Helm would delete its objects. Keep each of them with %s, and then remove extraDeploy from the values. With Argo CD, move the objects to your own manifests instead." $keep) }}
{{- end }}

{{- /* New values do not mention the objects, so look for them in the cluster. In a wrapper chart, they may be the wrapper's own. */}}
{{- $isBitnami := false }}
{{- if and .Release.IsUpgrade (not (contains "/charts/" .Template.BasePath)) }}
{{- range (lookup "apps/v1" "Deployment" .Release.Namespace "").items }}
{{- range .spec.template.spec.containers }}{{ $isBitnami = or $isBitnami (eq .name "metallb-controller") }}{{ end }}
{{- end }}
{{- end }}
{{- $lost := list }}
{{- range $key, $kind := dict "ipAddressPools" "IPAddressPool" "l2Advertisements" "L2Advertisement" "bgpAdvertisements" "BGPAdvertisement"
  "bgpPeers" "BGPPeer" "bfdProfiles" "BFDProfile" "communities" "Community" "secrets" "Secret" }}
{{- $version := get (dict "BGPPeer" "metallb.io/v1beta2" "Secret" "v1") $kind | default "metallb.io/v1beta1" }}
{{- if and $isBitnami ($.Capabilities.APIVersions.Has (printf "%s/%s" $version $kind)) }}
{{- $entries := get ($.Values.config | default dict) $key | default dict }}
{{- range (lookup $version $kind $.Release.Namespace "").items }}
{{- $notes := .metadata.annotations | default dict }}
{{- /* The Secrets that matter are BGP passwords. */}}
{{- if and (eq (get $notes "meta.helm.sh/release-name") $.Release.Name) (ne (get $notes "helm.sh/resource-policy") "keep")
  (not (kindIs "map" (get $entries .metadata.name))) (or (ne $kind "Secret") (eq (toString .type) "kubernetes.io/basic-auth")) }}
{{- $lost = append $lost (printf "%s/%s" $kind .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- if $isBitnami }}
{{- range (lookup "v1" "Service" "" "").items }}
{{- $notes := .metadata.annotations | default dict }}
{{- if and (eq .spec.type "LoadBalancer") (eq (get $notes "meta.helm.sh/release-name") $.Release.Name)
  (eq (get $notes "meta.helm.sh/release-namespace") $.Release.Namespace) (ne (get $notes "helm.sh/resource-policy") "keep") }}
{{- $lost = append $lost (printf "Service/%s in the namespace %s" .metadata.name .metadata.namespace) }}
{{- end }}
{{- end }}
{{- end }}
{{- with $lost }}
{{- fail (printf "This upgrade would delete %s, from the value extraDeploy of Bitnami's chart. First keep each object of that value with %s." (join ", " .) $keep) }}
{{- end }}
