package connection

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

var (
	// helpers are words in the names of what only serves a database, such as redis-exporter.
	helpers = strings.Fields(`exporter reloader metrics operator agent sidecar ui dashboards kibana insight commander express connect maker backup
		xtrabackup proxy haproxy proxysql maxscale router pgpool pgbouncer pooler`)
	// imitators speak the protocol of another system. A bundle fits one only if its images name it.
	imitators = strings.Fields(`redpanda dragonfly keydb kvrocks ferretdb`)
	// editions are words in an image's name that only name a vendor or a variant, such as percona and server in percona-server-mongodb.
	editions = strings.Fields(`server cluster ha sentinel repmgr stack community enterprise distribution oss native alpine ubi rhel
		cp percona crunchy bitnami photon`)
	// shortNames maps the first word of a variable to the word in its system's image, where the two differ.
	shortNames = map[string]string{"pgdata": "postgres", "zoo": "zookeeper", "es": "elasticsearch", "elastic": "elasticsearch"}
	// addressWords are in the name of a variable that says where a server is.
	addressWords = strings.Fields(`host hosts hostname port url uri addr address endpoint endpoints servers brokers`)
	// noSigns are the parts of a command line that say nothing of the system: a comment, what is switched off, and the name of a pod
	// or a Service. People call a Service redis-cluster whatever runs behind it.
	noSigns = regexp.MustCompile(`(?m)(^|\s)#.*|\S+[= ]+["']?(no|off|false)\b|\S*(-\d+\.[a-z]|\.svc\b)\S*`)
)

// genericPort is used by so many programs that it identifies none.
const genericPort = 8080

func wordsOf(name string) []string {
	return strings.FieldsFunc(strings.ToLower(name), func(r rune) bool { return r < 'a' || r > 'z' })
}

// imageName returns an image's name without registry, folder, tag or digest.
func imageName(image string) string {
	name, _, _ := strings.Cut(path.Base(strings.Split(image, "@")[0]), ":")
	return name
}

func containsAny(words, list []string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return slices.Contains(list, word) })
}

// Runs reports whether the pod is a member of the system. Helpers are ignored. Any container but the first counts only if it has a PVC:
// otherwise it is another program's cache or client.
func (h *Hints) Runs(spec *corev1.PodSpec) bool {
	if h == nil || showsSign(withoutAddresses(spec), h.Unless) {
		return false
	}
	first := true
	for _, c := range containersOf(spec)[:len(spec.Containers)] {
		if c.isHelper() {
			continue
		}
		if (first || c.hasPVC()) && h.isServer(c) {
			return true
		}
		first = false
	}
	return false
}

// withoutAddresses drops the variables that point to other pods: a shard with MONGODB_MONGOS_HOST is no mongos.
func withoutAddresses(spec *corev1.PodSpec) *corev1.PodSpec {
	spec = spec.DeepCopy()
	for _, c := range containersOf(spec) {
		c.Env = slices.DeleteFunc(c.Env, func(e corev1.EnvVar) bool { return containsAny(wordsOf(e.Name), []string{"host", "port"}) })
	}
	return spec
}

// isHelper reports whether the container only serves a database, such as an exporter or a proxy.
func (c container) isHelper() bool {
	return containsAny(wordsOf(imageName(c.Image)), helpers) || slices.Contains(helpers, c.lastWord())
}

// lastWord returns the last word of the container's name: charts put the release's name before it.
func (c container) lastWord() string {
	words := wordsOf(c.Name)
	if len(words) == 0 {
		return ""
	}
	return words[len(words)-1]
}

// hasPVC reports whether the container mounts a PVC. In a StatefulSet's template, a mount without a volume is a PVC.
func (c container) hasPVC() bool {
	for _, mount := range c.VolumeMounts {
		isOtherVolume := func(v corev1.Volume) bool { return v.Name == mount.Name && v.PersistentVolumeClaim == nil }
		if !slices.ContainsFunc(c.volumes, isOtherVolume) {
			return true
		}
	}
	return false
}

// isServer reports whether the container runs the system. An image that is named only after the system is enough. A name such as
// orders-postgres, or the container's name alone, needs the system's port too. Any other name needs that port, a PVC and the system's variables.
func (h *Hints) isServer(c container) bool {
	words := wordsOf(imageName(c.Image))
	isOtherImitator := func(w string) bool { return slices.Contains(imitators, w) && !slices.Contains(h.Images, w) }
	if slices.ContainsFunc(words, isOtherImitator) || isOtherImitator(c.lastWord()) {
		return false
	}
	imageNamesSystem := containsAny(words, h.Images)
	imageHasOtherWords := slices.ContainsFunc(words, func(w string) bool { return !slices.Contains(h.Images, w) && !slices.Contains(editions, w) })
	if imageNamesSystem && !imageHasOtherWords {
		return true
	}
	configured := c.hasPVC() && h.hasSystemVariables(c)
	if configured && h.isPostgreSQLWithoutPorts(c) {
		return true
	}
	suggested := imageNamesSystem || configured || slices.Contains(h.Images, c.lastWord())
	return suggested && h.listensOnSystemPort(c.Container)
}

// isPostgreSQLWithoutPorts reports whether a container without ports has PGDATA, which names a server's data folder. A client has no use for it.
func (h *Hints) isPostgreSQLWithoutPorts(c container) bool {
	hasDataFolder := slices.ContainsFunc(c.Env, func(e corev1.EnvVar) bool { return e.Name == "PGDATA" })
	return len(c.Ports) == 0 && hasDataFolder && slices.Contains(h.Images, "postgres")
}

