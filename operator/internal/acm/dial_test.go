package acm

import (
	"testing"

	"github.com/go-logr/logr"
	"github.com/stretchr/testify/require"
)

// A team's own ACM that was asked without TLS goes on being asked so.
func TestTheOperatorsOwnCertificateIsShownToItsOwnACMOnly(t *testing.T) {
	security := Security{OwnHosts: []string{"assent-acm.assent-system.svc", "::1"}}
	for address, want := range map[string]string{
		"dns:///assent-acm.assent-system.svc:50051":             "tls",
		"dns://10.0.0.10:53/assent-acm.assent-system.svc:50051": "tls",
		"assent-acm.assent-system.svc:50051":                    "tls",
		"[::1]:50051":                                           "tls",
		"dns:///acm.team-a.svc:50051":                           "insecure",
		"unix:///run/acm.sock":                                  "insecure",
	} {
		shown, err := security.credentials(address, logr.Discard())
		require.NoError(t, err)
		require.Equal(t, want, shown.Info().SecurityProtocol, address)
	}
}
