// Command demo shows the main job of Assent on this machine: a real control plane, three real etcd members, and
// every step on them approved by a policy. It ends with a table and fails when a number in it is not as it must be.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"assent.dev/assent/test/e2e/scenario"
)

func main() {
	keep := flag.Bool("keep", false, "leave everything running at the end, to explore, until Ctrl-C")
	root := flag.String("root", ".", "root of the repository")
	flag.Parse()
	if err := run(*root, *keep); err != nil {
		fmt.Fprintf(os.Stderr, "\nThe demo failed: %v\n", err)
		os.Exit(1)
	}
}

func run(root string, keep bool) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	root, err := filepath.Abs(root)
	if err != nil {
		return fmt.Errorf("finding the repository: %w", err)
	}
	dir, err := os.MkdirTemp("", "assent-demo-")
	if err != nil {
		return fmt.Errorf("making a folder for the demo: %w", err)
	}
	fmt.Printf("Data and logs are in %s.\n", dir)
	fmt.Println("\n#### 1. One label on a StatefulSet that you have")
	guarded, err := guard(ctx, root, filepath.Join(dir, "statefulset"))
	if err != nil {
		return err
	}
	fmt.Println("\n#### 2. Pods that Assent makes itself, on a new cluster")
	r, err := scenario.Start(ctx, scenario.Options{Dir: dir, Root: root, Out: os.Stdout})
	if err != nil {
		return err
	}
	defer r.Close()
	for _, part := range []func(context.Context) error{r.RollingUpdate, r.MemberLostBetweenSteps, r.PolicyEdit, r.WithoutACM} {
		if err := part(ctx); err != nil {
			return err
		}
	}
	end, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	result, err := r.Finish(end)
	if err != nil {
		return err
	}
	fmt.Printf("\nThe StatefulSet: %d acknowledged writes, %d lost; pods restarted by the take-over and the way back: %d.\n\nThe LiStatefulSet:\n",
		guarded.Load.Acknowledged, len(guarded.Load.Lost), guarded.RestartedByTakeOver)
	result.Print(os.Stdout)
	if err := result.Err(); err != nil {
		return err
	}
	fmt.Println("\nAll as it must be.")
	if keep {
		if err := wait(ctx, r, dir); err != nil {
			return err
		}
	}
	r.Close()
	return os.RemoveAll(dir)
}

// guard takes a plain StatefulSet through its life, on a cluster of its own.
func guard(ctx context.Context, root, dir string) (scenario.Result, error) {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return scenario.Result{}, fmt.Errorf("making a folder for the demo: %w", err)
	}
	r, err := scenario.Start(ctx, scenario.Options{Dir: dir, Root: root, Out: os.Stdout, Application: scenario.PlainEtcd()})
	if err != nil {
		return scenario.Result{}, err
	}
	defer r.Close()
	for _, life := range r.GuardedLives() {
		if err := r.Live(ctx, life); err != nil {
			return scenario.Result{}, err
		}
	}
	result, err := r.Finish(ctx)
	if err != nil {
		return result, err
	}
	return result, result.Safe()
}

func wait(ctx context.Context, r *scenario.Run, dir string) error {
	kubectl, err := r.ControlPlane().Binary("kubectl")
	if err != nil {
		return err
	}
	programs, err := r.Stack().BuildPlugin(ctx)
	if err != nil {
		return err
	}
	fmt.Printf(`
Everything keeps running. The console is at %s
To explore in another terminal:
  export KUBECONFIG=%q ASSENT_ACM=%s PATH=%q:"$PATH"
  kubectl assent status
  kubectl assent why etcd-0
  kubectl assent preview drain %s
To make something wait: kubectl assent pause etcd && kubectl assent restart etcd
The policy under the ACM is in %s; edit it and watch. The decisions are in %s.
Logs and data: %s. Ctrl-C ends it all and removes that folder.
`, r.Stack().ConsoleURL(), r.ControlPlane().Kubeconfig(), r.Stack().ACMAddress(), programs+":"+filepath.Dir(kubectl),
		scenario.Nodes()[0].Name, r.Stack().BundlesDir, r.Stack().DecisionLog, dir)
	<-ctx.Done()
	return nil
}
