package zookeeper

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	bt "assent.dev/assent/acm/internal/systems/common/bound/boundtest"
)

func TestWords(t *testing.T) {
	t.Run("size", func(t *testing.T) {
		read := func(n int) error {
			_, err := wordClient{}.sendWord(t.Context(), bt.Serve(t, bt.Steps(bt.Answers(strings.Repeat("x", n)), bt.HangUp)), "srvr")
			return err
		}
		require.NoError(t, read(maxReply))
		require.ErrorContains(t, read(maxReply+1), "more than 1 MiB")
	})
}

// Whatever a member says, facts can be made of it and written out.
func FuzzServer(f *testing.F) {
	f.Add("Zxid: 0x100000002\nMode: leader\nConnections: 1\n", "server_state\tleader\nsynced_followers\t1e999\nquorum_size\t3", "serverId=1\nserver.1=db-0:1:2")
	f.Add("Zxid: 1\nMode: follower\nConnections: NaN\n", "", "server.=[")
	pods := facts.NewStore(nil).Apply(facts.Changes{Pods: map[string]*facts.Pod{"db-0": {Set: "db", Phase: "Running"}}}).Pods()
	f.Fuzz(func(t *testing.T, srvr, mntr, conf string) {
		s := &server{}
		if s.readMode(srvr) != nil {
			return
		}
		s.readMonitorValues(ask.Fields(mntr, "\t"))
		s.readConfiguration(conf)
		found := (&Collector{known: map[string]string{}}).buildFacts(map[string]ask.Answer[server]{"db-0": {Value: s}}, pods, time.Unix(1, 0))
		_, err := facts.NewStore(nil).Apply(facts.Changes{Reports: []facts.Report{{Collector: "zookeeper", OK: true, Facts: found}}}).MarshalJSON()
		require.NoError(t, err)
	})
}
