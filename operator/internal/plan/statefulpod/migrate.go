package statefulpod

import (
	"time"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/pvretention"
)

// This file has the migrations: it reads what versions before 0.1.0 have stored.

// retentionEnd returns until when the old PVs of a released rebuild stay. Those versions stored no retainUntil.
func retentionEnd(r *v1alpha1.Rebuild, now time.Time) time.Time {
	if r.RetainUntil == nil {
		return now.Add(pvretention.DefaultRetention)
	}
	return r.RetainUntil.Time
}
