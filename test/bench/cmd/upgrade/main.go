// Command upgrade compares ways to upgrade a node pool on a local control plane, and prints a table.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"time"

	"assent.dev/assent/test/bench/testbed"
	"assent.dev/assent/test/bench/upgrade"
)

func main() {
	var o upgrade.Options
	flag.IntVar(&o.Nodes, "nodes", 6, "nodes, in three zones")
	flag.IntVar(&o.Applications, "applications", 12, "applications, of 3 to 6 pods")
	flag.IntVar(&o.Rounds, "rounds", 1, "rounds, each with all chosen ways and fleets")
	flag.StringVar(&o.Ways, "ways", "pdb-node,label-node,maintain", "some of "+strings.Join(upgrade.Ways, ",")+"; empty: all")
	flag.StringVar(&o.Fleets, "fleets", "ready", "some of "+strings.Join(upgrade.Fleets, ",")+"; empty: all")
	flag.DurationVar(&o.Stop, "stop", 5*time.Second, "how long a pod takes to stop")
	flag.DurationVar(&o.Start, "start", 10*time.Second, "how long a scheduled pod takes to become Ready")
	flag.DurationVar(&o.CatchUp, "catch-up", 10*time.Second, "how long a lagging member is Ready before it has caught up")
	flag.DurationVar(&o.Reboot, "reboot", 0, "how long a drained node stays cordoned")
	flag.DurationVar(&o.RebootWithVolumes, "reboot-with-volumes", 30*time.Second, "the same in the fleets zonal and local")
	err := testbed.Command(func(ctx context.Context, common testbed.Options) error {
		o.Options = common
		report, err := upgrade.Run(ctx, o)
		fmt.Print(report)
		return errors.Join(err, report.Err())
	})
	if err != nil {
		fmt.Fprintln(os.Stderr, "measuring:", err)
		os.Exit(1)
	}
}
