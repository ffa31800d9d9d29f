package client

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAddressesOfIPv6AreInBrackets(t *testing.T) {
	usual, err := PortsOf(nil, "", SQLPort)
	require.NoError(t, err)
	require.Equal(t, "gcomm://10.0.0.1,[fd00::1]:4567", usual.ClusterAddress("10.0.0.1", "fd00::1"))
	require.Equal(t, "gcomm://", usual.ClusterAddress())
	other, err := PortsOf(map[string]string{"assent.dev/galera-group-port": "4577"}, "assent.dev/", SQLPort)
	require.NoError(t, err)
	require.Equal(t, "gcomm://10.0.0.1:4577,[fd00::1]:4577", other.ClusterAddress("10.0.0.1", "fd00::1"))
}
