// Command pictures makes the README's two pictures from the demo's cluster, while an update waits for a lost member and then goes on.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"assent.dev/assent/test/browser"
	"assent.dev/assent/test/e2e/scenario"
)

const (
	consolePicture = "docs/images/console.png"
	statusPicture  = "docs/images/status.svg"
	// watch ends by itself once the update is done.
	watch = "kubectl assent status etcd --watch --until-done"
	limit = 15 * time.Minute
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintf(os.Stderr, "\nMaking the pictures failed: %v\n", err)
		os.Exit(1)
	}
	fmt.Printf("Wrote %s and %s.\n", consolePicture, statusPicture)
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	root, err := os.Getwd()
	if err != nil {
		return fmt.Errorf("finding the repository: %w", err)
	}
	dir, err := os.MkdirTemp("", "assent-pictures-")
	if err != nil {
		return fmt.Errorf("making a folder for the cluster: %w", err)
	}
	defer os.RemoveAll(dir)
	r, err := scenario.Start(ctx, scenario.Options{Dir: dir, Root: root, Out: os.Stdout})
	if err != nil {
		return err
	}
	defer r.Close()
	terminal, err := watchOnATerminal(ctx, r)
	if err != nil {
		return err
	}
	recorded := &film{now: time.Now}
	terminal.Stdout, terminal.Stderr = recorded, os.Stderr
	if err := r.WhileAMemberIsLost(ctx, func(ctx context.Context) error {
		return errors.Join(photograph(ctx, r), terminal.Start())
	}); err != nil {
		return err
	}
	if err := terminal.Wait(); err != nil {
		return fmt.Errorf("%s: %w", watch, err)
	}
	return os.WriteFile(statusPicture, []byte(recorded.svg(watch)), 0o600)
}

// photograph waits until the lost member is the cause, and has a way out.
func photograph(ctx context.Context, r *scenario.Run) error {
	page := r.Stack().ConsoleURL() + "#cluster=default&namespace=default&name=etcd"
	png, err := browser.Screenshot(ctx, page, ".way", browser.Screen{Width: 1280, Height: 1250})
	if err != nil {
		return err
	}
	return os.WriteFile(consolePicture, png, 0o600)
}

// watchOnATerminal prepares the command. util-linux's script gives it a terminal, so that it draws frames and colors.
func watchOnATerminal(ctx context.Context, r *scenario.Run) (*exec.Cmd, error) {
	kubectl, err := r.ControlPlane().Binary("kubectl")
	if err != nil {
		return nil, err
	}
	plugin, err := r.Stack().BuildPlugin(ctx)
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, "script", "--quiet", "--return", "--command", fmt.Sprintf("stty cols %d rows 30; %s", columns, watch), os.DevNull)
	cmd.Env = []string{
		"PATH=" + plugin + ":" + filepath.Dir(kubectl) + ":" + os.Getenv("PATH"), "TERM=xterm",
		"KUBECONFIG=" + r.ControlPlane().Kubeconfig(), "ASSENT_ACM=" + r.Stack().ACMAddress(),
	}
	return cmd, nil
}
