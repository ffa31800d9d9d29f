package stack

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// ACM runs the acm program with arguments and returns what it printed.
func (s *Stack) ACM(ctx context.Context, args ...string) (string, error) {
	out, err := exec.CommandContext(ctx, filepath.Join(s.bin, "acm"), args...).CombinedOutput()
	return string(out), err
}

// Kubectl runs the stock kubectl as administrator and returns what it printed.
func (s *Stack) Kubectl(ctx context.Context, args ...string) (string, error) {
	path, err := s.ControlPlane.Binary("kubectl")
	if err != nil {
		return "", err
	}
	out, err := exec.CommandContext(ctx, path, append([]string{"--kubeconfig", s.ControlPlane.Kubeconfig()}, args...)...).CombinedOutput()
	return string(out), err
}

// BuildPlugin builds kubectl-assent, and gives the folder that kubectl needs on its PATH.
func (s *Stack) BuildPlugin(ctx context.Context) (string, error) {
	return s.bin, s.buildUnlessShared(ctx, Plugin)
}

// Plugin builds kubectl-assent and runs it through the stock kubectl. It returns what is said to people, without the YAML.
func (s *Stack) Plugin(ctx context.Context, args ...string) (string, error) {
	if _, err := s.BuildPlugin(ctx); err != nil {
		return "", err
	}
	kubectl, err := s.ControlPlane.Binary("kubectl")
	if err != nil {
		return "", err
	}
	var said strings.Builder
	cmd := exec.CommandContext(ctx, kubectl, append([]string{"assent"}, args...)...)
	cmd.Env, cmd.Stderr = append(os.Environ(), "PATH="+s.bin, "KUBECONFIG="+s.ControlPlane.Kubeconfig()), &said
	err = cmd.Run()
	return said.String(), err
}

// Shell runs a command line with kubectl and its plugin, and returns what it printed.
func (s *Stack) Shell(ctx context.Context, line string) (string, error) {
	return s.ShellIn(ctx, "", line)
}

// ShellIn is Shell in another working directory.
func (s *Stack) ShellIn(ctx context.Context, dir, line string) (string, error) {
	_, built := s.BuildPlugin(ctx)
	kubectl, found := s.ControlPlane.Binary("kubectl")
	if err := errors.Join(built, found); err != nil {
		return "", err
	}
	cmd := exec.CommandContext(ctx, "bash", "-c", line)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "PATH="+s.bin+":"+filepath.Dir(kubectl), "KUBECONFIG="+s.ControlPlane.Kubeconfig())
	out, err := cmd.CombinedOutput()
	return string(out), err
}
