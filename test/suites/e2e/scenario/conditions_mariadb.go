package scenario

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"

	"assent.dev/assent/test/harness/record"
	"assent.dev/assent/test/harness/wait"
)

// mariaDBTroubles are the Troubles of MariaDB's samples.
func mariaDBTroubles() []Trouble {
	return []Trouble{
		{"joining", labeledSample("galera").readyWhileCopying(), func(r *Run) []Life {
			return []Life{{"the label", r.labelAlone, 0}, {"a member that copies its data only needs time", r.waitsForJoiner, 1}}
		}},
		{"own_cluster", labeledSample("galera").withThreeClusters(), func(r *Run) []Life {
			return []Life{{"the members without rows give way, and the release joins them", r.joinsClusters, 0}}
		}},
		{"stopped", labeledSample("mysql-replication"), func(r *Run) []Life {
			return []Life{
				{"a replica that lacked a table before the label is rebuilt at a price", r.rebuildsUnprovenReplica, 0},
				{"one whose copies are on record is rebuilt without", r.rebuildsProvenReplica, 0},
				{"a replica that somebody has stopped is started", r.startsReplica, 0},
			}
		}},
	}
}

// fullCopyFile in a member's volume makes it need a full copy when it starts, and keeps its pod Ready meanwhile.
const fullCopyFile = "full-copy"

// readyWhileCopying is Galera with a probe that passes during a state transfer, as in several charts.
func (l Labeled) readyWhileCopying() Labeled {
	l.tune = func(set *appsv1.StatefulSet) {
		const file = "/var/lib/mysql/" + fullCopyFile
		server := &set.Spec.Template.Spec.Containers[0]
		server.Args[0] = "test ! -e " + file + " || rm -f /var/lib/mysql/data/grastate.dat\n" + server.Args[0]
		probe := server.ReadinessProbe.Exec
		probe.Command[2] = "test -e " + file + " || " + probe.Command[2]
	}
	return l
}

// stallCopies makes the next member that starts need a full copy, which ends only after resume. A donor's mariabackup waits while
// another session is in a backup stage.
func (r *Run) stallCopies(ctx context.Context) (resume func() error, err error) {
	var undo []func() error
	resume = func() (err error) {
		for _, step := range undo {
			err = errors.Join(err, step())
		}
		return err
	}
	for pod, address := range r.rec.Addresses(r.app.Port) {
		volume, err := r.volumeOf(ctx, pod)
		if err != nil {
			return resume, err
		}
		db, err := record.OpenMySQL(address, "root", password)
		if err != nil {
			return resume, err
		}
		file := filepath.Join(volume, fullCopyFile)
		undo = append(undo, func() error {
			_ = db.Close() // the joiner's session has ended with its old pod
			return os.Remove(file)
		})
		if err := errors.Join(os.WriteFile(file, nil, 0o644), execAll(ctx, db, "BACKUP STAGE START")); err != nil {
			return resume, err
		}
	}
	return resume, nil
}

// copyLasts is longer than why waits before it doubts a member that has just started.
const copyLasts = 25 * time.Second

func (r *Run) waitsForJoiner(ctx context.Context) error {
	resume, err := r.stallCopies(ctx)
	if err == nil {
		err = r.advisesWaiting(ctx)
	}
	if err := errors.Join(err, resume()); err != nil {
		return err
	}
	return r.rolledOneAtATime(ctx, 3)
}

// advisesWaiting starts a rollout, and requires that why advises nothing else while the first member copies its data.
func (r *Run) advisesWaiting(ctx context.Context) error {
	if err := r.kubectl(ctx, "set env statefulset galera RELEASE=good"); err != nil {
		return err
	}
	if err := r.showsCondition(ctx, "joining"); err != nil {
		return err
	}
	joiner := r.rec.Stops()[0].Pod
	if err := errors.Join(r.kubectl(ctx, "wait pod/"+joiner+" --for=condition=Ready --timeout="+longestPart.String()), r.showWhy(ctx, "")); err != nil {
		return err
	}
	err := wait.Holds(ctx, copyLasts, func(ctx context.Context) error {
		said, err := r.s.Shell(ctx, "kubectl assent why galera; (($? != 1))")
		if err == nil && (!strings.Contains(said, "Waiting helps: "+joiner+" is joining") || strings.Contains(said, "undo")) {
			err = fmt.Errorf("why says:\n%s", said)
		}
		return err
	})
	return errors.Join(err, r.showWhy(ctx, ""), r.checkStops(1, joiner))
}

// withThreeClusters is Galera with a script that begins a cluster in each pod, until its template has JOINS. Its update strategy is that of
// most charts.
func (l Labeled) withThreeClusters() Labeled {
	l.tune = func(set *appsv1.StatefulSet) {
		set.Spec.UpdateStrategy = appsv1.StatefulSetUpdateStrategy{Type: appsv1.RollingUpdateStatefulSetStrategyType}
		server := &set.Spec.Template.Spec.Containers[0]
		server.Args[0] = `test -n "$JOINS" || begin=--wsrep-new-cluster` + "\n" + server.Args[0]
	}
	return l
}

