package simulation

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/acm/inprocess"
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/simulation/apiserver"
	"assent.dev/assent/test/simulation/kubernetes"
)

const (
	// idleAfter is how long the operator must write nothing until the next event, and maxRest how long that event waits at most.
	idleAfter = withdrawalTakes + time.Second
	maxRest   = 90 * time.Second
	// restartTakes is how long a crashed operator or an emptied member stays down.
	restartTakes = 3 * time.Second
)

// searchBundles has a policy for each data model. Two are derived from the bundle default, and let an empty member rejoin.
// The database has no quorum, so that one of two members may stop.
var searchBundles = sync.OnceValues(func() (*inprocess.ACM, error) {
	return loadBundles(func(dir string) error {
		const guard = `"guard": {`
		const declares = guard + `"data": "on_disk", "rejoins_empty": "always", `
		return errors.Join(
			os.RemoveAll(filepath.Join(dir, "etcd")),
			deriveBundle(dir, string(withFacts),
				guard, `"caught_up": true, `+declares, `"collectors": {`, `"collectors": {"etcd": {"max_age_seconds": 5}, `),
			deriveBundle(dir, string(declaredReplicas), guard, declares),
		)
	})
})

// deriveBundle writes the bundle default under the name, with each old text replaced by its new one.
func deriveBundle(dir, name string, oldNew ...string) error {
	replacer := strings.NewReplacer(append(oldNew, "default", name)...)
	errs := []error{os.MkdirAll(filepath.Join(dir, name), 0o700)}
	for _, file := range []string{".manifest", "data.json", "policy.rego"} {
		text, err := os.ReadFile(filepath.Join(dir, "default", file))
		errs = append(errs, err, os.WriteFile(filepath.Join(dir, name, file), []byte(replacer.Replace(string(text))), 0o600))
	}
	return errors.Join(errs...)
}

// historyRun plays one history.
type historyRun struct {
	*World
	ctx    context.Context
	past   history
	oracle *oracle
	db     *database
	// replicas is the size that the team wants, and lastNode the number in the name of the newest node.
	replicas, lastNode int
	// isCrowded is true while the nodes without a disk take no pod.
	isCrowded bool
	// isOperatorOff is true from operator-down until operator-up.
	isOperatorOff bool
	// vanished has when each node was deleted whose pods still exist.
	vanished map[string]time.Time
	// failure is the oracle's violation, or why the simulator cannot go on.
	failure string
}

// beginHistory returns a healthy application that has acknowledged its first keys.
func beginHistory(t *testing.T, s setup, seed uint64) *historyRun {
	policy := string(s.model)
	if s.model == distinctKeys {
		policy = "default"
	}
	r := &historyRun{World: beginWith(t, seed, policy, searchBundles), ctx: t.Context(), past: history{setup: s, seed: seed}}
	r.replicas = s.members
	r.lastNode = machines - 1
	r.vanished = map[string]time.Time{}
	r.oracle = &oracle{w: r.World}
	r.db = &database{w: r.World, oracle: r.oracle, model: s.model, hidesHistory: s.has(lacksIDs), hidesPosition: s.has(lacksOffsets)}
	if s.has(hasShards) {
		r.db.shards = newShards()
	}
	if s.has(isAutoscaled) {
		r.drainers = []string{"karpenter"}
		r.handOver()
	}
	r.app.collect = r.db.collect
	r.nodes.reportsStarts = true
	r.addStorage().stuck = true // the database of the search fills the volumes
	r.describeVolume = r.provisionDisk
	if s.kind == labeledSet {
		r.addKubernetes(r.ctx, kubernetes.UnavailableFirst)
	} else {
		r.API.Hooks.Mutate = protectPVC
	}
	r.API.Hooks.Admit = r.admitWrite
	r.API.Hooks.Stored = r.storedWrite
	r.Clock.Step(approvalsLast)
	r.applySet()
	r.runUntil(maxRest, func() bool { return r.isHealthy() && r.settled() == nil })
	if !r.isHealthy() {
		t.Fatalf("%s does not start:\n%s", s, r.Tail(60))
	}
	r.db.write()
	r.waitUntilIdle()
	return r
}

func protectPVC(_ string, o client.Object) {
	if _, isPVC := o.(*corev1.PersistentVolumeClaim); isPVC {
		o.SetFinalizers([]string{pvcProtection})
	}
}

