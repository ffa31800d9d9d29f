package client

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestThePositionIsFoundInWhatTheServerPrints(t *testing.T) {
	for server, log := range map[string]string{
		"MariaDB": `2026-12-17 12:00:00 0 [Note] Starting MariaDB 10.11.19 as process 7
2026-12-17 12:00:00 0 [Note] WSREP: Recovered position: 6b1c6f2e-db2a-11f0-9a2e-0f5d1f4c1a11:148
`,
		"MySQL": "2026-12-17T12:00:00.673582Z 0 [Note] [MY-000000] [WSREP] Recovered position: 6b1c6f2e-db2a-11f0-9a2e-0f5d1f4c1a11:148\n",
	} {
		p, err := Recovered(log)
		require.NoError(t, err, server)
		require.Equal(t, Position{UUID: "6b1c6f2e-db2a-11f0-9a2e-0f5d1f4c1a11", Seqno: 148}, p, server)
		require.False(t, p.Empty())
	}
	_, err := Recovered("[ERROR] InnoDB: Unable to lock ./ibdata1")
	require.ErrorContains(t, err, "Unable to lock")
}

func TestAHistoryWithoutANumberIsNoData(t *testing.T) {
	for _, p := range []Position{{}, {UUID: NoHistory, Seqno: -1}, {UUID: NoHistory, Seqno: 5}, {UUID: "6b1c6f2e-db2a-11f0-9a2e-0f5d1f4c1a11", Seqno: -1}} {
		require.True(t, p.Empty(), p.String())
	}
	require.False(t, Position{UUID: "6b1c6f2e-db2a-11f0-9a2e-0f5d1f4c1a11"}.Empty(), "0 is a number")
}

func FuzzRecovered(f *testing.F) {
	f.Add("WSREP: Recovered position: " + NoHistory + ":-1")
	f.Add("[WSREP] Recovered position: " + NoHistory + ":99999999999999999999")
	f.Fuzz(func(t *testing.T, log string) {
		if p, err := Recovered(log); err == nil {
			again, err := Recovered("WSREP: Recovered position: " + p.String())
			require.NoError(t, err)
			require.Equal(t, p, again)
		}
	})
}
