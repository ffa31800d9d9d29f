package scenario

import (
	"context"
	"errors"
	"net/http"
	"strings"
)

// enablesAllocation rolls a cluster whose allocation somebody has left at primaries. The first node gets no replica back.
func (r *Run) enablesAllocation(ctx context.Context) error {
	const onlyPrimaries = `{"persistent": {"cluster.routing.allocation.enable": "primaries"}}`
	if err := r.search(ctx, http.MethodPut, "/_cluster/settings", onlyPrimaries, nil); err != nil {
		return err
	}
	if err := r.kubectl(ctx, "set env statefulset opensearch RELEASE=next"); err != nil {
		return err
	}
	told, err := r.awaitFinding(ctx, "since allocation is disabled")
	if err := errors.Join(err, r.checkStops(1, "")); err != nil {
		return err
	}
	inPod, err := told.commandInPod("opensearch-")
	if err != nil {
		return err
	}
	// curl would ask a person for the password.
	if err := r.shell(ctx, "/usr/bin/"+strings.Replace(inPod, " -u admin ", " -u admin:"+r.app.login.Password+" ", 1)); err != nil {
		return err
	}
	return errors.Join(r.finishesRollout(ctx), r.checkStops(3, ""), r.isStillGuarded(ctx))
}
