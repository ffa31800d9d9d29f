package released

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUnannounced(t *testing.T) {
	const (
		approved = "shop, a drain: approve disruption/remove of db-1, reasons [], warnings [{shop.busy}], needs [], parameters map[], again in 0 s"
		deferred = "shop, a drain: defer disruption/remove of db-1, reasons [{guard.wide}], warnings [{shop.busy}], needs [], parameters map[], again in 5 s"
		later    = "shop, a drain: defer disruption/remove of db-1, reasons [{guard.wide}], warnings [{shop.busy}], needs [], parameters map[], again in 9 s"
	)
	for name, c := range map[string]struct{ lost, today, announces, doesNot string }{
		"metric":                 {"metric assent_acm_held", "", "`assent_acm_held`", "`assent_acm_held_total`"},
		"label of a lost metric": {"metric assent_acm_held by policy", "", "`assent_acm_held`", "assent_acm_held"},
		"label":                  {"metric assent_acm_held by policy", "metric assent_acm_held", "`assent_acm_held{policy}`", "`assent_acm_held`"},
		"code":                   {"code cap.full", "", "`cap.full`", "`cap`"},
		"field":                  {"field v1alpha1 Policy.spec.actions[].need string", "", "`spec.actions[].need`", "`spec.actions`"},
		"flag":                   {"command serve -n, --namespace string", "command serve", "`acm serve --namespace`", "`acm serve` or `--namespace`"},
		"flag of the root":       {"command --leader-elect", "command", "`--leader-elect=false`", "`--leader-election-id`"},
		"flag of a lost command": {"command bundle verify --key string", "command", "`acm bundle verify`", "`acm bundle build`"},
		"new reason":             {approved, deferred, "`guard.wide`", "`shop.busy`"},
		"lost reason":            {deferred, approved, "`guard.wide`", "`verdict`"},
		"time to a retry":        {deferred, later, "`retry_after_seconds`", "`guard.wide`"},
	} {
		t.Run(name, func(t *testing.T) {
			lost, today := []string{c.lost}, []string{c.today}
			require.Empty(t, unannounced(lost, today, c.announces))
			require.NotEmpty(t, unannounced(lost, today, c.doesNot))
			require.NotEmpty(t, unannounced(lost, today, "## "+Version+"\n"+c.announces), "an entry of the release itself")
		})
	}
}
