// Package match finds the pod of a member. Systems know their members by IDs, names and addresses; policies know pods.
package match

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"assent.dev/assent/acm/internal/model/facts"
)

// Pod finds the pod that a member's name or address refers to. It returns "" when no pod fits, or several do.
//
//	db-0                                    the pod's name
//	db-0.db.default.svc                     a host name that begins with the pod's name
//	10.0.0.1, fd00::1                       the pod's IP address
//	http://HOST:2380, rabbit@HOST, HOST:1:2 as HOST; IPv6 needs brackets before a port
func Pod(pods *facts.Table[facts.Pod], address string) string {
	for _, name := range []string{address, Label(address)} {
		if pods.Get(name) != nil {
			return name
		}
	}
	ip, err := netip.ParseAddr(hostOf(address))
	if err != nil {
		return ""
	}
	found := ""
	canonical := ip.Unmap().String()
	for name, p := range pods.All() {
		if p.IP == canonical {
			if found != "" {
				return ""
			}
			found = name
		}
	}
	return found
}

// Label returns the first label of the address's host name, or "" for an IP address. A headless Service puts the pod's
// name there.
func Label(address string) string {
	name := hostOf(address)
	if _, err := netip.ParseAddr(name); err == nil {
		return ""
	}
	label, _, _ := strings.Cut(name, ".")
	return label
}

// hostOf strips the scheme, path, user and port from an address.
func hostOf(address string) string {
	if _, afterScheme, isURL := strings.Cut(address, "://"); isURL {
		address, _, _ = strings.Cut(afterScheme, "/")
	}
	address = address[strings.LastIndexByte(address, '@')+1:]
	if v6, bracketed := strings.CutPrefix(address, "["); bracketed {
		address, _, _ = strings.Cut(v6, "]")
	} else if _, err := netip.ParseAddr(address); err != nil {
		address, _, _ = strings.Cut(address, ":")
	}
	return address
}

// ByAnswer returns the pod of each ID that a pod reports now, or reported last. It keeps known, the last ID of each
// pod, up to date. The function id returns the zero value for a pod that reports none.
//
// A pod and its replacement can have the same ID. The pod that answers gets it. Otherwise the last pod by name does:
// the replacement.
func ByAnswer[A any, ID comparable](known map[string]ID, answers map[string]A, id func(A) ID) map[ID]string {
	var none ID
	maps.DeleteFunc(known, func(pod string, _ ID) bool {
		_, exists := answers[pod]
		return !exists
	})
	podOf := map[ID]string{}
	answering := map[ID]string{}
	for _, pod := range slices.Sorted(maps.Keys(answers)) {
		if current := id(answers[pod]); current != none {
			known[pod] = current
			answering[current] = pod
		} else if known[pod] != none {
			podOf[known[pod]] = pod
		}
	}
	maps.Copy(podOf, answering)
	return podOf
}

// ByAddress adds to podOf the members that have no pod yet, by their names or addresses: see Pod. It uses only pods
// that have no member yet. A member that fits two pods gets no pod, and a pod that fits two members gets no member.
func ByAddress[M any, ID comparable](podOf map[ID]string, pods *facts.Table[facts.Pod], members map[ID]M, addresses func(ID) []string) {
	candidates := map[string][]ID{}
	for id := range members {
		if podOf[id] != "" {
			continue
		}
		var fits []string
		for _, address := range addresses(id) {
			if pod := Pod(pods, address); pod != "" && !slices.Contains(fits, pod) {
				fits = append(fits, pod)
			}
		}
		if len(fits) == 1 {
			candidates[fits[0]] = append(candidates[fits[0]], id)
		}
	}
	for _, pod := range podOf {
		delete(candidates, pod)
	}
	for pod, ids := range candidates {
		if len(ids) == 1 {
			podOf[ids[0]] = pod
		}
	}
}

// Replacement returns the name of the newest replacement if the address is the host name of a pod that is gone.
// With the setting `identity: Index`, a replacement keeps the host name. Any other address is returned as it is.
func Replacement(pods *facts.Table[facts.Pod], address string) string {
	label := Label(address)
	if p := pods.Get(label); p != nil && !p.Missing() {
		return address
	}
	newest := -1
	for name, p := range pods.All() {
		hasSameHostName := fmt.Sprintf("%s-%d", p.Set, p.Index) == label
		if hasSameHostName && !p.Missing() && p.Incarnation > newest {
			address = name
			newest = p.Incarnation
		}
	}
	return address
}
