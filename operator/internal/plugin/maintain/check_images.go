package maintain

import (
	"context"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// A running pod may have its image only from its node's cache. No registry is asked, so these checks use what the cluster shows.

var (
	// registryIsDown matches the errors of a pull that hold for all images of a registry, and loginIsRefused those for all pods with one login.
	registryIsDown = regexp.MustCompile(`(?i)too ?many ?requests|no such host|connection refused|i/o timeout|x509:|Bad Gateway|Service Unavailable`)
	loginIsRefused = regexp.MustCompile(`(?i)unauthorized|forbidden`)
)

// failedPull is a container that waits for its image.
type failedPull struct {
	pod   *resident
	image string
	// concernsAll is true if its error matches registryIsDown, and concernsLogin if that matches loginIsRefused.
	concernsAll, concernsLogin bool
}

// checkImages returns why the successor's node may not get one of its images.
func (c *checker) checkImages(ctx context.Context, g *replicaGroup) (findings []finding) {
	first := g.pods[0]
	for _, container := range containersOf(g.successor) {
		doubt := c.doubtAboutPull(ctx, g, container)
		usesCache := container.ImagePullPolicy != corev1.PullAlways && !c.replaces
		if doubt == "" || (usesCache && (belongsToNode(first.Pod) || c.allNodesList(first, container.Image))) {
			continue
		}
		findings = append(findings, unknownFinding("The successors of %s may not get the image %s, because %s. Check that each node has it, or can pull it.",
			ownerOf(first), container.Image, doubt))
	}
	return findings
}

// doubtAboutPull returns why a pull of the container's image may fail, or "".
func (c *checker) doubtAboutPull(ctx context.Context, g *replicaGroup, container *corev1.Container) string {
	first := g.pods[0]
	secrets := g.successor.Spec.ImagePullSecrets
	if len(secrets) == 0 && !g.isAdmitted { // admission adds those of the ServiceAccount
		secrets = first.Spec.ImagePullSecrets
	}
	// The runtime reports REPOSITORY@DIGEST for an image that it has pulled, and otherwise only the image's ID (containerd's ContainerStatus).
	wasNotPulled := func(status corev1.ContainerStatus) bool {
		return status.Name == container.Name && strings.HasPrefix(strings.TrimPrefix(status.ImageID, "docker://"), "sha256:")
	}
	switch {
	case container.ImagePullPolicy == corev1.PullNever:
		return "its imagePullPolicy is Never"
	case !first.hasNewTemplate && slices.ContainsFunc(statusesOf(first.Pod), wasNotPulled):
		return "node " + first.node + " knows no registry's digest for it"
	case len(secrets) == 0 && len(first.Spec.ImagePullSecrets) > 0:
		return "they get no imagePullSecrets, unlike pod " + nameOf(first)
	}
	for _, secret := range secrets {
		ref := reference{kind: corev1.SchemeGroupVersion.WithKind("Secret"), namespace: first.Namespace, name: secret.Name}
		if _, isMissing := c.missingPartOf(ctx, ref); isMissing {
			return "the pull Secret " + secret.Name + " does not exist"
		}
	}
	for _, failed := range c.failedPullsFrom(registryOf(container.Image)) {
		hasSameLogin := len(secrets) > 0 && failed.pod.Namespace == first.Namespace && slices.Equal(secrets, failed.pod.Spec.ImagePullSecrets)
		isAlike := failed.image == container.Image || failed.concernsAll || (failed.concernsLogin && hasSameLogin)
		if isAlike && failed.pod.workloadID() != first.workloadID() { // checkSiblings or a policy judges the workload's own pods
			return "pod " + nameOf(failed.pod) + " cannot pull " + failed.image
		}
	}
	return ""
}

// failedPullsFrom returns the containers of all workloads that cannot pull from the registry.
func (c *checker) failedPullsFrom(registry string) []failedPull {
	if c.failedPulls != nil {
		return c.failedPulls[registry]
	}
	c.failedPulls = map[string][]failedPull{}
	for _, r := range c.residents {
		for _, status := range statusesOf(r.Pod) {
			waiting := status.State.Waiting
			if waiting == nil || (waiting.Reason != "ErrImagePull" && waiting.Reason != "ImagePullBackOff") {
				continue
			}
			failed := failedPull{pod: r, concernsAll: registryIsDown.MatchString(waiting.Message), concernsLogin: loginIsRefused.MatchString(waiting.Message)}
			for _, container := range containersOf(r.Pod) {
				if container.Name == status.Name {
					failed.image = container.Image
				}
			}
			c.failedPulls[registryOf(failed.image)] = append(c.failedPulls[registryOf(failed.image)], failed)
		}
	}
	return c.failedPulls[registry]
}

// registryOf follows Kubernetes' page "Images": a name without a host means Docker's public registry.
func registryOf(image string) string {
	host, _, hasPath := strings.Cut(image, "/")
	if hasPath && (strings.ContainsAny(host, ".:") || host == "localhost") {
		return host
	}
	return "docker.io"
}

func statusesOf(pod *corev1.Pod) []corev1.ContainerStatus {
	return slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses)
}

// allNodesList reports whether each node that may get the pod's successor has the image in its status. That has full names.
func (c *checker) allNodesList(r *resident, image string) bool {
	isImage := func(listed corev1.ContainerImage) bool {
		return slices.ContainsFunc(listed.Names, func(name string) bool {
			return strings.HasSuffix("/"+name, "/"+image) || strings.HasSuffix("/"+name, "/"+image+":latest")
		})
	}
	return c.findEligible(r, "image "+image, func(n *corev1.Node) bool { return !slices.ContainsFunc(n.Status.Images, isImage) }) == nil
}
