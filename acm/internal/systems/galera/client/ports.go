package client

import (
	"fmt"
	"net"
	"strconv"
	"strings"
)

// Port is where an agent listens while its member does not run, unless the pod says otherwise.
const Port = 4565

// SQLPort is where a server takes clients, and GroupPort where members hear of each other, by Galera's own defaults.
const (
	SQLPort   = 3306
	GroupPort = 4567
)

// Ports of a member. All members of a cluster have the same ones: the agents ask each other there.
type Ports struct{ SQL, Group, Agent int }

// PortsOf reads a pod's annotations assent.dev/galera-port, galera-group-port and galera-agent-port. prefix is what their keys begin
// with in the map, and sql is the default for the first one.
func PortsOf(annotations map[string]string, prefix string, sql int) (Ports, error) {
	ports := Ports{SQL: sql, Group: GroupPort, Agent: Port}
	byAnnotation := map[string]*int{"galera-port": &ports.SQL, "galera-group-port": &ports.Group, "galera-agent-port": &ports.Agent}
	for name, port := range byAnnotation {
		text, set := annotations[prefix+name]
		if !set {
			continue
		}
		n, err := strconv.ParseUint(text, 10, 16)
		if err != nil || n == 0 {
			return ports, fmt.Errorf("the pod's annotation assent.dev/%s is %q; write a port, such as %q", name, text, strconv.Itoa(*port))
		}
		*port = int(n)
	}
	return ports, nil
}

// ClusterAddress returns the value of wsrep_cluster_address for members at these IP addresses. An IPv6 address gets brackets and a port.
func (p Ports) ClusterAddress(addresses ...string) string {
	hosts := make([]string, 0, len(addresses))
	for _, address := range addresses {
		if p.Group != GroupPort || strings.Contains(address, ":") {
			address = net.JoinHostPort(address, strconv.Itoa(p.Group))
		}
		hosts = append(hosts, address)
	}
	return "gcomm://" + strings.Join(hosts, ",")
}
