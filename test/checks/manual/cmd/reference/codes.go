package main

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

// reason is one row of the table. Several rules may give the same code.
type reason struct {
	givers, verdicts, meanings []string
	// declared has the keys ends, cost and setting of the rule's METADATA.
	declared map[string]string
}

type reasons map[string]reason

func (all reasons) add(name, giver, verdict, meaning string) {
	with := func(list []string, s string) []string {
		if s == "" || slices.Contains(list, s) {
			return list
		}
		return append(list, s)
	}
	r := all[name]
	all[name] = reason{with(r.givers, giver), with(r.verdicts, verdict), with(r.meanings, meaning), r.declared}
}

// declare notes what a rule's METADATA declares about a code, unless an earlier rule has.
func (all reasons) declare(name, metadata string) {
	r := all[name]
	if len(r.declared) > 0 {
		return
	}
	r.declared = map[string]string{}
	for _, m := range regoMeaning.FindAllStringSubmatch(metadata, -1) {
		r.declared[m[1]] = m[2]
	}
	all[name] = r
}

func reasonCodes(p *page) {
	p.add("# Reason codes",
		"Every step that waits or is denied has a reason code. [Troubleshooting](../operate/troubleshooting.md) says how to get such a step moving.\n"+
			"[Exceptions](exceptions/README.md) has the rare cases, by code.\n"+
			"A code comes from the operator, the ACM, a [check](checks.md) of the library, or a shipped bundle. Your own rules may add more.",
		"A `defer` rule makes the step wait. A `deny` rule refuses it until something changes. A `warn` rule holds nothing.",
		"A rule [declares](../policies/add-a-rule.md#say-what-a-reason-means) how its reason ends, what ignoring it costs, and the setting under `checks` that accepts just this reason.")
	all := reasons{}
	p.protocolCodes(all)
	for _, c := range p.constants("acm/internal/model/decision/floor.go", "CodeWouldDefer") {
		all.add(c.value, "ACM", "", c.meaning)
	}
	for _, c := range p.constants("acm/internal/model/decision/unseen.go", "CodeDrainedUnseen") {
		all.add(c.value, "ACM", "", c.meaning)
	}
	causes := p.constants("operator/internal/diagnose/cause/codes.go", "CodeNodeUnreachable")
	for _, c := range append(causes, p.constants("operator/internal/model/waitreason/explain.go", "CodeUnschedulable")...) {
		all.add(c.value, "operator, in `status.cause`", "", c.meaning)
	}
	for _, file := range p.files(".rego", "policies", "bundles") {
		p.regoCodes(all, file)
	}
	for _, file := range p.files(".go", "operator", "acm") {
		for _, m := range goCode.FindAllStringSubmatch(p.read(file), -1) {
			if _, ok := all[m[1]]; !ok {
				p.failf("%s: %s has no meaning: add it to ReasonCode in %s", file, m[1], protocol)
			}
		}
	}
	p.table("code", "given by", "Rego rule", "ends", "cost", "setting", "meaning")
	for _, name := range slices.Sorted(maps.Keys(all)) {
		r := all[name]
		if len(r.meanings) == 0 {
			p.failf(`%s has no meaning: in the METADATA of a rule that gives it, write "codes: [%[1]s] # What it means."`, name)
		}
		holdsSteps := slices.Contains(r.verdicts, "defer") || slices.Contains(r.verdicts, "deny")
		if holdsSteps && (r.declared["ends"] == "" || r.declared["cost"] == "") {
			p.failf("%s holds steps: in the METADATA of a rule that gives it, write ends and cost below codes", name)
		}
		setting := ""
		if r.declared["setting"] != "" {
			setting = code(r.declared["setting"])
		}
		p.row(code(name), strings.Join(r.givers, ", "), code(r.verdicts...), r.declared["ends"], r.declared["cost"], setting, strings.Join(r.meanings, " "))
	}
}

const protocol = "proto/acm/v1/acm.proto"

var (
	goCode       = regexp.MustCompile(`\b[cC]ode\w*(?: +=|:) +"([a-z_]+\.[a-z_.]+)"`)
	protocolCode = regexp.MustCompile(`((?: *//.*\n)*) *REASON_CODE_\w+ = \d+ \[\(code\) = "(.*)"\]`)
	regoRule     = regexp.MustCompile(`(?m)^# +codes: \[([^]]+)\](?: # (.*))?\n(?:#.*\n)*(\w+)`)
	regoMeaning  = regexp.MustCompile(`(?m)^# +(ends|cost|setting): (.*)$`)
	regoCode     = regexp.MustCompile(`"code":\s*"([^"]+)"`)
)

// protocolCodes reads comments of the form "Meaning. Given by: operator."
func (p *page) protocolCodes(all reasons) {
	for _, m := range protocolCode.FindAllStringSubmatch(p.read(protocol), -1) {
		meaning, giver, ok := strings.Cut(strings.ReplaceAll(m[1], "//", ""), "Given by:")
		if !ok {
			p.failf(`%s: the comment of %s lacks "Given by:"`, protocol, m[2])
		}
		all.add(m[2], strings.TrimSuffix(prose(giver), "."), "", p.meaning(m[2], meaning))
	}
}

// regoCodes reads custom.codes in the METADATA of each rule. One of the rules that give a code has its meaning as a comment:
//
//	#   codes: [window.closed] # No maintenance window is open.
func (p *page) regoCodes(all reasons, file string) {
	text, giver := p.read(file), "library"
	if strings.HasPrefix(file, "bundles/") {
		bundle := strings.Split(file, "/")[1]
		giver = fmt.Sprintf("[bundle %s](../../bundles/%s/README.md)", bundle, bundle)
	} else if path.Dir(file) == "policies/checks" {
		giver = fmt.Sprintf("[check %s](checks.md#%[1]s)", checkOfFile(file, text))
	}
	for _, m := range regoRule.FindAllStringSubmatch(text, -1) {
		for name := range strings.SplitSeq(m[1], ",") {
			name = strings.Trim(name, ` "`)
			all.add(name, giver, m[3], prose(m[2]))
			all.declare(name, m[0])
		}
	}
	for _, m := range regoCode.FindAllStringSubmatch(text, -1) {
		all.add(m[1], giver, "", "")
	}
}

var checkPackage = regexp.MustCompile(`(?m)^package acm\.checks\.(\w+)$`)

// checkOfFile returns the name of the check that a file belongs to. A check may have several files.
func checkOfFile(file, text string) string {
	if found := checkPackage.FindStringSubmatch(text); found != nil {
		return found[1]
	}
	return strings.TrimSuffix(path.Base(file), ".rego")
}
