package cli

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	acmv1 "assent.dev/assent/proto/acm/v1"
	"assent.dev/assent/test/harness/wait"
)

func TestInspectFollowsDecisionsAndNoPreviews(t *testing.T) {
	address := running(t)
	ctx, cancel := context.WithCancel(t.Context())
	o := inspectOptions{connection: connection{address: address, cluster: "default", namespace: "default", application: "app"}, watch: true, output: "table"}
	read, write := io.Pipe()
	defer write.Close()
	ended, lines := make(chan error, 1), make(chan string, 100)
	go func() { ended <- o.inspectACM(ctx, write) }()
	go func() {
		for s := bufio.NewScanner(read); s.Scan(); {
			lines <- s.Text()
		}
	}()
	conn, err := o.newClient()
	require.NoError(t, err)
	defer conn.Close()
	number, line := uint64(0), ""
	wait.For(t, "a streamed decision", func() bool {
		code, out := acm("preview", "--address", address, "--namespace", "default", "--application", "app", "--policy", "app", "--type", "deployment", "--pod", "app-0")
		require.Zero(t, code, out)
		number++ // a new Operation each time: a repeated defer is streamed once, perhaps before the stream is open
		_, err := acmv1.NewClusterManagerServiceClient(conn).Evaluate(ctx, &acmv1.EvaluateRequest{
			Application: o.applicationWithPolicy("app"), Session: &acmv1.Session{Id: "s", Term: 1, Age: durationpb.New(time.Hour)}, RequestNumber: number,
			Instances: []*acmv1.Instance{{
				Operation: fmt.Sprint("app-0-dep-", number), Type: acmv1.OperationType_OPERATION_TYPE_DEPLOYMENT, Stage: acmv1.Stage_STAGE_REMOVE,
				State: acmv1.InstanceState_INSTANCE_STATE_WAITING, Set: "app", Pod: "app-1", Index: 1, WaitingSince: timestamppb.Now(), Key: "k",
			}},
		})
		require.NoError(t, err)
		select {
		case line = <-lines:
			return true
		default:
			return false
		}
	})
	require.Regexp(t, `^\S+ \S+Z  default/app  (approve|defer)  app-1  remove`, line)
	cancel()
	require.NoError(t, <-ended)
}

func TestInspectShowsWhatARunningACMSees(t *testing.T) {
	address := running(t)
	inspect := func(args ...string) (int, string) {
		return acm(append([]string{"inspect", "--address", address}, args...)...)
	}
	one := []string{"--namespace", "default", "--application", "app"}

	code, out := inspect(one...)
	require.Equal(t, 1, code)
	require.Contains(t, out, "no operator has asked this ACM about the application")
	code, out = acm("preview", "--address", address, "--namespace", "default", "--application", "app", "--policy", "app", "--type", "deployment", "--pod", "app-0")
	require.Zero(t, code, out)
	code, _ = inspect(one...)
	require.Equal(t, 1, code, "a preview leaves nothing")
	operator := connection{address: address, cluster: "default", namespace: "default", application: "app"}
	conn, err := operator.newClient()
	require.NoError(t, err)
	defer conn.Close()
	_, err = acmv1.NewClusterManagerServiceClient(conn).Evaluate(t.Context(), &acmv1.EvaluateRequest{Application: operator.applicationWithPolicy("app")})
	require.NoError(t, err)

	code, out = inspect()
	require.Zero(t, code, out)
	require.Regexp(t, `(?m)^default/app +app +\S+ +\d{4}-`, out)
	code, out = inspect(one...)
	require.Zero(t, code, out)
	require.Regexp(t, `(?m)^kubernetes +true `, out)
	require.Regexp(t, `(?m)Z +pod app-0 +new$`, out)

	code, out = inspect(append(one, "--facts")...)
	require.Zero(t, code, out)
	file := filepath.Join(t.TempDir(), "facts.json")
	require.NoError(t, os.WriteFile(file, []byte(out), 0o600))
	_, _, err = readFacts(file, "")
	require.NoError(t, err, "acm eval reads them")
	code, out = inspect(append(one, "--output", "json")...)
	require.Zero(t, code, out)
	require.True(t, json.Valid([]byte(out)))

	for name, c := range map[string]struct {
		args []string
		want string
	}{
		"facts of whom":    {[]string{"--facts"}, "--facts needs an application: add --namespace and --application"},
		"half a name":      {[]string{"--namespace", "default"}, "[application]"},
		"no such format":   {[]string{"--output", "xml"}, `--output is "xml", want table or json`},
		"facts that go on": {append(one, "--facts", "--watch"), "none of the others can be"},
	} {
		t.Run(name, func(t *testing.T) {
			code, out := inspect(c.args...)
			require.Equal(t, 1, code)
			require.Contains(t, out, c.want)
		})
	}
}
