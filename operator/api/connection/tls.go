package connection

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// maxMountedCAs bounds the keys that one pod can make the ACM read in search of a CA.
const maxMountedCAs = 4

var (
	// localHTTPS finds the port in a URL by which a probe calls its own pod.
	localHTTPS = regexp.MustCompile(`https://(?:localhost|127\.0\.0\.1|\[::1\]):(\d{1,5})\b`)
	// caWords are in the name of a file or a variable that has a CA.
	caWords = strings.Fields(`ca cacert cacerts cafile rootca`)
	// certificateWords are in the name of a Secret or a folder that may have the key ca.crt.
	certificateWords = strings.Fields(`tls ssl cert certs certificate certificates ca pki`)
	// notCertificateWords are in the name of a CA's other files, such as ca.key.
	notCertificateWords = strings.Fields(`key password jks p`) // p is what is left of p12
)

// TLSPorts returns the ports that speak TLS according to a pod's spec: those named https, and those that a probe calls with HTTPS.
func TLSPorts(spec *corev1.PodSpec) (ports []int) {
	for i := range spec.Containers {
		c := &spec.Containers[i]
		for _, p := range c.Ports {
			if p.Name == "https" {
				ports = append(ports, int(p.ContainerPort))
			}
		}
		for _, probe := range probesOf(c) {
			ports = append(ports, portsCalledWithHTTPS(c, probe)...)
		}
	}
	ports = slices.DeleteFunc(ports, func(port int) bool { return port == 0 })
	slices.Sort(ports)
	return slices.Compact(ports)
}

func portsCalledWithHTTPS(c *corev1.Container, probe *corev1.Probe) (ports []int) {
	if get := probe.HTTPGet; get != nil && get.Scheme == corev1.URISchemeHTTPS && get.Host == "" {
		return []int{portNumber(c, get.Port)}
	}
	if probe.Exec == nil {
		return nil
	}
	command := strings.Join(probe.Exec.Command, " ")
	if strings.Contains(command, "http://") { // a script that has both schemes chooses when it runs
		return nil
	}
	for _, found := range localHTTPS.FindAllStringSubmatch(command, -1) {
		port, _ := strconv.Atoi(found[1]) //nolint:errcheck // digits
		ports = append(ports, port)
	}
	return ports
}

// SpeaksTLS reports whether a pod's spec proves TLS on a port that the ACM dials by these hints.
func (h *Hints) SpeaksTLS(spec *corev1.PodSpec) bool {
	named := map[string]int{}
	for _, c := range spec.Containers {
		for _, p := range c.Ports {
			named[cmp.Or(p.Name, strconv.Itoa(int(p.ContainerPort)))] = int(p.ContainerPort)
		}
	}
	encrypted := TLSPorts(spec)
	for key, usual := range h.Ports {
		if len(usual) > 0 && slices.Contains(encrypted, cmp.Or(h.Port(key, named), usual[0].IntValue())) {
			return true
		}
	}
	return false
}

// ProbedPorts returns the ports that the kubelet's probes connect to. A pod listens on them, also if it declares none.
func ProbedPorts(spec *corev1.PodSpec) (ports []int) {
	for i := range spec.Containers {
		ports = append(ports, probedPorts(&spec.Containers[i])...)
	}
	return ports
}

func probedPorts(c *corev1.Container) (ports []int) {
	for _, probe := range probesOf(c) {
		switch {
		case probe.HTTPGet != nil:
			ports = append(ports, portNumber(c, probe.HTTPGet.Port))
		case probe.TCPSocket != nil:
			ports = append(ports, portNumber(c, probe.TCPSocket.Port))
		}
	}
	return slices.DeleteFunc(ports, func(port int) bool { return port == 0 })
}

func probesOf(c *corev1.Container) []*corev1.Probe {
	all := []*corev1.Probe{c.ReadinessProbe, c.LivenessProbe, c.StartupProbe}
	return slices.DeleteFunc(all, func(p *corev1.Probe) bool { return p == nil })
}

// portNumber returns 0 for a name that the container does not declare.
func portNumber(c *corev1.Container, port intstr.IntOrString) int {
	for _, p := range c.Ports {
		if port.Type == intstr.String && p.Name == port.StrVal {
			return int(p.ContainerPort)
		}
	}
	return port.IntValue()
}

// MountedCAs returns the keys of mounted Secrets that may have the CA of a pod that speaks TLS. If a source in Hints.TLS has a CA, it returns
// only that one, and ignores TLS.If. Otherwise it picks variables and files by their names, and a client should trust all that exist.
func (h *Hints) MountedCAs(spec *corev1.PodSpec) []Value {
	servers := slices.DeleteFunc(containersOf(spec), container.isHelper)
	for _, t := range h.TLS {
		for _, c := range servers {
			if ca := c.lookupSource(t.CA); ca.Secret != "" {
				return []Value{ca.Value}
			}
		}
	}
	var named, possible []Value
	for _, c := range servers {
		named = append(named, c.namedCAs()...)
		possible = append(possible, c.possibleCAs()...)
	}
	var all []Value
	for _, ca := range slices.Concat(named, possible) {
		if !slices.Contains(all, ca) && len(all) < maxMountedCAs {
			all = append(all, ca)
		}
	}
	return all
}

// namedCAs returns the files that a variable such as VAULT_CACERT points to, and those with a name such as ca.pem.
func (c container) namedCAs() (all []Value) {
	for i, e := range c.Env {
		if !namesCA(e.Name) {
			continue
		}
		if found := c.resolveText(e.Value, i); found.mounted {
			all = append(all, found.Value)
		}
	}
	for _, f := range c.secretFiles() {
		if f.key != "" && namesCA(path.Base(f.path)) {
			all = append(all, Value{Secret: f.secret, Key: f.key})
		}
	}
	return all
}

// possibleCAs returns the key ca.crt, as cert-manager writes it, of each Secret with certificates that is mounted as a whole.
func (c container) possibleCAs() (all []Value) {
	for _, f := range c.secretFiles() {
		if f.key == "" && containsAny(wordsOf(f.secret+" "+f.path), certificateWords) {
			all = append(all, Value{Secret: f.secret, Key: "ca.crt"})
		}
	}
	return all
}

func namesCA(name string) bool {
	words := wordsOf(name)
	return containsAny(words, caWords) && !containsAny(words, notCertificateWords)
}
