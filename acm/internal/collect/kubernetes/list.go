package kubernetes

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/kubernetes"

	"assent.dev/assent/acm/internal/facts"
)

// List reads one application's pods and their nodes once. The right to list pods in the namespace is enough: without
// the right to read nodes, nodes and zones are unknown.
func List(ctx context.Context, client kubernetes.Interface, namespace, application string, groups map[string][]string) (facts.Changes, error) {
	selector, err := labels.ValidatedSelectorFromSet(labels.Set{labelApplication: application})
	if err != nil {
		return facts.Changes{}, fmt.Errorf("%q is no name of an application: %w", application, err)
	}
	pods, err := client.CoreV1().Pods(namespace).List(ctx, metav1.ListOptions{LabelSelector: selector.String()})
	if err != nil {
		return facts.Changes{}, fmt.Errorf("listing the pods: %w", err)
	}
	c, asked := facts.Changes{Pods: map[string]*facts.Pod{}, Nodes: map[string]*facts.Node{}}, map[string]bool{"": true}
	for i := range pods.Items {
		p, zone := &pods.Items[i], ""
		if name := p.Spec.NodeName; !asked[name] {
			asked[name] = true
			var n *corev1.Node
			switch n, err = client.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{}); {
			case err == nil:
				c.Nodes[name] = nodeFacts(n)
			case !apierrors.IsForbidden(err) && !apierrors.IsNotFound(err):
				return facts.Changes{}, fmt.Errorf("reading node %s: %w", name, err)
			}
		}
		if n := c.Nodes[p.Spec.NodeName]; n != nil {
			zone = n.Zone
		}
		if f := podFacts(p, zone, groups); f != nil {
			c.Pods[p.Name] = f
		}
	}
	return c, nil
}
