package change

import (
	"context"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plugin/report"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// source is the object in which users write what they want of a set: the LiStatefulSet itself, or a guarded workload.
type source interface {
	pause(ctx context.Context, mode any) error
	restart(ctx context.Context, pods []string) error
	history(ctx context.Context) ([]earlier, error)
	// undo returns what the person has to know besides.
	undo(ctx context.Context, to earlier) (string, error)
	cancelUndo(ctx context.Context) error

	live(ctx context.Context) (client.Object, error)
	// blank is an empty object of its kind, and the kind of patch that kubectl sends for it.
	blank() (client.Object, types.PatchType)
	// supposed is what the set would be if the live object were edited so.
	supposed(live, edited client.Object, history []earlier) (report.Edit, error)
}

func (e Editor) sourceOf(set *snapshot.Set) source {
	if workload.Of(set.LiStatefulSet).Creates() {
		return ownSource{e, set}
	}
	return guardedSource{e, set}
}
