package console

import (
	"cmp"
	"maps"
	"slices"

	"assent.dev/assent/acm/internal/serving/server"
)

// namedPods is how many pods a row of images names.
const namedPods = 5

// containerImage is a container's image. Next is the image that an open step will give it.
type containerImage struct {
	Container string `json:"container"`
	Image     string `json:"image,omitempty"`
	Next      string `json:"next,omitempty"`
}

// imageRow counts the pods that have the same image, and names the first of them.
type imageRow struct {
	containerImage
	Pods  []string `json:"pods"`
	Count int      `json:"count"`
}

// imageRows groups the application's pods by container, current image and next image.
func (c *Console) imageRows(seen server.Seen) (rows []imageRow) {
	var current map[string]map[string]string
	if c.o.Images != nil {
		current = c.o.Images(seen.Application.Namespace, seen.Application.Name)
	}
	byContainer := map[[2]string]containerImage{}
	for pod, images := range current {
		for container, image := range images {
			byContainer[[2]string{pod, container}] = containerImage{Container: container, Image: image}
		}
	}
	if seen.State != nil {
		for n := range seen.State.Instances {
			i := &seen.State.Instances[n]
			for container, next := range i.ImagesTo {
				if image := current[i.Pod][container]; image != next {
					byContainer[[2]string{i.Pod, container}] = containerImage{container, image, next}
				}
			}
		}
	}
	pods := map[containerImage][]string{}
	for key, image := range byContainer {
		pods[image] = append(pods[image], key[0])
	}
	sorted := slices.SortedFunc(maps.Keys(pods), func(a, b containerImage) int {
		return cmp.Or(cmp.Compare(a.Container, b.Container), cmp.Compare(a.Image, b.Image), cmp.Compare(a.Next, b.Next))
	})
	for _, image := range sorted {
		names := pods[image]
		slices.SortFunc(names, compareNumbered)
		rows = append(rows, imageRow{image, names[:min(len(names), namedPods)], len(names)})
	}
	return rows
}
