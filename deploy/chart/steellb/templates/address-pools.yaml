{{- /*
MetalLB 0.13 still reads the kind AddressPool. SteelLB does not, and Helm would delete the CRD with its objects. If the CRD is not part of
the release, the rules of the webhooks show that such a MetalLB is running.
*/}}
{{- if and .Release.IsUpgrade (.Capabilities.APIVersions.Has "metallb.io/v1beta1/AddressPool") }}
{{- $crd := lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" "addresspools.metallb.io" }}
{{- $notes := dig "metadata" "annotations" dict $crd }}
{{- $isDeleted := and (eq (get $notes "meta.helm.sh/release-name") .Release.Name) (ne (get $notes "helm.sh/resource-policy") "keep") }}
{{- $webhooks := lookup "admissionregistration.k8s.io/v1" "ValidatingWebhookConfiguration" "" "metallb-webhook-configuration" }}
{{- if or $isDeleted (contains `"addresspools"` (toJson $webhooks.webhooks)) }}
{{- $lost := list }}
{{- range (lookup "metallb.io/v1beta1" "AddressPool" .Release.Namespace "").items }}
{{- $lost = append $lost (printf "AddressPool/%s" .metadata.name) }}
{{- end }}
{{- with $lost }}
{{- fail (printf "This upgrade would lose %s, because SteelLB does not read that kind. First replace each AddressPool with an IPAddressPool and an L2Advertisement or a BGPAdvertisement. See docs/upgrade-from-metallb.md." (join ", " .)) }}
{{- end }}
{{- end }}
{{- end }}
