package lint_test

import (
	"fmt"
	"testing"

	"assent.dev/assent/acm/internal/policies/bundle/bundletest"
)

func TestFactsThatTheManifestDoesNotGive(t *testing.T) {
	with := func(collector, rule string) bundletest.Files {
		return bundletest.Checked("x if " + rule).With(bundletest.Files{".manifest": fmt.Sprintf(
			`{"roots": ["apps/redis"], "rego_version": 1, "metadata": {"assent": {"contract": "v1", "collectors": {%s}}}}`, collector)})
	}
	http := func(settings, rule string) bundletest.Files {
		return with(`"http": {"max_age_seconds": 10, "settings": {`+settings+`}}`, rule)
	}
	const pod, cluster = `"pod": {"path": "/", "raw": "{ledgers: .count, disk: {free}}"}`, `"cluster": {"url": "http://db", "raw": "{books: .count} + (if .x then {closed} else {} end)"}`
	const server, exporters = `"prometheus": {"max_age_seconds": 10, "settings": {"url": "http://p", "raw": {"errors": "1"}}}`, `"prometheus": {"max_age_seconds": 10, "port": 1, "settings": {"raw": {"keys": "k"}}}`
	lintCases(t, map[string]lintCase{
		"of a pod": {files: http(pod, `data.facts.raw.http[input.operation.pod].ledger <= 10`),
			warned: `redis/policy.rego:8: the manifest gives no such fact, and a rule that reads it never fires: data.facts.raw.http.* has no "ledger"; did you mean "ledgers"? Known: disk, ledgers`},
		"deeper":         {files: http(pod, `data.facts.raw.http[input.operation.pod].disk.fre > 10`), warned: `data.facts.raw.http.*.disk has no "fre"`},
		"of the cluster": {files: http(cluster, `data.facts.raw.http.book <= 10`), warned: `data.facts.raw.http has no "book"; did you mean "books"? Known: books, closed, unknown`},
		"of a server":    {files: with(server, `data.facts.raw.prometheus.error < 1`), warned: `data.facts.raw.prometheus has no "error"`},
		"of exporters":   {files: with(exporters, `data.facts.raw.prometheus["db-0"].kees < 1`), warned: `data.facts.raw.prometheus.db-0 has no "kees"`},
		"a member's": {files: http(`"pod": {"path": "/", "member": "{healthy: .ok}"}`, `input.target.member.lag <= 10`),
			warned: `never fires: input.target.member has no "lag"; known: caught_up, condition, healthy, unknown`},
		"of all members": {files: http(`"cluster": {"url": "http://db", "members": "map_values({healthy: .ok})"}`, `data.facts.members[input.operation.pod].role == "leader"`),
			warned: `data.facts.members.* has no "role"; known: healthy, unknown`},
		"told by another": {files: with(`"http": {"max_age_seconds": 10, "settings": {"pod": {"path": "/", "member": "{healthy}"}}},
			"prometheus": {"max_age_seconds": 10, "port": 1, "settings": {"members": {"lag": "l"}}}`, `input.target.member.lag <= 10`)},
		"told by the system":   {files: with(`"etcd": {"max_age_seconds": 10}, "prometheus": {"max_age_seconds": 10, "port": 1, "settings": {"members": {"connections": "l"}}}`, `input.target.member.lag <= 10`)},
		"all of these":         {files: http(pod+", "+cluster, `data.facts.raw.http["db-0"].disk.free < count([data.facts.raw.http.closed, data.facts.raw.http.unknown.raw])`)},
		"what a server told":   {files: with(server, `data.facts.raw.prometheus.errors[_].labels.zone == "a"`)},
		"what exporters told":  {files: with(exporters, `data.facts.raw.prometheus[input.operation.pod].keys < 1`)},
		"computed by the jq":   {files: http(`"pod": {"path": "/", "raw": ".load"}`, `data.facts.raw.http["db-0"].cpu < 1`)},
		"partly computed":      {files: http(`"cluster": {"url": "http://db", "raw": "{a} + .rest"}`, `data.facts.raw.http.cpu < 1`)},
		"of another collector": {files: with(`"etcd": {"max_age_seconds": 10}`, `data.facts.raw.etcd.registered`)},
	})
}

