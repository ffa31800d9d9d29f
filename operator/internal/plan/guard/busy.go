package guard

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/util/jsonpath"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/workload"
)

// vetoTTL is how long a busy owner holds drains. Any status can get stuck, and then the policy decides alone.
const vetoTTL = time.Hour

// statusSign returns the sign that a field under an owner's status has one of the values.
func statusSign(path string, values ...string) v1alpha1.OwnerStatus {
	return v1alpha1.OwnerStatus{Path: ".status." + path, Values: values}
}

// conditionSign returns the sign that a field of one of an owner's conditions has the value.
func conditionSign(kind, field, value string) v1alpha1.OwnerStatus {
	return statusSign(fmt.Sprintf("conditions[?(@.type==%q)].%s", kind, field), value)
}

var (
	cloudNativePGBackup    = conditionSign("LastBackupSucceeded", "reason", "BackupStarted")
	crunchyManualBackup    = statusSign("pgbackrest.manualBackup.active", "1")
	crunchyScheduledBackup = statusSign("pgbackrest.scheduledBackups[*].active", "1")
)

func showsBackup(s v1alpha1.OwnerStatus) bool {
	return slices.Contains([]string{cloudNativePGBackup.Path, crunchyManualBackup.Path, crunchyScheduledBackup.Path}, s.Path)
}

// strongerVeto returns the stronger of two vetoes, or the first of two equal ones. A final veto is the strongest, since it never expires,
// and one for a backup is the weakest. Either may be nil.
func strongerVeto(first, second *v1alpha1.Reason) *v1alpha1.Reason {
	if first == nil || second == nil {
		return cmp.Or(first, second)
	}
	onlySecondIsFinal := second.Kind == v1alpha1.KindFinal && first.Kind != v1alpha1.KindFinal
	if onlySecondIsFinal || workload.IsBackup(first) {
		return second
	}
	return first
}

var openSearch = []v1alpha1.OwnerStatus{
	statusSign("phase", "UPGRADING"),
	statusSign(`componentsStatus[?(@.component=="RollingRestart")].status`, "InProgress"),
	// The operator 2.8 has no such phase, and another name for the restart.
	statusSign(`componentsStatus[?(@.component=="Upgrader")].status`, "Upgrading"),
	statusSign(`componentsStatus[?(@.component=="Restarter")].status`, "InProgress"),
}

// busyByDefault lists, by API group, how operators report a switchover, an upgrade or a backup. The values are the constants of each one's
// API. It omits states that an unready pod causes too, such as ECK's ApplyingChanges, Percona's initializing and MongoDB's Pending.
// config/rbac/rights.yaml has the RBAC rules for these kinds.
var busyByDefault = map[string][]v1alpha1.OwnerStatus{
	"postgresql.cnpg.io": {
		statusSign("phase", "Switchover in progress", "Failing over", "Upgrading cluster", "Upgrading Postgres major version", "Online upgrade in progress",
			"Primary instance is being restarted in-place", "Primary instance is being restarted without a switchover", "Promoting to primary cluster"),
		cloudNativePGBackup,
	},
	"elasticsearch.k8s.elastic.co":      {statusSign("inProgressOperations.upgrade.nodes[*].status", "PENDING", "DELETED"), statusSign("phase", "MigratingData")},
	"postgres-operator.crunchydata.com": {crunchyManualBackup, crunchyScheduledBackup},
	"acid.zalan.do":                     {statusSign("PostgresClusterStatus", "Updating")},
	"k8s.mariadb.com":                   {conditionSign("PrimarySwitched", "status", "False"), conditionSign("Updated", "reason", "Updating")},
	"opensearch.org":                    openSearch,
	"opensearch.opster.io":              openSearch,
	"clickhouse.altinity.com":           {statusSign("status", "InProgress")},
	"cassandra.datastax.com":            {conditionSign("Updating", "status", "True"), conditionSign("RollingRestart", "status", "True"), conditionSign("ReplacingNodes", "status", "True")},
	"scylla.scylladb.com":               {statusSign("upgrade.state", "PreHooks", "RolloutInit", "RolloutRun", "PostHooks")},
}

// KnowsStatusOf reports whether Assent knows by default when an operator of the API group is busy.
func KnowsStatusOf(group string) bool { return busyByDefault[group] != nil }

// addVeto writes why drains wait, and since when the owner is busy. After vetoTTL it removes the veto, and keeps that time.
// A final veto never expires.
func addVeto(in Input, g *v1alpha1.Guards) {
	g.Veto = in.Workload.veto
	if g.Veto == nil || g.Veto.Kind == v1alpha1.KindFinal {
		return
	}
	g.BusySince = new(metav1.NewTime(in.Now.Truncate(time.Second)))
	if in.Set != nil && in.Set.Spec.Guards.BusySince != nil {
		g.BusySince = in.Set.Spec.Guards.BusySince
	}
	if in.Now.Sub(g.BusySince.Time) >= vetoTTL {
		g.Veto = nil
	}
}

