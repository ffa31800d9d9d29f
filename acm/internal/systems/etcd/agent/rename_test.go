package agent

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDecideRename(t *testing.T) {
	const former, present = "http://etcd-1-i2.etcd.shop.svc", "http://etcd-1.etcd.shop.svc"
	for name, c := range map[string]struct {
		member, peer, client string
		down                 bool
		want                 string
	}{
		"renamed":               {member: "etcd-1", peer: former, client: present, want: present + ":2380"},
		"updated":               {member: "etcd-1", peer: present, client: present},
		"still the replacement": {member: "etcd-1-i2", peer: former, client: former},
		"named after its index": {member: "etcd-1", peer: former, client: former},
		"down":                  {member: "etcd-1", peer: former, client: present, down: true},
		"another member's host": {member: "etcd-0", peer: former, client: present},
	} {
		m := member{name: c.member, peerURLs: []string{c.peer + ":2380"}, clientURLs: []string{c.client + ":2379"}, answers: !c.down}
		require.Equal(t, c.want, decideRename([]member{m}).peerURL, name)
	}
}
