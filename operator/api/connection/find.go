package connection

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// maxCandidates bounds the Secrets that one pod can make the ACM try.
const maxCandidates = 8

// Value is a key of a Secret, or a text in the pod's spec.
type Value struct {
	Secret, Key string
	// Text is the value if Secret is empty, or if the Secret lacks the key.
	Text string
}

// Candidate is a login or a set of certificates. It is usable if its main item can be read.
type Candidate struct {
	// Main is password, sentinel-password or ca.crt. Of the candidates with the same Main, the first that can be read is used.
	Main string
	// Items has the values by the keys of the Secret in a Policy's connection.secretRef.
	Items map[string]Value
	// List is true if username and password are comma-separated lists. See Login.
	List bool
	// UserUnknown is true if the pod may get another user than Items has, such as from a ConfigMap.
	UserUnknown bool
}

// Find returns the logins and certificates that a pod may have, the most likely first. Only a Secret's content shows which variables
// envFrom gives, so there may be several candidates for one item.
func (h *Hints) Find(spec *corev1.PodSpec) []Candidate {
	if h == nil {
		return nil
	}
	all := containersOf(spec)
	sure, guessed := h.findLogins(slices.DeleteFunc(slices.Clone(all), container.isHelper))
	for _, t := range h.TLS {
		for _, c := range all {
			if found, there := c.tlsCandidate(t, all); there {
				sure = append(sure, found)
			}
		}
	}
	// An exporter often has a weaker login of its own, so the server's envFrom comes first.
	helperSure, helperGuessed := h.findLogins(slices.DeleteFunc(all, func(c container) bool { return !c.isHelper() }))
	var kept []Candidate
	settled := map[string]bool{}
	// keep adds candidates while there is room. With settles, the first one for an item excludes all later ones.
	keep := func(list []Candidate, settles bool) {
		for _, c := range list {
			if !settled[c.Main] && len(Secrets(append(slices.Clip(kept), c))) <= maxCandidates {
				settled[c.Main] = settles
				kept = append(kept, c)
			}
		}
	}
	keep(sure, true)
	keep(guessed, false)
	keep(helperSure, true)
	keep(helperGuessed, false)
	return kept
}

// findLogins returns the logins of the containers. Those whose password only envFrom can give are guessed.
func (h *Hints) findLogins(containers []container) (sure, guessed []Candidate) {
	for _, l := range h.Logins {
		for _, c := range containers {
			found := c.lookupSource(l.Password)
			if password, there := found.knownValue(); there {
				sure = append(sure, c.loginCandidate(l, password))
			}
			// Of several sources the last one wins (Kubernetes, Container.envFrom).
			for _, from := range slices.Backward(c.EnvFrom) {
				if key, may := envFromKey(&from, found.unset); may && from.SecretRef != nil {
					guessed = append(guessed, c.loginCandidate(l, Value{Secret: from.SecretRef.Name, Key: key}))
				}
			}
		}
	}
	return sure, guessed
}

// WantsPassword reports whether the system needs a login, or the pod gets a password that its spec does not show.
func (h *Hints) WantsPassword(spec *corev1.PodSpec) bool {
	return h.NeedsLogin || slices.ContainsFunc(containersOf(spec), func(c container) bool {
		return slices.ContainsFunc(h.Logins, func(l Login) bool { return c.lookupSource(l.Password).unknown })
	})
}

