// Command acm is the Application Cluster Manager. It evaluates policies to decide whether the operator may stop or change a pod now.
package main

import (
	"os"
	"uuid"

	_ "golang.org/x/crypto/x509roots/fallback" // the image has no CAs, and registries have public ones
	"k8s.io/klog/v2"

	"assent.dev/assent/acm/internal/cli"
)

func main() {
	os.Exit(cli.Main(os.Args[1:], cli.Env{Stdout: os.Stdout, Stderr: os.Stderr, NewID: newID, SetClientLog: klog.SetLogger}))
}

func newID() string { return uuid.NewV4().String() }
