{{- /* assent.addMetadata adds labels and annotations to an object's metadata. Its own win: selectors and admission policies read them.
Arguments: the metadata, the labels and the annotations. */ -}}
{{- define "assent.addMetadata" -}}
{{- $metadata := index . 0 -}}
{{- range $field, $more := dict "labels" (index . 1) "annotations" (index . 2) -}}
  {{- range $key, $value := $more -}}
    {{- $all := get $metadata $field | default dict -}}
    {{- if not (hasKey $all $key) }}{{ $_ := set $all $key $value | set $metadata $field }}{{ end -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{- /* assent.withCommonMetadata gives all objects of a text commonLabels and commonAnnotations. It parses only their metadata,
so the rest stays as it was written. Arguments: the root context, and the text. */ -}}
{{- define "assent.withCommonMetadata" -}}
{{- $values := (index . 0).Values -}}
{{- $text := index . 1 -}}
{{- if or $values.commonLabels $values.commonAnnotations -}}
  {{- range $i, $document := splitList "\n---\n" $text -}}
    {{- $before := regexFind `\nmetadata:.*(\n+ .*)*` $document -}}
    {{- if $before -}}
      {{- $parsed := printf "%s\n" $before | fromYaml -}}
      {{- include "assent.addMetadata" (list $parsed.metadata $values.commonLabels $values.commonAnnotations) -}}
      {{- $document = replace $before (toYaml $parsed | printf "\n%s") $document -}}
    {{- end -}}
    {{- if $i }}{{ print "\n---\n" }}{{ end }}{{ $document -}}
  {{- end -}}
{{- else -}}
  {{- $text -}}
{{- end -}}
{{- end -}}
