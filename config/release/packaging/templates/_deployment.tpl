{{- /* These templates edit parsed objects, and never put a value into YAML as text. A value may be absent: --reuse-values keeps the defaults of an older chart. */ -}}

{{- /* assent.deployment gives the Deployment of a binary with the values that both have. Arguments: the root context, and operator or acm. */ -}}
{{- define "assent.deployment" -}}
{{- $root := index . 0 -}}
{{- $name := index . 1 -}}
{{- $values := index $root.Values $name | default dict -}}
{{- $deployment := printf "deployments/assent-%s.deployment.yaml" $name | $root.Files.Get | fromYaml -}}
{{- $pod := $deployment.spec.template.spec -}}
{{- $container := first $pod.containers -}}
{{- $_ := set $deployment.metadata "namespace" $root.Release.Namespace -}}
{{- $_ = set $container "image" (include "assent.image" .) -}}
{{- /* We do not own the repository assent on Docker Hub, so such images must be on the nodes. */ -}}
{{- $_ = unset $container "imagePullPolicy" -}}
{{- if eq $root.Values.image.repository "assent" }}{{ $_ = set $container "imagePullPolicy" "Never" }}{{ end -}}
{{- with $root.Values.image.pullPolicy }}{{ $_ = set $container "imagePullPolicy" . }}{{ end -}}
{{- $_ = include "assent.replicas" . | int | set $deployment.spec "replicas" -}}
{{- range $field, $value := pick $values "priorityClassName" "topologySpreadConstraints" -}}
  {{- $_ = unset $pod $field -}}
  {{- if $value }}{{ $_ = set $pod $field $value }}{{ end -}}
{{- end -}}
{{- range $field := list "tolerations" "affinity" -}}
  {{- with index $values $field | default (index $root.Values $field) }}{{ $_ = set $pod $field . }}{{ end -}}
{{- end -}}
{{- /* The pods need Linux, whatever else selects their nodes. */ -}}
{{- range $label, $value := $values.nodeSelector | default $root.Values.nodeSelector }}{{ $_ = set $pod.nodeSelector $label $value }}{{ end -}}
{{- with $root.Values.imagePullSecrets }}{{ $_ = set $pod "imagePullSecrets" . }}{{ end -}}
{{- with $values.resources -}}
  {{- /* GOMEMLIMIT keeps its share of the memory limit. */ -}}
  {{- with (.limits).memory -}}
    {{- $factor := divf (include "assent.bytes" .) (include "assent.bytes" $container.resources.limits.memory) -}}
    {{- range $container.env -}}
      {{- if eq .name "GOMEMLIMIT" }}{{ $_ = set . "value" (trimSuffix "MiB" .value | mulf $factor | int | printf "%dMiB") }}{{ end -}}
    {{- end -}}
  {{- end -}}
  {{- $_ = set $container "resources" . -}}
{{- end -}}
{{- toYaml $deployment -}}
{{- end -}}

{{- /* assent.bytes reads the quantities that values.schema.json admits as a memory limit. */ -}}
{{- define "assent.bytes" -}}
{{- $unit := regexFind "[MG]i?$" . -}}
{{- get (dict "M" 1000000 "G" 1000000000 "Mi" 1048576 "Gi" 1073741824) $unit | mulf (trimSuffix $unit .) -}}
{{- end -}}

{{- /* assent.key is the key of a bundle's file in its ConfigMap. A key cannot have a "/". */ -}}
{{- define "assent.key" -}}
{{- if contains "/" . }}{{ sha256sum . | trunc 12 }}-{{ end }}{{ base . -}}
{{- end -}}
