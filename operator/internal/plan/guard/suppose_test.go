package guard

import (
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
)

func TestSuppose(t *testing.T) {
	of := func(image string) *Workload {
		return statefulSet(t, func(s *appsv1.StatefulSet) {
			s.Spec.Template.Spec.Containers = []corev1.Container{{Name: "main", Image: image}}
		})
	}
	in := running(of("db:2"))
	settle(t, &in)
	history := map[string][]byte{"db-old": []byte(`{"spec": {"template": {"$patch": "replace",
		"metadata": {"labels": {"app": "db"}}, "spec": {"containers": [{"name": "main", "image": "db:1", "resources": {}}]}}}}`)}
	for image, want := range map[string]string{"db:1": "db-old", "db:2": "db-a", "db:3": NextRevision("db")} {
		set, _ := Suppose(in.Set, in.Workload.statefulSet, of(image), history)
		require.Equal(t, want, set.Spec.Guards.Revision, image)
	}
}
