package main

import (
	"go/ast"
	"go/token"
	"regexp"
	"slices"
	"strings"
)

const api = "operator/api/v1alpha1/"

// constant is a string constant whose doc comment reads "Name: meaning", or "Name on an object: meaning".
type constant struct{ value, on, meaning string }

var constantDoc = regexp.MustCompile(`(?s)^\w+(?: on (?:an? )?([^:]+))?: (.*)`)

// constants reads the const block that declares the name.
func (p *page) constants(file, name string) []constant {
	declares := func(s ast.Spec) bool { return s.(*ast.ValueSpec).Names[0].Name == name }
	for _, decl := range p.parse(file).Decls {
		block, ok := decl.(*ast.GenDecl)
		if !ok || block.Tok != token.CONST || !slices.ContainsFunc(block.Specs, declares) {
			continue
		}
		var found []constant
		for _, s := range block.Specs {
			spec := s.(*ast.ValueSpec)
			doc := constantDoc.FindStringSubmatch(spec.Doc.Text())
			if doc == nil {
				p.failf(`%s: write a doc comment "%s: meaning", or "%[2]s on a Pod: meaning"`, file, spec.Names[0])
				continue
			}
			found = append(found, constant{strings.Join(literals(spec), ""), prose(doc[1]), capital(prose(doc[2]))})
		}
		return found
	}
	p.failf("%s has no constant %s", file, name)
	return nil
}

func (p *page) list(column string, blocks ...[]constant) {
	all := slices.Concat(blocks...)
	if !slices.ContainsFunc(all, func(c constant) bool { return c.on != "" }) {
		p.table(column, "meaning")
		for _, c := range all {
			p.row(code(c.value), c.meaning)
		}
		return
	}
	p.table(column, "on", "meaning")
	for _, c := range all {
		p.row(code(c.value), c.on, c.meaning)
	}
}

func status(p *page) {
	p.add("# States, conditions and events",
		"A *set* is a LiStatefulSet, or the stand-in of a guarded workload. A step that waits also has a [reason code](reason-codes.md).",
		"## States of a set", "The state is in `status.summary`. In every state, its `waitingFor` shows whatever needs a person.")
	p.list("state", p.constants("operator/internal/plan/listatefulset/summary.go", "stateStable"))
	p.add("## Conditions")
	p.list("condition", p.constants(api+"conditions.go", "ConditionReady"), p.constants(api+"policy_types.go", "PolicyReady"))
	p.add("## Events", "Normal events are rate-limited for each set and reason: twenty in a row, then one every five seconds.\n"+
		"All sets together get 500 in a row, then five a second.")
	p.list("reason", p.constants("operator/internal/event/event.go", "ReasonGuarded"))
	const operation = api + "operation_types.go"
	p.add("## Operations", "Every change to pods is an Operation, with a type and a cause.")
	p.list("type", p.constants(operation, "ScaleOut"))
	p.list("cause", p.constants(operation, "CauseRollout"))
	p.add("### Stages", "Each stage needs an approval of its own.")
	p.list("stage", p.constants(operation, "StageAdd"))
	p.add("### States of an instance",
		"An *instance* is one pod's part of an Operation. It counts against caps while it is `Granted`, `Acting`, `Holding` or `Verifying`.")
	p.list("state", p.constants(operation, "Waiting"))
	p.add("### Reasons", "A reason has an author, and may have a kind.")
	p.list("author", p.constants(operation, "AuthorOperator"))
	p.list("kind", p.constants(operation, "KindUnknownFact"))
	p.add("Its rule may [declare](../policies/add-a-rule.md#say-what-a-reason-means) how it ends, and what ignoring it costs.")
	p.list("ends", p.constants(operation, "EndsByItself"))
	p.list("cost", p.constants(operation, "CostsNothing"))
}

