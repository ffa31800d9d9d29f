//go:build systems

package sizes

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"testing"
)

const allSlots = 16384

// redisMock is a healthy Redis Cluster. The first half of its nodes are masters, and each has one replica in the second half.
type redisMock struct {
	*mock
	masters int
}

func startRedisCluster(t *testing.T, masters int) *mock {
	t.Helper()
	r := &redisMock{mock: newMock(2*masters, "127.0.206"), masters: masters}
	for i := range 2 * masters {
		listener := r.listen(t, i, "assent.dev/redis-port")
		go func() {
			for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
				go r.serve(conn, i)
			}
		}()
	}
	return r.mock
}

// serve answers the commands of one connection. A command is an array of bulk strings (Redis' protocol specification).
func (r *redisMock) serve(conn net.Conn, node int) {
	defer conn.Close()
	lines := bufio.NewScanner(conn)
	for lines.Scan() {
		var words int
		if _, err := fmt.Sscanf(lines.Text(), "*%d", &words); err != nil {
			return
		}
		var command []string
		for range words {
			lines.Scan() // the length
			lines.Scan()
			command = append(command, strings.ToLower(lines.Text()))
		}
		if _, err := conn.Write([]byte(r.replyTo(strings.Join(command, " "), node))); err != nil {
			return
		}
	}
}

func bulk(text string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(text), text) }

func (r *redisMock) replyTo(command string, node int) string {
	switch {
	case command == "cluster nodes":
		return bulk(r.clusterNodes(node))
	case command == "cluster info":
		return bulk("cluster_state:ok\r\ncluster_current_epoch:200\r\ncluster_slots_assigned:16384\r\n")
	case strings.HasPrefix(command, "info"):
		role := "role:master\r\nmaster_repl_offset:1000"
		if node >= r.masters {
			role = "role:slave\r\nslave_repl_offset:1000\r\nmaster_link_status:up\r\nmaster_sync_in_progress:0"
		}
		return bulk(fmt.Sprintf("loading:0\r\naof_enabled:1\r\nmaster_replid:%s\r\n%s\r\n", redisID(node%r.masters), role))
	case strings.HasPrefix(command, "config get"):
		return "*2\r\n" + bulk("min-replicas-to-write") + bulk("0")
	}
	return "-ERR unknown command\r\n"
}

func redisID(node int) string { return fmt.Sprintf("%040x", node+1) }

// clusterNodeLine returns what every node says of one node.
func (r *redisMock) clusterNodeLine(node int) string {
	address := r.pods[podName(node)].IP + ":6379@16379"
	if node >= r.masters {
		return fmt.Sprintf("%s %s slave %s 0 1764547200000 %d connected", redisID(node), address, redisID(node-r.masters), node-r.masters+1)
	}
	first, last := node*allSlots/r.masters, (node+1)*allSlots/r.masters-1
	return fmt.Sprintf("%s %s master - 0 1764547200000 %d connected %d-%d", redisID(node), address, node+1, first, last)
}

func (r *redisMock) clusterNodes(reporter int) string {
	var text strings.Builder
	for node := range 2 * r.masters {
		line := r.clusterNodeLine(node)
		if node == reporter {
			line = strings.Replace(line, "@16379 ", "@16379 myself,", 1)
		}
		text.WriteString(line + "\n")
	}
	return text.String()
}