func (r *historyRun) provisionDisk(volume *corev1.PersistentVolume, pvc *corev1.PersistentVolumeClaim, node *corev1.Node) {
	d := &disk{volume: volume.Name, pvc: pvc.Name, keys: sets.New[int]()}
	isFirst := !slices.ContainsFunc(r.oracle.disks, func(other *disk) bool { return other.pvc == pvc.Name })
	if r.past.has(hasNetworkPV) && pvc.Name == "data-db-0" && isFirst {
		network.describe(volume, node)
	} else {
		localByHostname.describe(volume, node)
		d.node = node.Name
	}
	r.oracle.disks = append(r.oracle.disks, d)
}

// admitWrite replaces the invariants of grants by the oracle. Other tests check those, and they forbid what people do here.
func (r *historyRun) admitWrite(wr apiserver.Write) error {
	if err := (kubernetes.Admission{API: r.API}).Admit(wr); err != nil {
		return err
	}
	isPlainKubernetes := r.past.kind == labeledSet && !r.isGuarded()
	pvc, isPVC := wr.Before.(*corev1.PersistentVolumeClaim)
	switch {
	case ofOperator(wr), wr.Actor == apiserver.GarbageCollector && !isPlainKubernetes:
		r.oracle.beforeWrite(wr)
	case isPVC && wr.Verb == apiserver.Delete && pvc.DeletionTimestamp == nil:
		if d := r.oracle.diskOf(pvc.Spec.VolumeName); d != nil {
			r.oracle.noteLoss(d)
			d.isGivenUp = true
		}
	}
	return nil
}

func (r *historyRun) storedWrite(wr apiserver.Write) error {
	if ofOperator(wr) {
		r.oracle.afterWrite(wr)
	}
	return r.stored(wr)
}

// isGuarded reports whether a StatefulSet has the label, and Assent is not suspended.
func (r *historyRun) isGuarded() bool {
	all := r.API.Objects(kubernetes.StatefulSetKind)
	return len(all) > 0 && all[0].GetLabels()[v1alpha1.LabelPolicy] != "" && !r.suspended
}

// applySet creates the set from the team's manifest.
func (r *historyRun) applySet() {
	set := kubernetes.NewStatefulSet(namespace, setName)
	template := &set.Spec.Template
	localByHostname.addTo(&template.Spec, "data")
	if r.past.has(hasTwoPVCs) {
		localByHostname.addTo(&template.Spec, "wal")
		second := set.Spec.VolumeClaimTemplates[0].DeepCopy()
		second.Name = "wal"
		set.Spec.VolumeClaimTemplates = append(set.Spec.VolumeClaimTemplates, *second)
	}
	if !r.past.has(sharesNodes) {
		term := corev1.PodAffinityTerm{TopologyKey: corev1.LabelHostname, LabelSelector: set.Spec.Selector}
		template.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{term}}}
	}
	if r.past.kind == labeledSet {
		r.applyStatefulSet(set)
		return
	}
	raw, err := json.Marshal(template)
	r.nodes.must(err)
	r.createSet(r.ctx, setName, int32(r.replicas), "v1", func(s *v1alpha1.LiStatefulSetSpec) {
		s.Template.Raw = raw
		if r.past.has(hasTwoPVCs) {
			s.VolumeClaimTemplates = append(s.VolumeClaimTemplates, v1alpha1.VolumeClaimTemplate{Name: "wal"})
		}
		if r.past.has(deletesPVCs) {
			s.Retention = &v1alpha1.Retention{WhenScaled: v1alpha1.RetentionDelete}
		}
		if r.past.has(removesFirst) {
			s.Swap = &v1alpha1.Swap{Order: v1alpha1.RemoveFirst}
		}
	})
}

func (r *historyRun) applyStatefulSet(set *appsv1.StatefulSet) {
	r.nodes.placesByOrdinal = true
	set.Labels = map[string]string{v1alpha1.LabelPolicy: r.policy}
	set.Spec.Replicas = new(int32(r.replicas))
	set.Spec.PodManagementPolicy = appsv1.ParallelPodManagement
	if r.past.has(deletesPVCs) {
		set.Spec.PersistentVolumeClaimRetentionPolicy.WhenScaled = kubernetes.Delete
	}
	if r.past.has(rebuildsLost) {
		set.Annotations = map[string]string{"assent.dev/disruption.lostDisk": "Rebuild"}
	}
	r.nodes.must(r.user.Create(r.ctx, set))
}

