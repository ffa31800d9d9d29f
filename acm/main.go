// Command acm is the Application Cluster Manager. It evaluates policies to decide whether the operator may stop or change a pod now.
package main

import (
	"os"

	"github.com/google/uuid"
	_ "golang.org/x/crypto/x509roots/fallback" // the image has no CAs, and registries have public ones
	"k8s.io/klog/v2"

	"assent.dev/assent/acm/internal/cli"
)

func main() {
	os.Exit(cli.Main(os.Args[1:], cli.Env{Stdout: os.Stdout, Stderr: os.Stderr, NewID: uuid.NewString, SetClientLog: klog.SetLogger}))
}
