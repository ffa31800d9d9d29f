// Command gotest is `go test` for the Makefile. It runs one tier's tests, fails a test that hangs, and ends with the
// slowest packages, the failures and a count.
//
//	gotest [-tier TAG [-cached]] PACKAGE... [-- FLAGS OF GO TEST]
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"time"
)

// options of one run.
type options struct {
	// tier is a build tag: only the tests that it adds run. Empty: the tests without a tag.
	tier string
	// cached lets Go keep the results of a tier. That is only right for tests without a server or a tool, since Go's cache knows neither.
	cached          bool
	packages, flags []string
	// silence is how long a test may go without output and without a subtest's start or end, in the time of an idle machine.
	silence time.Duration
}

// withoutPlugins keeps kustomize from importing package plugin, with which a binary needs the C linker and keeps all its dead code.
const withoutPlugins = "kustomize_disable_go_plugin_support"

func main() {
	var o options
	flag.StringVar(&o.tier, "tier", "", "run only the tests that this build tag adds")
	flag.BoolVar(&o.cached, "cached", false, "let Go keep the tier's results")
	flag.DurationVar(&o.silence, "silence", 2*time.Minute, "fail a test that is silent for so long")
	flag.Parse()
	o.packages = flag.Args()
	if i := slices.Index(o.packages, "--"); i >= 0 {
		o.packages, o.flags = o.packages[:i], o.packages[i+1:]
	}
	if err := run(context.Background(), os.Stdout, o); err != nil {
		fmt.Fprintln(os.Stderr, "gotest:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, out io.Writer, o options) error {
	// `make lint` runs vet.
	args := []string{"test", "-json", "-vet=off", "-tags", withoutPlugins + "," + o.tier}
	if o.tier != "" {
		packages, pattern, err := testsOf(ctx, o.tier, o.packages)
		if err != nil {
			return err
		}
		args, o.packages = append(args, "-run", pattern), packages
		if !o.cached {
			args = append(args, "-count=1")
		}
	}
	// -json has all output anyway. With -v, a subtest's end would be told only with its parent's.
	flags := slices.DeleteFunc(slices.Clone(o.flags), func(f string) bool { return f == "-v" })
	cmd := exec.CommandContext(ctx, "go", slices.Concat(args, o.packages, flags)...)
	cmd.Stderr = os.Stderr
	stream, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	r := newReport(out, len(flags) < len(o.flags))
	follow(events(stream), r, cmd.Process.Pid, o.silence)
	r.summarize()
	if err := cmd.Wait(); err != nil {
		return fmt.Errorf("go test: %w", err)
	}
	if r.passed == 0 {
		return errors.New("no test ran: check the packages and -run, and whether the test has the build tag of another tier")
	}
	return nil
}

// follow reports the events until they end, and stops each test binary in which a test has been silent for too long.
func follow(events <-chan event, r *report, goTest int, silence time.Duration) {
	// Ticks are counted, not the clock: a machine that was suspended has no hung test.
	step := min(5*time.Second, silence/10)
	tick := time.NewTicker(step)
	defer tick.Stop()
	for {
		select {
		case e, open := <-events:
			if !open {
				return
			}
			r.add(e)
		case <-tick.C:
			passed := time.Duration(float64(step) * shareOfCPU(loadAverage(), runtime.NumCPU()))
			for pkg, binary := range testBinaries(goTest, r.running()) {
				if binary.compiling {
					continue
				}
				if test, silent := r.age(pkg, passed); silent >= silence {
					r.hung(pkg, test, silence)
					binary.quit()
				}
			}
		}
	}
}
