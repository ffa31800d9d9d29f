// Command demo shows Assent on three real etcd members under writes. It plays the package story on a local control plane.
// It ends with a table, and fails if the run does not bear out what it has said.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
)

type options struct {
	root, programs string
	keep           bool
}

func main() {
	var o options
	flag.BoolVar(&o.keep, "keep", false, "leave everything running at the end, to explore, until Ctrl-C")
	flag.StringVar(&o.root, "root", ".", "root of the repository")
	flag.StringVar(&o.programs, "programs", "bin/demo", "folder for the operator and the ACM; what is current there is not built again")
	flag.Parse()
	if err := run(o); err != nil {
		fmt.Fprintf(os.Stderr, "\nThe demo failed: %v\n", err)
		os.Exit(1)
	}
}

func run(o options) (err error) {
	// Neither a second Ctrl-C, nor a closed terminal, nor a pipe whose reader got the Ctrl-C too may cut the cleanup off.
	signal.Ignore(syscall.SIGPIPE)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	if o.root, err = filepath.Abs(o.root); err != nil {
		return fmt.Errorf("finding the repository: %w", err)
	}
	if o.programs, err = filepath.Abs(o.programs); err != nil {
		return fmt.Errorf("finding the folder for the programs: %w", err)
	}
	if flag.NArg() > 0 {
		return fmt.Errorf("%q is no flag; write for example --keep", flag.Arg(0))
	}
	return onLocal(ctx, o)
}
