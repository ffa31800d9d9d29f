// Command operator runs stateful applications: it turns LiStatefulSets into pods and asks an Application Cluster Manager
// before it touches one.
package main

import (
	"crypto/rand"
	"encoding/hex"
	"io"
	"os"

	_ "golang.org/x/crypto/x509roots/fallback" // the image has no CAs, and a collector of traces may have a public one
	ctrl "sigs.k8s.io/controller-runtime"
)

func main() {
	cmd, _ := newCommand()
	if err := cmd.ExecuteContext(ctrl.SetupSignalHandler()); err != nil {
		os.Exit(1)
	}
}

// sessionID returns an id that is unique for ever: an approval is acted on by the leadership term that received it and by no other.
func sessionID() string {
	raw := make([]byte, 12)
	_, _ = rand.Read(raw) // it never returns an error
	return hex.EncodeToString(raw)
}

// randomSource returns the source of randomness for keys.
func randomSource() io.Reader { return rand.Reader }
