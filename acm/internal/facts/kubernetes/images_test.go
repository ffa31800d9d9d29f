package kubernetes

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"
)

func TestImages(t *testing.T) {
	s := &Source{pods: cache.NewSharedIndexInformer(nil, &corev1.Pod{}, 0, cache.Indexers{
		byApplication: func(o any) ([]string, error) { return applicationKeys(o.(*corev1.Pod)), nil },
	})}
	s.KeepImages()
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db-0", Labels: map[string]string{labelApplication: "db"}},
		Spec: corev1.PodSpec{
			InitContainers: []corev1.Container{{Name: "init", Image: "setup:1"}},
			Containers:     []corev1.Container{{Name: "main", Image: "db:1", Ports: []corev1.ContainerPort{{Name: "client", ContainerPort: 2379}}}},
		},
	}
	once, err := s.trimPod(pod)
	require.NoError(t, err)
	twice, err := s.trimPod(once)
	require.NoError(t, err)
	require.Equal(t, once, twice, "client-go may transform an object again")
	require.Equal(t, portsByName(pod), portsByName(once.(*corev1.Pod)))
	require.NoError(t, s.pods.GetStore().Add(once))
	require.Equal(t, map[string]map[string]string{"db-0": {"init": "setup:1", "main": "db:1"}}, s.Images("shop", "db"))
	require.Empty(t, s.Images("other", "db"))
}
