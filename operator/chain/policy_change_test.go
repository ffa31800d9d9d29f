package chain

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/client-go/tools/events"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

func TestPolicyChange(t *testing.T) {
	w, told := newSmallWorld(t), events.NewFakeRecorder(1000)
	w.events = told
	w.restart()
	w.threeUp()
	var ended []string
	read := func() []string {
		for len(told.Events) > 0 {
			if e := <-told.Events; strings.HasPrefix(e, "Warning GuardEnded ") {
				ended = append(ended, e)
			}
		}
		return ended
	}
	w.acm.evaluate = func(q acmrequest.Question, _ *acmv1.Instance) acmrequest.Decision {
		if q.Policy == "default" {
			return acmrequest.Decision{Verdict: acmrequest.Deny, Reasons: []v1alpha1.Reason{{Code: "x.keep"}}}
		}
		require.NotEmpty(t, read(), "the other policy is asked only after the event")
		return acmrequest.Decision{Verdict: acmrequest.Approve}
	}
	w.edit("db", image("app:2"))
	w.until("a denial", func() bool { return w.status("db").Summary.State == "Denied" })
	require.Empty(t, read())

	w.edit("db", func(s *v1alpha1.LiStatefulSetSpec) { s.Policy = "open" })
	w.clock.SetTime(w.clock.Now().Add(time.Hour)) // this ACM withdraws no denial
	w.restart()                                   // no process has seen the edit happen
	w.comes("all at the new image", w.runs("db-0=app:2", "db-1=app:2", "db-2=app:2"))
	require.Len(t, read(), 1)
	require.Regexp(t, `policy default no longer decides when a pod of db may go: policy open does; `+
		`it held Operation db-0-dep-\d \(3 Denied, such as db-\d: x.keep\)$`, ended[0])

	w.rest()
	w.edit("db", func(s *v1alpha1.LiStatefulSetSpec) { s.ACM = "other" })
	w.until("the second event", func() bool { return len(read()) == 2 })
	require.Regexp(t, `policy open of ACM other, not of default, does; no Operation was held$`, ended[1])
	w.restart()
	w.quiet()
	require.Len(t, read(), 2)
}
