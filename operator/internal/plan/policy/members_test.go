package policy

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

var (
	answers = Sight{Asks: true, Members: []v1alpha1.PolicyMember{{Pod: "db-0", Visible: true}}}
	refuses = Sight{Asks: true, Members: []v1alpha1.PolicyMember{{Pod: "db-0", Message: "wrong password"}}, Advice: "write this"}
)

func lookAtDB() Look {
	return Look{Sets: []v1alpha1.LiStatefulSet{{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db"}}}, Now: time.Unix(1e9, 0)}
}

// after takes the next look when it is due, and words the condition.
func (l *Look) after(s Sight) string {
	l.Now, l.Troubled, l.Sight = l.Now.Add(l.Again()), l.Trouble(), s
	set := &l.Sets[0]
	set.Status = l.Status(set, nil)
	for _, c := range set.Status.Conditions {
		return string(c.Status) + " " + c.Message
	}
	return "absent"
}

func TestTheConditionTellsWhatLasts(t *testing.T) {
	l := lookAtDB()
	require.Equal(t, "absent", l.after(Sight{Silent: true}))
	require.Contains(t, l.after(Sight{Asks: true}), "Unknown")
	for _, s := range []Sight{answers, refuses, refuses, answers, {Asks: true}, {Silent: true}, refuses, refuses} {
		require.Contains(t, l.after(s), "True")
	}
	require.Equal(t, "False the ACM cannot see 1 of 1 members; db-0: wrong password; write this", l.after(refuses))
	require.Contains(t, l.after(answers), "True")
	require.Equal(t, "absent", l.after(Sight{}))
}

func TestAGrantGetsTime(t *testing.T) {
	l, s := lookAtDB(), refuses
	s.Forbidden = true
	for range grantPatience / time.Second {
		require.Contains(t, l.after(s), "Unknown")
	}
	require.Contains(t, l.after(s), "False")
}

func TestOnlySecretsOfThePodsAreGranted(t *testing.T) {
	from := corev1.EnvFromSource{SecretRef: &corev1.SecretEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: "own"}}}
	pods := []corev1.Pod{{Spec: corev1.PodSpec{Containers: []corev1.Container{{EnvFrom: []corev1.EnvFromSource{from}}}}}}
	l, own := Look{Sight: answers}, []string{"own"}
	require.Empty(t, l.granted(own, pods), "the ACM wants it no more")
	l.Secrets = []string{"foreign", "own"}
	require.Equal(t, own, l.granted(nil, pods))
	require.Equal(t, own, Look{Sight: Sight{Asks: true}}.granted(own, nil), "the only pod restarts")
	require.Empty(t, Look{}.granted(own, pods), "another policy decides")
	l.Secrets = strings.Split("abcdefghijklmnopq", "")
	require.Equal(t, l.Secrets[:maxSecrets], l.granted(l.Secrets, nil))
}

func TestMembersOfOtherStatefulSetsAreNamed(t *testing.T) {
	l := lookAtDB()
	set := func(name, release string) metav1.PartialObjectMetadata {
		return metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"app.kubernetes.io/instance": release}}}
	}
	l.StatefulSets = []metav1.PartialObjectMetadata{set("arbiter", "b"), set("db", "a"), set("replicas", "a")}
	for member, want := range map[string]string{
		"arbiter-0.arbiter.shop.svc:27017": "arbiter", "rabbit@arbiter-12.x": "arbiter", "10.0.0.7:6379": "replicas", "db-3": "", "far-0.example.com": "",
	} {
		if l.Outside = []string{member}; want == "" {
			require.Empty(t, l.outside(), member)
			continue
		}
		require.Regexp(t, "^StatefulSet "+want+" is outside application db.*"+member+"; run: kubectl assent scan -n shop$", l.outside())
	}
}
