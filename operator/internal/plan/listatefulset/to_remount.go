package listatefulset

import (
	"fmt"
	"hash/crc32"
	"regexp"
	"time"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// onlineGrowth is how long a node gets to grow a file system that is in use. A kubelet tries at the Pod's next sync, within about
// its syncFrequency of one minute. A PVC does not tell whether its driver can do that.
const onlineGrowth = 3 * time.Minute

// remountID is the restart id for volumes that grow. It has a checksum of their sizes, so that a pod restarts once for a size
// even if that does not help, and one of the id in spec.restart, whose place it takes.
var remountID = regexp.MustCompile(`^grow-([0-9a-f]{8})-([0-9a-f]{8})$`)

// remounts are the pods whose file systems grow only when they are mounted again.
type remounts struct {
	// sizes has the checksum of each pod that is due, by index.
	sizes map[int32]string
	// next is when another pod is due; zero for never.
	next time.Time
}

func toRemounts(in Input, s desired) remounts {
	out, growing := remounts{sizes: map[int32]string{}}, map[string]*corev1.PersistentVolumeClaim{}
	for i := range in.Claims {
		c := &in.Claims[i]
		if has, bound := c.Status.Capacity[corev1.ResourceStorage]; bound && has.Cmp(*c.Spec.Resources.Requests.Storage()) < 0 {
			growing[c.Name] = c
		}
	}
	if len(growing) == 0 {
		return out
	}
	for index, p := range s.statefulPods {
		switch since, waits := waitsForMount(p, growing); {
		case !waits:
		case in.Now.Before(since.Add(onlineGrowth)):
			out.next = earlier(out.next, since.Add(onlineGrowth))
		default:
			sizes := ""
			for i := range p.Spec.Claims {
				sizes += p.Spec.Claims[i].Spec.Resources.Requests.Storage().String() + " "
			}
			out.sizes[index] = checksum(sizes)
		}
	}
	return out
}

// waitsForMount says since when all of a pod's PVCs that grow wait for their node only. Then one restart serves them all.
func waitsForMount(p *v1alpha1.StatefulPod, growing map[string]*corev1.PersistentVolumeClaim) (since time.Time, waits bool) {
	for i, name := range statefulpod.ClaimNames(p) {
		c := growing[name]
		if c == nil {
			continue
		}
		pending := resizePending(c)
		if pending == nil || !c.Spec.Resources.Requests.Storage().Equal(*p.Spec.Claims[i].Spec.Resources.Requests.Storage()) {
			return time.Time{}, false
		}
		if waits = true; pending.LastTransitionTime.After(since) {
			since = pending.LastTransitionTime.Time
		}
	}
	return since, waits
}

// resizePending is the condition by which a PVC says that its volume has grown, and its file system has not; nil without one.
func resizePending(c *corev1.PersistentVolumeClaim) *corev1.PersistentVolumeClaimCondition {
	for i := range c.Status.Conditions {
		if found := &c.Status.Conditions[i]; found.Type == corev1.PersistentVolumeClaimFileSystemResizePending && found.Status == corev1.ConditionTrue {
			return found
		}
	}
	return nil
}

// restart gives a pod's restart id. Apart from its volumes it would be id. Asked is that of spec.restart, if that names the pod.
func (r remounts) restart(p *v1alpha1.StatefulPod, id, asked string) string {
	approved := remountID.FindStringSubmatch(p.Spec.Restart)
	// A restart for volumes that was approved also stands for spec.restart. One that was not approved is dropped here, and
	// comes back below while it is needed.
	if asked == "" && remountID.MatchString(id) || asked != "" && approved != nil && approved[2] == checksum(asked) {
		id = p.Spec.Restart
	}
	if sizes, due := r.sizes[p.Spec.Index]; due && !(id == p.Spec.Restart && approved != nil && approved[1] == sizes) {
		return fmt.Sprintf("grow-%s-%s", sizes, checksum(asked))
	}
	return id
}

func checksum(text string) string { return fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(text))) }
