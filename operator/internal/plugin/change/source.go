package change

import (
	"context"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plugin/report"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// source is the object in which users write a set's desired state: the LiStatefulSet itself, or a guarded workload.
type source interface {
	// setPaused sets the pause mode. nil removes it.
	setPaused(ctx context.Context, mode any) error
	// restartPods restarts the named pods, or all if none is named.
	restartPods(ctx context.Context, pods []string) error
	listRevisions(ctx context.Context) ([]pastRevision, error)
	// rollBack writes the fields of the spec, and rolls back to the revision unless that is nil. It returns a further note for the user.
	rollBack(ctx context.Context, to *pastRevision, fields object) (string, error)
	cancelUndo(ctx context.Context) error

	liveObject(ctx context.Context) (client.Object, error)
	// emptyObject returns an empty object of the source's kind, and the type of patch that kubectl sends for it.
	emptyObject() (client.Object, types.PatchType)
	// simulateEdit returns the set as it would be if the live object were replaced by the edited one.
	simulateEdit(live, edited client.Object, history []pastRevision) (report.Edit, error)
}

func (e Editor) sourceOf(set *snapshot.Set) source {
	if workload.Of(set.LiStatefulSet).Creates() {
		return ownSource{e, set}
	}
	return guardedSource{e, set}
}
