{{- /* assent.setting gives a variable of assent-guarded-pods as the cluster has it, if somebody other than Helm has set it.
Applying another value would be a field conflict. Argument: the variable's name. */ -}}
{{- define "assent.setting" -}}
{{- $name := . -}}
{{- $live := lookup "admissionregistration.k8s.io/v1" "ValidatingAdmissionPolicy" "" "assent-guarded-pods" -}}
{{- $patched := false -}}
{{- range ($live.metadata).managedFields -}}
  {{- if and (ne .manager "helm") (toJson .fieldsV1 | contains $name) }}{{ $patched = true }}{{ end -}}
{{- end -}}
{{- range ($live.spec).variables -}}
  {{- if and $patched (eq .name $name) }}{{ toJson .expression }}{{ end -}}
{{- end -}}
{{- end -}}
