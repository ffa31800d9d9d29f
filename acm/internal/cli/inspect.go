package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	acmv1 "assent.dev/assent/proto/acm/v1"
)

type inspectOptions struct {
	connection
	facts, watch bool
	output       string
}

func inspectCommand() *cobra.Command {
	var o inspectOptions
	cmd := &cobra.Command{
		Use:   "inspect --address HOST:PORT [--namespace NAMESPACE --application NAME] [--facts | --watch]",
		Short: "Show the applications, facts and approvals of a running ACM",
		Long: `Show the state of a running ACM. Without --application, list the applications of all its replicas. With --application, show the
age of the facts, their last changes, the approvals that count as in flight, and how a candidate bundle compares.

--facts prints only the facts, in the form that "acm eval --facts" reads. Use it to try an edited bundle on the current facts.
--watch prints each decision as it is made, until you stop it.

An ACM with TLS requires a client certificate. Give its files with the --tls flags, or set ASSENT_TLS to a folder with the three
files of the Secret assent-ask.`,
		Example: "  kubectl -n assent-system port-forward deploy/assent-acm 50051 &\n" +
			"  acm inspect --address localhost:50051\n" +
			"  acm inspect --address localhost:50051 --namespace shop --application ledger\n" +
			"  acm inspect --address localhost:50051 --namespace shop --application ledger --facts > facts.json",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return o.inspectACM(cmd.Context(), cmd.OutOrStdout()) },
	}
	o.addFlags(cmd)
	f := cmd.Flags()
	f.BoolVar(&o.facts, "facts", false, "print only the application's facts, as JSON")
	f.BoolVar(&o.watch, "watch", false, "print decisions as they are made; --timeout does not end it")
	f.StringVarP(&o.output, "output", "o", "table", "table or json, for example -o json")
	cmd.MarkFlagsRequiredTogether("namespace", "application")
	cmd.MarkFlagsMutuallyExclusive("facts", "watch")
	return cmd
}

// inspectACM prints all applications, one application, its facts, or the stream of decisions, as the flags select.
func (o *inspectOptions) inspectACM(ctx context.Context, out io.Writer) error {
	if err := checkOutput(o.output); err != nil {
		return err
	}
	if o.facts && o.application == "" {
		return errors.New("--facts needs an application: add --namespace and --application")
	}
	conn, err := o.newClient()
	if err != nil {
		return err
	}
	defer conn.Close()
	client := acmv1.NewInspectServiceClient(conn)
	if o.watch {
		return o.watchDecisions(ctx, out, client)
	}
	ctx, cancel := context.WithTimeout(ctx, o.timeout)
	defer cancel()
	if o.application == "" {
		all, err := client.ListApplications(ctx, &acmv1.ListApplicationsRequest{})
		if err != nil {
			return o.callError(err)
		}
		return o.printResponse(out, all, func(w io.Writer) { printApplications(w, all.GetApplications()) })
	}
	one, err := client.GetApplication(ctx, &acmv1.GetApplicationRequest{Application: o.applicationWithPolicy("")})
	if err != nil {
		return o.callError(err)
	}
	if o.facts {
		return printMessage(out, one.GetFacts())
	}
	return o.printResponse(out, one, func(w io.Writer) { printApplication(w, one) })
}

// printResponse prints the response as JSON, or else calls table to print it.
func (o *inspectOptions) printResponse(out io.Writer, m proto.Message, table func(io.Writer)) error {
	if o.output == "json" {
		return printMessage(out, m)
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	table(w)
	return w.Flush()
}

func printMessage(out io.Writer, m proto.Message) error {
	text, err := protojson.Marshal(m)
	if err != nil {
		return fmt.Errorf("writing JSON: %w", err)
	}
	return printJSON(out, json.RawMessage(text)) // protojson's spacing changes from run to run
}

// watchDecisions prints each decision of the stream until ctx ends or the stream fails.
func (o *inspectOptions) watchDecisions(ctx context.Context, out io.Writer, client acmv1.InspectServiceClient) error {
	stream, err := client.WatchDecisions(ctx, &acmv1.WatchDecisionsRequest{Application: o.applicationWithPolicy("")})
	if err != nil {
		return o.callError(err)
	}
	for {
		r, err := stream.Recv()
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return o.callError(err)
		}
		if o.output == "json" {
			err = printMessage(out, r)
		} else {
			_, err = fmt.Fprintln(out, formatDecision(r))
		}
		if err != nil {
			return err
		}
	}
}

