// Command decisions measures the ACM beside a plain gRPC call and the stock OPA server, and prints one table.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"runtime/debug"
	"syscall"
	"time"

	"assent.dev/assent/test/bench/decisions"
)

func main() {
	length := flag.Duration("length", 3*time.Second, "of each measurement")
	pods := flag.Int("pods", 10_000, "of the largest application")
	shards := flag.Int("shards", 100_000, "of the sharded application")
	root := flag.String("root", ".", "root of the repository")
	flag.Parse()
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(200) // as config/acm/deployment.yaml has it; the peers in this process gain from it, too
	}
	if err := run(decisions.Options{Root: *root, Length: *length, Pods: *pods, Shards: *shards, Out: os.Stdout}); err != nil {
		fmt.Fprintln(os.Stderr, "measuring:", err)
		os.Exit(1)
	}
}

func run(o decisions.Options) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var err error
	if o.Root, err = filepath.Abs(o.Root); err != nil {
		return fmt.Errorf("finding the repository: %w", err)
	}
	if o.Dir, err = os.MkdirTemp("", "assent-bench-"); err != nil {
		return fmt.Errorf("making a folder: %w", err)
	}
	report, err := decisions.Run(ctx, o)
	fmt.Println()
	return errors.Join(err, report.Print(os.Stdout), os.RemoveAll(o.Dir))
}
