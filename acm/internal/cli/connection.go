package cli

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"assent.dev/assent/acm/internal/serving/peers"
	"assent.dev/assent/proto/acm/transport"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// connection holds the flags that say how to reach a running ACM, and which application the command is about.
type connection struct {
	address, serverName             string
	tls                             transport.Files
	cluster, namespace, application string
	timeout                         time.Duration
	stderr                          func() io.Writer
}

func (c *connection) addFlags(cmd *cobra.Command) {
	c.stderr = cmd.ErrOrStderr
	f := cmd.Flags()
	f.StringVar(&c.address, "address", "", "gRPC address of the ACM, for example localhost:50051")
	addTLSFlags(cmd, &c.tls)
	f.StringVar(&c.serverName, "tls-server-name", "", "name in the ACM's certificate, if it differs from --address, for example assent-acm.assent-system.svc")
	f.StringVar(&c.cluster, "cluster", "default", "cluster of the application, as in its operator's flag --cluster, for example prod")
	f.StringVarP(&c.namespace, "namespace", "n", "", "namespace of the application, for example shop")
	f.StringVar(&c.application, "application", "", "name of the application, for example ledger")
	f.DurationVar(&c.timeout, "timeout", 10*time.Second, "how long to wait for the answer, for example 30s")
	requireFlags(cmd, "address")
}

// newClient creates the gRPC client. It connects only with the first call.
func (c *connection) newClient() (*grpc.ClientConn, error) {
	creds, err := clientCredentials(c.tls.OrFromEnvironment())
	if err != nil {
		return nil, err
	}
	options := append(transport.DialOptions(), grpc.WithTransportCredentials(creds), grpc.WithUnaryInterceptor(c.printWarnings))
	if c.serverName != "" {
		options = append(options, grpc.WithAuthority(c.serverName))
	}
	conn, err := grpc.NewClient(c.address, options...)
	if err != nil {
		return nil, fmt.Errorf("--address is %q, want HOST:PORT: %w", c.address, err)
	}
	return conn, nil
}

// printWarnings is a gRPC interceptor. It prints the warnings in the response's trailer, which name the replicas that the answer
// leaves out.
func (c *connection) printWarnings(ctx context.Context, method string, in, out any, conn *grpc.ClientConn, call grpc.UnaryInvoker, options ...grpc.CallOption) error {
	var trailer metadata.MD
	err := call(ctx, method, in, out, conn, append(options, grpc.Trailer(&trailer))...)
	for _, warning := range trailer.Get(peers.WarningKey) {
		fmt.Fprintln(c.stderr(), "warning:", warning)
	}
	return err
}

// callError adds the ACM's address and a hint to the error of a call.
func (c *connection) callError(err error) error {
	s := status.Convert(err)
	hint := ""
	if transport.WantsTLS(s.Message()) {
		hint = "; the ACM seems to require TLS: add --tls-cert, --tls-key and --tls-ca, or set $ASSENT_TLS to their folder"
	}
	if c.serverName == "" && strings.Contains(s.Message(), "certificate is valid for") {
		hint = "; set --tls-server-name to a name in the ACM's certificate"
	}
	return fmt.Errorf("asking the ACM at %s: %s: %s%s", c.address, s.Code(), s.Message(), hint)
}

func (c *connection) applicationWithPolicy(policy string) *acmv1.Application {
	return &acmv1.Application{Cluster: c.cluster, Namespace: c.namespace, Name: c.application, Policy: policy}
}