// isHealthy reports whether just the wanted number of members run, and have caught up.
func (r *historyRun) isHealthy() bool {
	isBehind := func(s server) bool { return r.db.model == withFacts && !r.db.hasCaughtUp(s) }
	return len(r.db.running) == r.replicas && !slices.ContainsFunc(r.db.running, isBehind)
}

// tick is one step of the simulator, after which the oracle looks.
func (r *historyRun) tick() {
	r.Step(r.ctx)
	r.collectOrphans()
	r.db.follow()
	r.reportVisibleMembers()
	r.oracle.dateLosses(r.db.running)
	r.oracle.check()
	if r.failure == "" {
		r.failure = r.oracle.violation
	}
	if r.failure == "" && len(r.watch.violations) > 0 {
		r.failure = r.watch.violations[0]
	}
}

// reportVisibleMembers stands in for the controller policy, which the simulator does not run.
func (r *historyRun) reportVisibleMembers() {
	set := r.set()
	if r.db.model != withFacts || len(r.db.running) == 0 || set == nil || meta.IsStatusConditionTrue(set.Status.Conditions, v1alpha1.ConditionMembersVisible) {
		return
	}
	set = set.DeepCopy()
	set.Status.Conditions = append(set.Status.Conditions, metav1.Condition{
		Type: v1alpha1.ConditionMembersVisible, Status: metav1.ConditionTrue, Reason: "Visible", LastTransitionTime: metav1.NewTime(r.Clock.Now()),
	})
	r.nodes.must(r.API.Client("policy-controller").Status().Update(r.ctx, set))
}

// runUntil ticks until the condition holds, the time is over, or the history has failed.
func (r *historyRun) runUntil(limit time.Duration, condition func() bool) {
	end := r.Clock.Now().Add(limit)
	for r.failure == "" && r.Clock.Now().Before(end) && !condition() {
		r.tick()
	}
}

func (r *historyRun) waitUntilIdle() {
	version := r.API.Version()
	changed := r.Clock.Now()
	r.runUntil(maxRest, func() bool {
		if version != r.API.Version() {
			version = r.API.Version()
			changed = r.Clock.Now()
		}
		return r.Clock.Since(changed) > idleAfter
	})
}

// applies reports whether the event can happen now.
func (r *historyRun) applies(e incident) bool {
	v := verbNamed(e.verb)
	return v != nil && slices.Contains(v.targets(r), e.target)
}

// play lets an event happen that applies, and runs the simulator until the next one is due.
func (r *historyRun) play(e incident) {
	if r.failure != "" {
		return
	}
	defer func() {
		if cause := recover(); cause != nil {
			r.failure = fmt.Sprintf("panic: %v\n%s", cause, debug.Stack())
		}
	}()
	r.past.events = append(r.past.events, e)
	r.note("EVENT %s", e)
	wasAway := r.operatorAway && !r.isOperatorOff
	verbNamed(e.verb).do(r, e.target)
	switch {
	case r.isOperatorOff:
	case wasAway:
		r.restartOperator()
	case r.operatorAway:
		return // it misses the next event
	}
	for range e.haste {
		r.tick()
	}
	if e.haste == 0 && e.verb != "write" {
		r.waitUntilIdle()
		r.endConsentsToScaleIn()
		r.endOverrides()
	}
}

// restartOperator brings a crashed operator back, which crashes once more after one of its next writes.
func (r *historyRun) restartOperator() {
	r.runUntil(restartTakes, func() bool { return false })
	r.operatorAway = false
	r.crashAfter = r.writes + 1 + r.Rand.IntN(15)
}

// replay plays the history. It returns false if one of its events does not apply.
func replay(t *testing.T, h history) (*historyRun, bool) {
	r := beginHistory(t, h.setup, h.seed)
	for _, e := range h.events {
		if r.failure == "" && !r.applies(e) {
			return r, false
		}
		r.play(e)
	}
	return r, true
}

// report tells a failure, its history, and how to replay it.
func (r *historyRun) report() string {
	return fmt.Sprintf("%s.\n%s\nReplay it with: ASSENT_HISTORY='%s' go test ./test/simulation -run TestHistorySearch", r.failure, r.past.inWords(), r.past)
}
