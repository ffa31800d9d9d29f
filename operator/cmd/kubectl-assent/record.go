package main

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/operator/internal/acm/inspect"
	"assent.dev/assent/operator/internal/plugin/screen"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// recordingName is a name that Rego can write after a dot.
var recordingName = regexp.MustCompile(`^[a-z][a-z0-9_]*$`)

func (p *plugin) recordCommand() *cobra.Command {
	var name string
	cmd := &cobra.Command{
		Use: "record SET", Short: "Record the HTTP responses that a set's collectors receive, for a Policy's tests",
		Long: "Print the HTTP responses that a set's collectors receive, as an entry of a Policy's spec.recordings.\n" +
			"The ACM sends the requests of the set's policy once, with its credentials. The Policy may be in mode Observe.",
		Example: "  kubectl assent record db\n  kubectl assent record db --name one_down",
		Args:    oneSet, ValidArgsFunction: firstArgument(p.completeNames("", sets)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !recordingName.MatchString(name) {
				return fmt.Errorf("--name: write lower case letters, digits and '_', a letter first, not %.80q", name)
			}
			return p.printRecording(cmd, args[0], name)
		},
	}
	cmd.Flags().StringVar(&name, "name", "steady", "name of the recording; tests read it as collected.NAME")
	return cmd
}

func (p *plugin) printRecording(cmd *cobra.Command, setName, name string) error {
	conn, err := p.connect()
	if err != nil {
		return err
	}
	set, err := (&snapshot.Cluster{Client: conn}).Set(cmd.Context(), conn.namespace, setName)
	if err != nil {
		return err
	}
	acm, err := p.openACM(conn)
	if err != nil {
		return err
	}
	defer acm.Close()
	recording, err := acm.Record(cmd.Context(), set.LiStatefulSet)
	if errors.Is(err, inspect.ErrTooLarge) {
		return fmt.Errorf("%w; make the collectors request less data, or write the recording by hand", err)
	} else if err != nil {
		return err
	}
	text, err := yaml.JSONToYAML(fmt.Appendf(nil, `{%q: %s}`, name, recording))
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(screen.Cleaned(p.out), strings.TrimSpace(string(text)))
	return err
}