// Vetoes reports whether a drain has to wait for a busy owner now, even if the stand-in does not show that yet. Learn must have been called.
func (w *Workload) Vetoes(standIn *v1alpha1.LiStatefulSet) bool {
	g := standIn.Spec.Guards
	return w.veto != nil && !vetoTimedOut(g)
}

// vetoTimedOut reports whether the owner has been busy for vetoTTL. addVeto then removes the veto and keeps BusySince.
func vetoTimedOut(g *v1alpha1.Guards) bool { return g.Veto == nil && g.BusySince != nil }

// VetoesNearDeadline is Vetoes for a pod whose node is near its drain deadline. A backup does not hold the drain then.
func (w *Workload) VetoesNearDeadline(standIn *v1alpha1.LiStatefulSet) bool {
	return !workload.IsBackup(w.veto) && w.Vetoes(standIn)
}

func apiGroupOf(owner metav1.OwnerReference) string {
	return schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind).Group
}

// hasBusyDefaults reports whether busyByDefault covers the owner's API group.
func hasBusyDefaults(owner metav1.OwnerReference) bool {
	_, known := busyByDefault[apiGroupOf(owner)]
	return known
}

// vetoOfOwner returns why a drain waits for an owner, or nil. busyWhen is the Policy's, and replaces the defaults unless it is nil.
func vetoOfOwner(o Owner, busyWhen []v1alpha1.OwnerStatus) *v1alpha1.Reason {
	var veto *v1alpha1.Reason
	for _, object := range o.Chain {
		signs := busyWhen
		if busyWhen == nil {
			signs = busyByDefault[object.GroupVersionKind().Group]
		}
		for _, s := range signs {
			veto = strongerVeto(veto, vetoFor(object, s))
		}
	}
	// A missing permission holds drains only if the Policy sets spec.busyWhen. The shipped roles lack it for unknown operators.
	if o.Forbidden != "" && len(busyWhen) > 0 {
		return strongerVeto(veto, &v1alpha1.Reason{Code: acmrequest.CodeOwnerBusy, Kind: v1alpha1.KindFinal, Message: fmt.Sprintf(
			"Assent's operator may not read the status that the Policy's spec.busyWhen is about; the platform team can allow it to get %s", o.Forbidden)})
	}
	return veto
}

// vetoFor returns the veto for an owner whose status shows the sign, and otherwise nil.
func vetoFor(object *unstructured.Unstructured, s v1alpha1.OwnerStatus) *v1alpha1.Reason {
	value := matchingValue(object, s)
	if value == "" {
		return nil
	}
	veto := &v1alpha1.Reason{Code: acmrequest.CodeOwnerBusy, Message: fmt.Sprintf(
		"%s %s is busy: %s is %q; the drain waits until that ends, for at most an hour", object.GetKind(), object.GetName(), s.Path[1:], value)}
	if showsBackup(s) {
		veto.Subject = workload.SubjectBackup
	}
	return veto
}

// matchingValue returns the one of the sign's values that the object's status has, or "" if it has none.
func matchingValue(object *unstructured.Unstructured, s v1alpha1.OwnerStatus) string {
	path, err := parsePath(s.Path)
	if err != nil {
		return "" // CheckBusyWhen reports the error
	}
	// A Policy may read nothing of an owner but its status.
	found, _ := path.FindResults(map[string]any{"status": object.Object["status"]}) //nolint:errcheck // a status of another shape does not show it
	for _, v := range slices.Concat(found...) {
		if text := fmt.Sprint(v.Interface()); slices.Contains(s.Values, text) {
			return text
		}
	}
	return ""
}

// parsePath parses a JSONPath into an owner's status. It rejects any other path.
func parsePath(text string) (*jsonpath.JSONPath, error) {
	// Braces would begin a template, and .. searches the whole status once for each time that it is written.
	if !strings.HasPrefix(text, ".status.") || strings.ContainsAny(text, "{}") || strings.Contains(text, "..") {
		return nil, fmt.Errorf("%q must begin with .status. and have neither braces nor two dots in a row", text)
	}
	path := jsonpath.New("").AllowMissingKeys(true)
	return path, path.Parse("{" + text + "}")
}

// CheckBusyWhen finds the first mistake in a Policy's spec.busyWhen.
func CheckBusyWhen(all []v1alpha1.OwnerStatus) error {
	for i, s := range all {
		if _, err := parsePath(s.Path); err != nil {
			return fmt.Errorf("spec.busyWhen[%d].path: %w; write a JSONPath such as .status.phase", i, err)
		}
	}
	return nil
}
