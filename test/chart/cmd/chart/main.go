// Command chart writes the Helm chart into a folder. It runs in the root of the repository.
package main

import (
	"flag"
	"fmt"
	"os"

	"assent.dev/assent/test/chart"
)

func main() {
	var o chart.Options
	dir := flag.String("dir", "bin/chart", "folder to write")
	flag.StringVar(&o.Version, "version", "0.0.0", "version of the chart")
	flag.StringVar(&o.Repository, "repository", "assent", "where the images are: REPOSITORY/<program>:TAG")
	flag.StringVar(&o.Tag, "tag", "dev", "tag of the images")
	flag.Parse()
	if err := chart.Write(".", *dir, o); err != nil {
		fmt.Fprintln(os.Stderr, "writing the chart:", err)
		os.Exit(1)
	}
	fmt.Printf("Wrote %s. To install it: helm install assent %[1]s --namespace assent-system --create-namespace\n", *dir)
}