// hasSystemVariables reports whether a container has settings of the system, such as POSTGRES_DB. With POSTGRES_HOST it is a client or a proxy.
func (h *Hints) hasSystemVariables(c container) (found bool) {
	for _, e := range c.Env {
		words := wordsOf(e.Name)
		if len(words) == 0 || !slices.Contains(h.Images, cmp.Or(shortNames[words[0]], words[0])) {
			continue
		}
		isAddress := containsAny(words, addressWords)
		// A server may have its own port, or the list of its peers.
		if isAddress && len(words) == 2 && !containsAny(words, []string{"port", "servers"}) {
			return false
		}
		found = found || !isAddress
	}
	return found
}

// Listens reports whether a container declares or probes one of the system's ports by its number.
func (h *Hints) Listens(spec *corev1.PodSpec) bool {
	return slices.ContainsFunc(spec.Containers, func(c corev1.Container) bool { return h.listensOnSystemPort(&c) })
}

func (h *Hints) listensOnSystemPort(c *corev1.Container) bool {
	ports := probedPorts(c)
	for _, p := range c.Ports {
		ports = append(ports, int(p.ContainerPort))
	}
	for _, wanted := range h.Ports {
		for _, want := range wanted {
			if want.IntVal != genericPort && slices.Contains(ports, int(want.IntVal)) {
				return true
			}
		}
	}
	return false
}

// Shows reports whether the pod has one of the signs.
func (h *Hints) Shows(spec *corev1.PodSpec) bool { return showsSign(spec, h.Signs) }

func showsSign(spec *corev1.PodSpec, signs []string) bool {
	if len(signs) == 0 {
		return false
	}
	// A sign matches a word within texts. A number or NAME=VALUE has to equal an entry of exact.
	var texts, exact []string
	for _, c := range containersOf(spec) {
		line := strings.ToLower(strings.Join(slices.Concat(c.Command, c.Args), " "))
		texts = append(texts, c.Name, path.Base(c.Image), noSigns.ReplaceAllString(line, " "))
		for _, p := range c.Ports {
			texts = append(texts, p.Name)
			exact = append(exact, strconv.Itoa(int(p.ContainerPort)))
		}
		for _, e := range c.Env {
			exact = append(exact, strings.ToLower(e.Name+"="+e.Value))
			if !slices.Contains([]string{"no", "off", "false"}, strings.ToLower(e.Value)) {
				texts = append(texts, e.Name)
			}
		}
	}
	all := strings.ToLower(strings.Join(texts, "\n"))
	return slices.ContainsFunc(signs, func(sign string) bool {
		sign = strings.ToLower(sign)
		if len(wordsOf(sign)) == 0 || strings.Contains(sign, "=") {
			return slices.Contains(exact, sign)
		}
		return regexp.MustCompile(`(^|[^a-z])` + regexp.QuoteMeta(sign) + `($|[^a-z])`).MatchString(all) // mongos is not in mongosh
	})
}

// CaveatsOf returns the texts of the caveats that fit the pod.
func (h *Hints) CaveatsOf(spec *corev1.PodSpec) (texts []string) {
	for _, caveat := range h.Caveats {
		on := slices.ContainsFunc(containersOf(spec), func(c container) bool { return c.isOn(caveat.If) })
		if (on || showsSign(spec, caveat.Signs)) && !showsSign(spec, caveat.Unless) {
			texts = append(texts, caveat.Text)
		}
	}
	return texts
}

// ClusterOf returns the value of the first of the variables in Cluster that the pod has, or the Secret and key that hold it. It returns ""
// if the pod has none.
func (h *Hints) ClusterOf(spec *corev1.PodSpec) string {
	for _, name := range h.Cluster {
		for _, c := range containersOf(spec) {
			if v := c.lookupSource(Source(name)); v.Value != (Value{}) {
				return v.Text + path.Join(v.Secret, v.Key)
			}
		}
	}
	return ""
}

// LooseCA returns the CA of a pod that encrypts, and has its CA in no Secret. The path may be unknown. It returns nil for other pods.
// A CA without a switch or a certificate beside it only offers TLS, as MySQL's --ssl-ca does.
func (h *Hints) LooseCA(spec *corev1.PodSpec) *FileCA {
	if slices.ContainsFunc(h.Find(spec), func(c Candidate) bool { return c.Main == "ca.crt" }) {
		return nil
	}
	for _, t := range h.TLS {
		for _, c := range containersOf(spec) {
			_, hasCert := c.valueOf(t.Cert)
			ca, hasCA := c.valueOf(t.CA)
			// A flag without a value may be in a branch of a script that is not taken, so it counts only together with a CA.
			isBareFlag := strings.HasPrefix(string(t.If), "--") && !strings.Contains(string(t.If), "=")
			switchedOn := c.isOn(t.If) && (hasCA || !isBareFlag)
			hasNoSwitch := t.If == "" && t.Cert != ""
			hasCertificates := hasCA || (hasCert && !c.isHelper())
			if switchedOn || (hasNoSwitch && hasCertificates) {
				return &FileCA{Path: ca.Text}
			}
		}
	}
	if ca := h.ImageCA; ca != nil && showsSign(spec, ca.Signs) && !showsSign(spec, ca.Unless) {
		return &ca.FileCA
	}
	return nil
}
