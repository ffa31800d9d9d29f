package connection

import (
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// helpers are words in the names of images that only serve a database, such as redis-exporter.
var helpers = []string{"exporter", "operator", "ui", "dashboards", "proxy", "router", "connect", "insight", "commander", "backup", "kibana"}

// Runs says whether a container of the pod has one of the images. An operator may pin a nameless one, so its name counts too.
func (h *Hints) Runs(spec *corev1.PodSpec) bool {
	return h != nil && slices.ContainsFunc(spec.Containers, func(c corev1.Container) bool {
		name, _, _ := strings.Cut(path.Base(strings.Split(c.Image, "@")[0]), ":")
		words := strings.FieldsFunc(strings.ToLower(name), func(r rune) bool { return r < 'a' || r > 'z' })
		among := func(list []string) bool {
			return slices.ContainsFunc(words, func(word string) bool { return slices.Contains(list, word) })
		}
		return !among(helpers) && (among(h.Images) || slices.Contains(h.Images, c.Name))
	})
}

// Shows says whether the pod has one of the signs.
func (h *Hints) Shows(spec *corev1.PodSpec) bool {
	var texts []string
	for _, c := range containersOf(spec) {
		texts = slices.Concat(texts, []string{c.Name, path.Base(c.Image)}, c.Command, c.Args)
		for _, p := range c.Ports {
			texts = append(texts, p.Name)
		}
		for _, e := range c.Env {
			texts = append(texts, e.Name)
		}
	}
	all := strings.ToLower(strings.Join(texts, "\n"))
	return slices.ContainsFunc(h.Signs, func(sign string) bool { return strings.Contains(all, strings.ToLower(sign)) })
}

// ClusterOf is the value of the first of the variables in Cluster that the pod has as a text; empty without one.
func (h *Hints) ClusterOf(spec *corev1.PodSpec) string {
	for _, name := range h.Cluster {
		for _, c := range containersOf(spec) {
			if v, _ := c.value(Source(name)); v.Text != "" {
				return v.Text
			}
		}
	}
	return ""
}