// formatDecision formats a decision as one line.
func formatDecision(r *acmv1.WatchDecisionsResponse) string {
	d := r.GetDecision()
	application := r.GetApplication().GetNamespace() + "/" + r.GetApplication().GetName()
	line := []string{formatTime(r.GetTime()), application, d.GetVerdict().Code(), d.GetPod(), d.GetStage().Code()}
	for _, reason := range d.GetReasons() {
		line = append(line, reason.GetCode()+": "+reason.GetMessage())
	}
	return strings.Join(line, "  ")
}

func printApplications(w io.Writer, all []*acmv1.ApplicationStatus) {
	fmt.Fprintln(w, "APPLICATION\tPOLICY\tREVISION\tLAST ASKED\tPROBLEM")
	for _, a := range all {
		fmt.Fprintf(w, "%s/%s\t%s\t%s\t%s\t%s\n", a.GetApplication().GetNamespace(), a.GetApplication().GetName(), a.GetApplication().GetPolicy(),
			orDash(a.GetBundleRevision()), formatTime(a.GetLastEvaluate()), orDash(a.GetBundleError()))
	}
}

func orDash(s string) string { return cmp.Or(s, "-") }

func formatTime(t *timestamppb.Timestamp) string {
	if t == nil {
		return "-"
	}
	return t.AsTime().UTC().Format("2006-01-02 15:04:05Z")
}

func printApplication(w io.Writer, a *acmv1.GetApplicationResponse) {
	printApplications(w, []*acmv1.ApplicationStatus{a.GetStatus()})
	fmt.Fprintln(w, "\nCOLLECTOR\tWELL\tFACTS OF\tERROR")
	for _, c := range a.GetCollectors() {
		fmt.Fprintf(w, "%s\t%t\t%s\t%s\n", c.GetName(), c.GetOk(), formatTime(c.GetAsOf()), orDash(c.GetError()))
	}
	if all := a.GetReservations(); len(all) > 0 {
		fmt.Fprintln(w, "\nAPPROVED\tSTAGE\tOPERATION\tCOUNTS UNTIL")
		for _, r := range all {
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", r.GetPod(), r.GetStage().Code(), r.GetOperation(), formatTime(r.GetExpiresAt()))
		}
	}
	if all := a.GetChanges(); len(all) > 0 {
		fmt.Fprintln(w, "\nCHANGED\tWHAT\tHOW")
		for _, c := range all {
			fmt.Fprintf(w, "%s\t%s\t%s\n", formatTime(c.GetTime()), c.GetSubject(), strings.Join(c.GetDifferences(), ", "))
		}
	}
	if c := a.GetCandidate(); c != nil {
		fmt.Fprintln(w, "\nCANDIDATE\tSAME\tDIFFERENT\tNOT COMPARED\tPROBLEM")
		fmt.Fprintf(w, "%s\t%d\t%d\t%d\t%s\n", orDash(c.GetBundleRevision()), c.GetSame(), c.GetDifferent(), c.GetUnknown()+c.GetDropped(), orDash(c.GetBundleError()))
		for _, d := range c.GetDisagreements() {
			fmt.Fprintf(w, "%s\t%s\tdid: %s\twould: %s\t\n", formatTime(d.GetTime()), d.GetPod(), d.GetDid(), d.GetWould())
		}
	}
}
