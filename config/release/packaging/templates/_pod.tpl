{{- /* assent.image names the image of a binary. Arguments: the root context, and operator or acm. */ -}}
{{- define "assent.image" -}}
{{- $image := (index . 0).Values.image -}}
{{- $name := index . 1 -}}
{{- $digests := $image.digest | default dict -}}
{{- if kindIs "string" $digests }}{{ fail "image.digest: there are two images; set image.digest.operator and image.digest.acm" }}{{ end -}}
{{- printf "%s/%s:%s" $image.repository $name $image.tag }}{{ with get $digests $name }}@{{ . }}{{ end -}}
{{- end -}}

{{- /* assent.replicas gives the replicas of a binary. Zero is a number here, so default cannot be used. Arguments: as above. */ -}}
{{- define "assent.replicas" -}}
{{- $root := index . 0 -}}
{{- $name := index . 1 -}}
{{- $replicas := (printf "deployments/assent-%s.deployment.yaml" $name | $root.Files.Get | fromYaml).spec.replicas -}}
{{- range list $root.Values.replicas (index $root.Values $name | default dict).replicas -}}
  {{- if not (kindIs "invalid" .) }}{{ $replicas = . }}{{ end -}}
{{- end -}}
{{- int $replicas -}}
{{- end -}}

{{- /* assent.quota leaves room for twice the pods, as during a rollout. Arguments: the root context, and the least number. */ -}}
{{- define "assent.quota" -}}
{{- $root := index . 0 -}}
{{- add (include "assent.replicas" (list $root "operator")) (include "assent.replicas" (list $root "acm")) | mul 2 | max (index . 1) -}}
{{- end -}}

{{- /* assent.addExtras applies the values that add to a Deployment. It comes last, so that a user's flags and variables win.
Arguments: the root context, operator or acm, and the Deployment. */ -}}
{{- define "assent.addExtras" -}}
{{- $shared := (index . 0).Values -}}
{{- $name := index . 1 -}}
{{- $own := index $shared $name | default dict -}}
{{- $template := (index . 2).spec.template -}}
{{- $pod := $template.spec -}}
{{- $container := first $pod.containers -}}
{{- include "assent.addMetadata" (list $template.metadata $own.podLabels $own.podAnnotations) -}}
{{- include "assent.addMetadata" (list $template.metadata $shared.podLabels $shared.podAnnotations) -}}
{{- include "assent.addMetadata" (list $template.metadata $shared.commonLabels $shared.commonAnnotations) -}}
{{- range $field, $value := $own.podSecurityContext }}{{ $_ := set $pod.securityContext $field $value }}{{ end -}}
{{- range $field, $value := $own.securityContext }}{{ $_ := set $container.securityContext $field $value }}{{ end -}}
{{- if eq $name "operator" -}}
  {{- with $shared.extraArgs }}{{ $_ := concat $container.args . | set $container "args" }}{{ end -}}
{{- end -}}
{{- with $own.extraArgs }}{{ $_ := concat $container.args . | set $container "args" }}{{ end -}}
{{- with $own.extraVolumes }}{{ $_ := concat ($pod.volumes | default list) . | set $pod "volumes" }}{{ end -}}
{{- with $own.extraVolumeMounts }}{{ $_ := concat ($container.volumeMounts | default list) . | set $container "volumeMounts" }}{{ end -}}
{{- /* Server-side apply refuses two variables of one name. */ -}}
{{- range $extra := $own.extraEnv -}}
  {{- $others := list -}}
  {{- range $container.env }}{{ if ne .name $extra.name }}{{ $others = append $others . }}{{ end }}{{ end -}}
  {{- $_ := append $others $extra | set $container "env" -}}
{{- end -}}
{{- end -}}