// joinsClusters begins with the label, since the rows cannot be read back from each member before the end. Only galera-0 has the table.
func (r *Run) joinsClusters(ctx context.Context) error {
	r.outage = true
	if err := r.labelForTeam(ctx); err != nil {
		return err
	}
	if err := r.kubectl(ctx, "set env statefulset galera JOINS=yes"); err != nil {
		return err
	}
	if err := r.takeRisk(ctx, "galera-0 is at", "delete pod galera-1", "only on galera-1, galera-2 is lost"); err != nil {
		return err
	}
	return errors.Join(r.finishesRollout(ctx), r.checkStops(3, "galera-0"), r.isStillGuarded(ctx))
}

// showsCondition waits until the set's status has a member's condition with that name.
func (r *Run) showsCondition(ctx context.Context, name string) error {
	return r.shows(ctx, []string{"get", "lss", "--output=jsonpath={.items[*].status.memberConditions[*].name}"}, name)
}

// The broken replica holds the steps of the other one.
const (
	brokenReplica = "mysql-replication-1"
	otherReplica  = "mysql-replication-2"
)

// runOn runs statements as root, in one session.
func (r *Run) runOn(ctx context.Context, pod string, statements ...string) error {
	db, err := record.OpenMySQL(r.rec.Addresses(r.app.Port)[pod], "root", password)
	if err != nil {
		return err
	}
	db.SetMaxOpenConns(1)
	r.rec.Say("-- on %s: %s", pod, strings.Join(statements, "; "))
	return errors.Join(execAll(ctx, db, statements...), db.Close())
}

// holdsDrain requests the eviction of the other replica, which has to wait. It returns that replica's node.
func (r *Run) holdsDrain(ctx context.Context, condition string) (node string, _ error) {
	if err := r.showsCondition(ctx, condition); err != nil {
		return "", err
	}
	pod, err := r.pod(ctx, otherReplica)
	if err != nil {
		return "", err
	}
	// The request stays open while the node is cordoned.
	return pod.Spec.NodeName, r.shell(ctx, "! kubectl drain "+pod.Spec.NodeName+" --timeout=2s")
}

func (r *Run) startsReplica(ctx context.Context) error {
	r.outage = true // the stopped replica is no copy
	if err := r.runOn(ctx, brokenReplica, "STOP REPLICA"); err != nil {
		return err
	}
	node, err := r.holdsDrain(ctx, "replication_stopped")
	if err != nil {
		return err
	}
	told, err := r.awaitFinding(ctx, brokenReplica+" has stopped replicating")
	if err := errors.Join(err, r.checkStops(0, "")); err != nil {
		return err
	}
	if err := r.runSQLAsTold(ctx, told, brokenReplica); err != nil {
		return err
	}
	return errors.Join(r.endsDrain(ctx, node), r.checkStops(1, otherReplica))
}

func (r *Run) endsDrain(ctx context.Context, node string) error {
	return r.settles(ctx, "drain "+node+" --timeout="+longestPart.String(), "uncordon "+node)
}

// runSQLAsTold runs the first command of why beside the pod, with the address and the password as arguments. The PATH of the test's shell
// lacks Debian's client.
func (r *Run) runSQLAsTold(ctx context.Context, told toldCause, pod string) error {
	inPod, err := told.commandInPod(pod)
	if err != nil {
		return err
	}
	host, _, _ := strings.Cut(r.rec.Addresses(r.app.Port)[pod], ":")
	return r.shell(ctx, "/usr/bin/"+strings.Replace(inPod, " -p ", " -p"+password+" -h "+host+" ", 1))
}

// dropsTable makes the broken replica stop with error 1146 at the next write.
func (r *Run) dropsTable(ctx context.Context) error {
	r.outage = true // that replica is no copy
	return r.runOn(ctx, brokenReplica, "SET sql_log_bin = 0", "DROP TABLE app.writes")
}

// rebuildsUnprovenReplica needs the consent, since a primary that has returned empty causes the same error.
func (r *Run) rebuildsUnprovenReplica(ctx context.Context) error {
	if err := errors.Join(r.dropsTable(ctx), r.addTeam(ctx), r.allowRebuilds(ctx)); err != nil {
		return err
	}
	return r.rebuildsForDrain(ctx, func() error {
		return r.takeRisk(ctx, "error 1146", "--accept-data-loss", "data that only "+brokenReplica+" has is lost")
	})
}

func (r *Run) rebuildsProvenReplica(ctx context.Context) error {
	record := []string{"get", "spod", brokenReplica, `--output=jsonpath={.metadata.annotations.assent\.dev/copies}`}
	other, err := r.pod(ctx, otherReplica)
	if err != nil {
		return err
	}
	// The other replica has just restarted, and counts as a copy from then on.
	if err := errors.Join(r.shows(ctx, record, string(other.UID)), r.dropsTable(ctx)); err != nil {
		return err
	}
	return r.rebuildsForDrain(ctx, func() error { return r.followWhy(ctx, "error 1146", "assent rebuild") })
}

// rebuildsForDrain requires that the broken replica holds a drain until one command has rebuilt it.
func (r *Run) rebuildsForDrain(ctx context.Context, followWhy func() error) error {
	node, err := r.holdsDrain(ctx, "needs_rebuild")
	if err != nil {
		return err
	}
	if err := errors.Join(r.checkStops(0, ""), followWhy()); err != nil {
		return err
	}
	return errors.Join(r.endsDrain(ctx, node), r.runOn(ctx, brokenReplica, "SELECT COUNT(*) FROM app.writes"))
}
