package cli

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/utils/clock"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/decisionlog"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

type previewOptions struct {
	connection
	policy, kind, node, zone string
	pods                     []string
	output                   string
}

func previewCommand() *cobra.Command {
	var o previewOptions
	cmd := &cobra.Command{
		Use:   "preview --address HOST:PORT --namespace NAMESPACE --application NAME --type TYPE (--pod POD | --node NODE | --zone ZONE)",
		Short: "Show what a running ACM would decide now, without changing anything",
		Long: `Show what a running ACM would decide now about a step that nobody has requested: for single pods, or for all pods on a node or
in a zone. The pods are evaluated in the order of a real request, each as if those approved before it were in flight.
Nothing is reserved, and no pod is changed.

You may call any replica. It forwards the preview to the replica that evaluates the application.
An ACM that has just started to watch the application answers facts.missing for some seconds.
A --policy other than the operator's starts no collector. It is evaluated with the pods and the collectors that already run.

An ACM with TLS requires a client certificate. Give its files with the --tls flags, or set ASSENT_TLS to a folder with the three
files of the Secret assent-ask.`,
		Example: "  kubectl -n assent-system port-forward deploy/assent-acm 50051 &\n" +
			"  acm preview --address localhost:50051 --namespace shop --application ledger --type deployment --pod ledger-1\n" +
			"  acm preview --address localhost:50051 --namespace shop --application ledger --type disruption --node worker-7",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return runPreview(cmd.Context(), cmd.OutOrStdout(), o)
		},
	}
	o.addFlags(cmd)
	f := cmd.Flags()
	f.StringVar(&o.policy, "policy", "", "bundle to evaluate, for example ledger (default: the one that the operator last named)")
	f.StringVar(&o.kind, "type", "", "type of the operation, for example disruption: "+strings.Join(knownTypes(), ", "))
	f.StringSliceVar(&o.pods, "pod", nil, "pods to preview, for example ledger-0,ledger-1")
	f.StringVar(&o.node, "node", "", "preview the pods on this node, for example worker-7")
	f.StringVar(&o.zone, "zone", "", "preview the pods in this zone, for example eu-central-1a")
	f.StringVarP(&o.output, "output", "o", "table", "table or json (decision-log records), for example -o json")
	requireFlags(cmd, "namespace", "application", "type")
	cmd.MarkFlagsOneRequired("pod", "node", "zone")
	return cmd
}

func knownTypes() []string { return slices.Sorted(maps.Keys(firstStage)) }

func runPreview(ctx context.Context, out io.Writer, o previewOptions) error {
	if err := checkOutput(o.output); err != nil {
		return err
	}
	if firstStage[o.kind] == "" {
		return fmt.Errorf("--type is %q, want one of: %s", o.kind, strings.Join(knownTypes(), ", "))
	}
	conn, err := o.newClient()
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, o.timeout)
	defer cancel()
	response, err := acmv1.NewClusterManagerServiceClient(conn).Preview(ctx, &acmv1.PreviewRequest{
		Application: o.applicationWithPolicy(o.policy), Type: acmv1.OperationTypeOf(o.kind), Pods: o.pods, Node: o.node, Zone: o.zone,
	})
	if err != nil {
		return o.callError(err)
	}
	if len(response.GetDecisions()) == 0 {
		return fmt.Errorf("the ACM knows no such pod of %s/%s; check --namespace, --application, --pod, --node and --zone", o.namespace, o.application)
	}
	if err := o.printDecisions(out, response); err != nil {
		return err
	}
	if unknown := o.podsWithoutDecision(response); len(unknown) > 0 {
		return fmt.Errorf("the ACM knows no pod %s of %s/%s, so there is no decision for it; check --pod", strings.Join(unknown, ", "), o.namespace, o.application)
	}
	return nil
}

// podsWithoutDecision returns the pods of --pod for which the response has no decision.
func (o *previewOptions) podsWithoutDecision(response *acmv1.PreviewResponse) []string {
	return slices.DeleteFunc(slices.Clone(o.pods), func(pod string) bool {
		return slices.ContainsFunc(response.GetDecisions(), func(d *acmv1.Decision) bool { return d.GetPod() == pod })
	})
}

func (o *previewOptions) printDecisions(out io.Writer, response *acmv1.PreviewResponse) error {
	var decisions []decisionlog.Decision
	for _, d := range response.GetDecisions() {
		decisions = append(decisions, decisionFromProto(d, o.kind))
	}
	if o.output == "table" {
		return printTable(out, decisions)
	}
	var records []decisionlog.Record
	now := clock.RealClock{}.Now().UTC()
	for i, d := range decisions {
		from := response.GetDecisions()[i]
		records = append(records, decisionlog.Record{
			ID: from.GetDecisionId(), Bundles: decisionlog.BundlesOf(o.policy, from.GetBundleRevision()),
			Time: now, Application: decisionlog.Application{Namespace: o.namespace, Name: o.application, Policy: o.policy},
			Preview: true, Decision: d,
		})
	}
	return printJSON(out, records)
}

// decisionFromProto converts a decision of the protocol to the form of the decision log.
func decisionFromProto(d *acmv1.Decision, kind string) decisionlog.Decision {
	set, _, _ := splitPodName(d.GetPod())
	r := decisionlog.Decision{
		Operation: d.GetOperation(), Type: decision.Type(kind), Stage: decision.Stage(d.GetStage().Code()),
		Set: set, Pod: d.GetPod(), Verdict: decision.Verdict(d.GetVerdict().Code()),
		Reasons: reasonsFromProto(d.GetReasons()), Warnings: reasonsFromProto(d.GetWarnings()), Parameters: d.GetParameters(),
		FactsVersion: d.GetFactsVersion(), FactsAgeSeconds: d.GetFactsAge().AsDuration().Seconds(),
		ExpiresAfterSeconds: d.GetExpiresAfter().AsDuration().Seconds(), RetryAfterSeconds: d.GetRetryAfter().AsDuration().Seconds(),
	}
	for _, n := range d.GetNeeds() {
		r.Needs = append(r.Needs, decisionlog.Need{Action: n.GetAction(), Subject: n.GetSubject(), Parameters: n.GetParameters().AsMap()})
	}
	return r
}

func reasonsFromProto(reasons []*acmv1.Reason) []decisionlog.Reason {
	var out []decisionlog.Reason
	for _, r := range reasons {
		out = append(out, decisionlog.Reason{
			Code: r.GetCode(), Message: r.GetMessage(), Details: r.GetDetails().AsMap(),
			RetryAfterSeconds: r.GetRetryAfter().AsDuration().Seconds(), Disabled: r.GetDisabled(),
		})
	}
	return out
}