// Secrets returns the names of the candidates' Secrets, sorted.
func Secrets(all []Candidate) (names []string) {
	for _, c := range all {
		for _, v := range c.Items {
			if v.Secret != "" {
				names = append(names, v.Secret)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Uses reports whether a pod gets anything of a Secret.
func Uses(spec *corev1.PodSpec, secret string) bool {
	for _, c := range containersOf(spec) {
		byEnv := slices.ContainsFunc(c.Env, func(e corev1.EnvVar) bool {
			return e.ValueFrom != nil && e.ValueFrom.SecretKeyRef != nil && e.ValueFrom.SecretKeyRef.Name == secret
		})
		byEnvFrom := slices.ContainsFunc(c.EnvFrom, func(e corev1.EnvFromSource) bool { return e.SecretRef != nil && e.SecretRef.Name == secret })
		if byEnv || byEnvFrom || slices.ContainsFunc(c.secretFiles(), func(f file) bool { return f.secret == secret }) {
			return true
		}
	}
	return false
}

func (c container) loginCandidate(l Login, password Value) Candidate {
	prefix := ""
	if l.Sentinel {
		prefix = "sentinel-"
	}
	user, unknown := c.findUser(l.UserFrom, password.Secret)
	user.Text = cmp.Or(user.Text, l.User)
	return Candidate{Main: prefix + "password", Items: map[string]Value{prefix + "password": password, prefix + "username": user}, List: l.List, UserUnknown: unknown}
}

// findUser returns the username of a login, and whether the pod may get another one. Among the Secrets of envFrom it prefers that of the
// password. It skips another Secret that is optional, because that may be absent, which would fail the login.
func (c container) findUser(s Source, passwordSecret string) (user Value, unknown bool) {
	found := c.lookupSource(s)
	possibleEnvFroms := 0
	user, _ = found.knownValue()
	for _, from := range slices.Backward(c.EnvFrom) {
		key, may := envFromKey(&from, found.unset)
		if !may {
			continue
		}
		possibleEnvFroms++
		ref := from.SecretRef
		if ref == nil {
			continue
		}
		isRequired := ref.Optional == nil || !*ref.Optional
		if ref.Name == passwordSecret || (user.Secret == "" && isRequired) {
			user = Value{Secret: ref.Name, Key: key}
		}
	}
	mayComeFromElsewhere := found.unknown || possibleEnvFroms > 0
	return user, possibleEnvFroms > 1 || (user.Secret == "" && mayComeFromElsewhere)
}

// tlsCandidate returns the certificates that the hint describes, and false without a CA in a Secret. It looks for the CA's file in the whole
// pod: some charts mount the Secret only in an init container, which copies it.
func (c container) tlsCandidate(t TLS, pod []container) (Candidate, bool) {
	if t.If != "" && !c.isOn(t.If) {
		return Candidate{}, false
	}
	ca, _ := c.valueOf(t.CA)
	caIsFile := strings.HasPrefix(string(t.CA), filePrefix)
	for _, other := range pod {
		if ca.Secret == "" && caIsFile {
			ca, _ = other.valueOf(t.CA)
		}
	}
	found := Candidate{Main: "ca.crt", Items: map[string]Value{"ca.crt": ca}}
	cert, _ := c.valueOf(t.Cert)
	key, _ := c.valueOf(t.Key)
	if cert.Secret != "" && key.Secret != "" {
		found.Items["tls.crt"], found.Items["tls.key"] = cert, key
	}
	return found, ca.Secret != ""
}

// isOn reports whether the switch in TLS.If is on. It ignores a helper's flag, which may be for the helper's own port.
func (c container) isOn(s Source) bool {
	name, want, hasWantedValue := strings.Cut(string(s), "=")
	text, _, _ := strings.Cut(strings.ToLower(c.lookupSource(Source(name)).Text), "://")
	switch {
	case c.isHelper() && strings.HasPrefix(name, "--"):
		return false
	case hasWantedValue:
		return strings.EqualFold(text, want)
	case strings.HasPrefix(name, "--"):
		_, there := c.findFlag(name)
		return there && !slices.Contains([]string{"false", "no", "off", "0"}, text)
	}
	return slices.Contains([]string{"true", "yes", "on", "https"}, text)
}

// envFromKey returns the key that would give the variable through this envFrom, and false if its prefix rules that out.
func envFromKey(from *corev1.EnvFromSource, variable string) (string, bool) {
	key, fits := strings.CutPrefix(variable, from.Prefix)
	return key, fits && key != ""
}
