{{- range $name, $bundle := .Values.bundles }}
{{- with $bundle.files }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: assent-own-bundle-{{ replace "_" "-" $name }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    app.kubernetes.io/part-of: assent
    app.kubernetes.io/version: {{ $.Chart.AppVersion | quote }}
data:
  {{- /* JSON keeps the white space at a text's end, and "<no value>", which Helm deletes from its output. */}}
  {{- range $path, $text := . }}
  {{ include "assent.key" $path | quote }}: {{ toJson $text }}
  {{- end }}
{{- end }}
{{- end }}