func labels(p *page) {
	p.add("# Labels and annotations",
		"Pod annotations for collectors, such as `assent.dev/etcd-port`, are listed [with each collector](facts.md#what-each-collector-knows).\n"+
			"[Collectors](collectors.md) has `assent.dev/http-port` and `assent.dev/prometheus-port`.",
		"## Options of a guarded workload",
		"Each of these annotations on a guarded workload sets a [field](crds.md#listatefulset) of its stand-in.")
	p.table("annotation", "field", "values")
	for _, option := range guardOption.FindAllStringSubmatch(p.read("operator/internal/plan/guard/options.go"), -1) {
		values := "as the field"
		if option[2] != "" {
			values = code(strings.Split(option[2], `", "`)...)
		}
		p.row(code("assent.dev/"+option[1]), code("spec."+option[1]), values)
	}
	p.add("## Labels and annotations of a guard", "You set `assent.dev/policy`. The operator writes the others.")
	p.list("key", p.constants(api+"guard.go", "LabelPolicy"))
	p.add("## Annotations that you set")
	p.list("annotation", p.constants(api+"labels.go", "AnnotationMaintenance"))
	p.add("## Labels that the operator sets")
	p.list("label", p.constants(api+"labels.go", "LabelSet"))
	p.add("## Annotations that the operator sets")
	p.list("annotation", p.constants(api+"labels.go", "AnnotationNeeds"))
	p.add("## Other keys")
	p.table("key", "on", "meaning")
	for _, other := range otherKeys {
		if !strings.Contains(p.read(other.file), other.key) {
			p.failf("%s no longer has the key %s: correct otherKeys", other.file, other.key)
		}
		p.row(code(other.key), other.on, other.meaning)
	}
}

// otherKeys are declared outside the API's package, each in its file.
var otherKeys = []struct{ key, file, on, meaning string }{
	{
		"agent.assent.dev/for", "bundles/etcd/.manifest",
		"Pod", "This label says that an agent runs in the pod, so the policy leaves the pod's needs to that agent.",
	},
	{
		"assent.dev/approval", "config/guards/approvals.yaml",
		"ConfigMap", "This label makes it a person's approval. An admission policy checks that it names its author.",
	},
	{
		"assent.dev/galera-bootstrap", "acm/internal/systems/galera/agent/doc.go",
		"Pod", "This annotation lets Galera's agent start the cluster from that pod's position, although a member is lost.",
	},
	{
		"assent.dev/stays", "config/crd/kustomization.yaml",
		"Assent's manifests", "This label marks what an uninstall leaves in place.",
	},
	{
		"assent.dev/monitoring", "config/operator/network_policy.yaml",
		"Namespace", "With the value true, this label admits the namespace's pods to the metrics of the operator and the ACM.",
	},
	{
		"assent.dev/ask-secret", "operator/internal/acm/inspect/certificate.go",
		"Pod of the ACM", "This annotation names the Secret with the client certificate for people.",
	},
	{
		"assent.dev/drain-pending", "operator/api/upgrading/upgrading.go",
		"Node", "This PreferNoSchedule taint keeps moved pods off a node that a pool upgrade has yet to drain.",
	},
	{
		"assent.dev/fenced", "operator/internal/session/lease.go",
		"Lease", "This label says that the leader checks its Lease before it acts.",
	},
	{
		"assent.dev/handed-over", "operator/internal/session/lease.go",
		"Lease", "This annotation tells the next leader that the last one has stopped acting.",
	},
	{
		"assent.dev/find-policy", "operator/internal/diagnose/admission/policy.go",
		"set", "In a dry run, this annotation makes the webhook answer whether the set's policy exists.",
	},
	{
		"assent.dev/taken-over", "operator/internal/takeover/labels.go",
		"LiStatefulSet", "This annotation has what give-back needs of the original StatefulSet, as JSON.",
	},
	{
		"assent.dev/run-give-back-again", "operator/internal/plan/operation/lock.go",
		"LiStatefulSet, Pod", "This finalizer keeps the set until give-back has released its objects, and a swapped Pod until it is renamed. Do not remove it.",
	},
	{
		"statefulset.assent.dev/name", "operator/internal/takeover/labels.go",
		"Pod", "This label selects the pods of a set that was given back.",
	},
}

// guardOption matches a key of the map of options, and the values of a choice.
var guardOption = regexp.MustCompile(`(?m)^\t"([\w.]+)": +(?:choiceOption\(.*\}, "(.*)"\))?`)