func TestSettingsThatAServerWouldNotTake(t *testing.T) {
	with := func(settings string) bundletest.Files {
		return bundletest.Checked().With(bundletest.Files{".manifest": `{"roots": ["apps/redis"], "rego_version": 1, "metadata": {"assent": {"contract": "v1", "collectors": {
` + settings + `}}}}`})
	}
	server := func(queries string) bundletest.Files {
		return with(`"prometheus": {"max_age_seconds": 10, "settings": {"url": "http://p", "raw": {
` + queries + `}}}`)
	}
	lintCases(t, map[string]lintCase{
		"no range": {files: server(`"a": "1", "errors": "rate(errors_total)"`),
			warned: `redis/.manifest:3: metadata.assent.collectors.prometheus.settings.raw.errors: Prometheus would refuse "rate(errors_total)": 1:6: parse error: expected type range vector in call to function "rate", got instant vector`},
		"an unknown function":            {files: server(`"errors": "rat(x[1m])"`), warned: `unknown function with name "rat"`},
		"a comparison":                   {files: server(`"lags": "(max(lag) > 30)"`), warned: "write `> bool`"},
		"a comparison that gives 0 or 1": {files: server(`"a": "max(lag) > bool 30", "b": "count(lag > 30)"`)},
		"no instant vector":              {files: server(`"errors": "x[1m]"`), warned: `raw.errors: "x[1m]" gives range vector; write a query that gives an instant vector or a scalar`},
		"a placeholder that is none":     {files: server(`"errors": "x{app=\"{app}\"}"`), warned: "raw.errors: {app} stays as it is; did you mean {application}?"},
		"a misspelled one":               {files: server(`"errors": "x{ns=\"{namesapce}\"}"`), warned: "did you mean {namespace}?"},
		"of an exporter":                 {files: with(`"prometheus": {"max_age_seconds": 10, "port": 1, "settings": {"raw": {"k": "x{ns=\"{ns}\"}"}}}`), warned: "raw.k: {ns} stays as it is"},
		"of a URL":                       {files: with(`"http": {"max_age_seconds": 10, "settings": {"cluster": {"url": "http://p/{name}", "raw": "."}}}`), warned: "cluster.url: {name} stays as it is; did you mean {namespace}?"},
		"what Prometheus takes":          {files: server(`"a": "sum by (pod) (rate(x{app=\"{application}\", ns=~\"{namespace}|b{2}\", route=\"/users/{id}\"}[1m]))", "b": "1"`)},
		"nothing that wants a setting":   {files: with(`"etcd": {"max_age_seconds": 10}`)},
	})
}

func TestRequiredFactsThatTheManifestDoesNotGive(t *testing.T) {
	with := func(path string) bundletest.Files {
		return bundletest.Checked().With(bundletest.Files{
			".manifest": `{"roots": ["apps/redis"], "rego_version": 1, "metadata": {"assent": {"contract": "v1", "collectors": {
				"http": {"max_age_seconds": 10, "settings": {"pod": {"path": "/", "raw": "{load, disk}"}}}}}}}`,
			"data.json": `{"apps": {"redis": {"config": {"checks": {"operations": {"types": ["deployment"]}}, "overrides": [{"match": {"set": "a"}, "checks": {
				"requires": {"raw": ["` + path + `"]}}}]}}}}`,
		})
	}
	lintCases(t, map[string]lintCase{
		"misspelled":      {files: with("http.{pod}.laod"), warned: `redis/data.json:2: overrides[0].checks.requires.raw: http.{pod}.laod: the manifest gives no "laod"; did you mean "load"? Known: disk, load`},
		"given":           {files: with("http.{pod}.load")},
		"all of a source": {files: with("http")},
		"of no collector": {files: with("etcd.members"), warned: `the manifest gives no collector "etcd"`},
	})
}
