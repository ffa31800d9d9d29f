package kubernetes

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// KeepImages makes the cache keep the pods' images, which no fact needs. Call it before Run.
func (s *Source) KeepImages() { s.trimPod = trimWithImages }

// trimWithImages is like trimForCache, and also keeps the name and image of each container.
func trimWithImages(object any) (any, error) {
	trimmed, err := trimForCache(object)
	if p, ok := trimmed.(*corev1.Pod); ok {
		spec := &object.(*corev1.Pod).Spec
		for _, c := range slices.Concat(spec.InitContainers, spec.Containers) {
			if c.Image != "" {
				p.Spec.Containers = append(p.Spec.Containers, corev1.Container{Name: c.Name, Image: c.Image})
			}
		}
	}
	return trimmed, err
}

// Images returns an application's images by pod and container. It finds none without KeepImages.
func (s *Source) Images(namespace, application string) map[string]map[string]string {
	images := map[string]map[string]string{}
	for _, p := range s.podsBy(byApplication, namespace+"/"+application) {
		images[p.Name] = map[string]string{}
		for i := range p.Spec.Containers {
			if c := &p.Spec.Containers[i]; c.Image != "" {
				images[p.Name][c.Name] = c.Image
			}
		}
	}
	return images
}
