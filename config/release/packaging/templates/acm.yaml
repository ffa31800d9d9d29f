{{- $deployment := include "assent.deployment" (list . "acm") | fromYaml -}}
{{- $pod := $deployment.spec.template.spec -}}
{{- $container := first $pod.containers -}}
{{- $bundles := list -}}
{{- range $container.volumeMounts -}}
  {{- if hasPrefix "/bundles/" .mountPath }}{{ $bundles = base .mountPath | replace "-" "_" | append $bundles }}{{ end -}}
{{- end -}}

{{- range $name, $bundle := .Values.bundles -}}
  {{- if has $name $bundles }}{{ printf "bundles.%s: Assent ships a bundle of that name; choose another" $name | fail }}{{ end -}}
  {{- $bundles = append $bundles $name -}}
  {{- $volume := replace "_" "-" $name | printf "own-bundle-%s" -}}
  {{- $source := dict "name" ($bundle.configMap | default (printf "assent-%s" $volume)) -}}
  {{- /* Without items, a new file reaches the running ACM. Only folders need them. */ -}}
  {{- if $bundle.files | default dict | keys | join "" | contains "/" -}}
    {{- $items := list -}}
    {{- range $path, $_ := $bundle.files }}{{ $items = dict "key" (include "assent.key" $path) "path" $path | append $items }}{{ end -}}
    {{- $_ := set $source "items" $items -}}
  {{- end -}}
  {{- $_ := dict "name" $volume "configMap" $source | append $pod.volumes | set $pod "volumes" -}}
  {{- $_ = dict "name" $volume "mountPath" (printf "/bundles/%s" $name) "readOnly" true | append $container.volumeMounts | set $container "volumeMounts" -}}
{{- end -}}

{{- $args := $container.args -}}
{{- with .Values.floor -}}
  {{- if not (has . $bundles) }}{{ printf "floor: no bundle is called %q; add it under bundles, or write one of %s" . (join ", " $bundles) | fail }}{{ end -}}
  {{- $args = printf "--floor=%s" . | append $args -}}
{{- end -}}
{{- with .Values.reach }}{{ $args = join "," . | printf "--reach=%s" | append $args }}{{ end -}}
{{- if eq (toString .Values.podSecrets) "false" }}{{ $args = append $args "--pod-secrets=false" }}{{ end -}}
{{- with .Values.drainUnseenAfter }}{{ $args = printf "--drain-unseen-after=%s" . | append $args }}{{ end -}}
{{- if (.Values.console).enabled }}{{ $args = append $args "--console=127.0.0.1:8082" }}{{ end -}}
{{- $_ := set $container "args" $args -}}
{{- include "assent.addExtras" (list . "acm" $deployment) -}}
{{ toYaml $deployment }}
