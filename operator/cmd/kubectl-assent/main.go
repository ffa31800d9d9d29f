// Command kubectl-assent is Assent's plugin for kubectl. If it is on the PATH, "kubectl assent" runs it.
package main

import (
	"os"
	"uuid"

	"github.com/go-logr/logr"
	"k8s.io/klog/v2"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager/signals"
)

func main() {
	log.SetLogger(logr.Discard())
	klog.SetLogger(logr.Discard())
	os.Exit(run(signals.SetupSignalHandler(), os.Args, &plugin{in: os.Stdin, out: os.Stdout, err: os.Stderr, clock: clock.RealClock{}, newID: newID}))
}

func newID() string { return uuid.NewV4().String() }
