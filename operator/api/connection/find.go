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
	// Text counts without a Secret, and if the Secret lacks the key.
	Text string
}

// Candidate is a login or a set of certificates. It counts if its main item can be read.
type Candidate struct {
	// Main is password, sentinel-password or ca.crt. Of several candidates with one, the first that can be read counts.
	Main string
	// Items have the names of a Policy's connection.secretRef.
	Items map[string]Value
	List  bool
	// UserUnknown: the pod may get another user than Items has, as from a ConfigMap.
	UserUnknown bool
}

// Find lists what a pod may have. Only a Secret tells which variables envFrom gives, so there may be several candidates for one thing.
func (h *Hints) Find(spec *corev1.PodSpec) []Candidate {
	if h == nil {
		return nil
	}
	all := containersOf(spec)
	sure, guessed := h.logins(slices.DeleteFunc(slices.Clone(all), container.helps))
	for _, t := range h.TLS {
		for _, c := range all {
			if found, there := c.tls(t, all); there {
				sure = append(sure, found)
			}
		}
	}
	// An exporter often has a weaker login of its own, so the server's envFrom comes first.
	helperSure, helperGuessed := h.logins(slices.DeleteFunc(all, func(c container) bool { return !c.helps() }))
	var kept []Candidate
	settled := map[string]bool{}
	keep := func(list []Candidate, settles bool) {
		for _, c := range list {
			if !settled[c.Main] && len(Secrets(append(slices.Clip(kept), c))) <= maxCandidates {
				settled[c.Main], kept = settles, append(kept, c)
			}
		}
	}
	keep(sure, true)
	keep(guessed, false)
	keep(helperSure, true)
	keep(helperGuessed, false)
	return kept
}

// logins are guessed where only envFrom can give the password.
func (h *Hints) logins(containers []container) (sure, guessed []Candidate) {
	for _, l := range h.Logins {
		for _, c := range containers {
			found := c.lookup(l.Password)
			if password, there := found.known(); there {
				sure = append(sure, c.login(l, password))
			}
			// Of several sources the last one wins (Kubernetes, Container.envFrom).
			for _, from := range slices.Backward(c.EnvFrom) {
				if key, may := keyIn(&from, found.unset); may && from.SecretRef != nil {
					guessed = append(guessed, c.login(l, Value{Secret: from.SecretRef.Name, Key: key}))
				}
			}
		}
	}
	return sure, guessed
}

// WantsPassword says whether the system needs a login, or the pod gets a password that its spec does not tell.
func (h *Hints) WantsPassword(spec *corev1.PodSpec) bool {
	return h.NeedsLogin || slices.ContainsFunc(containersOf(spec), func(c container) bool {
		return slices.ContainsFunc(h.Logins, func(l Login) bool { return c.lookup(l.Password).unknown })
	})
}

// Secrets are the names in the candidates, sorted.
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

// Uses says whether a pod gets anything of a Secret.
func Uses(spec *corev1.PodSpec, secret string) bool {
	for _, c := range containersOf(spec) {
		byEnv := slices.ContainsFunc(c.Env, func(e corev1.EnvVar) bool {
			return e.ValueFrom != nil && e.ValueFrom.SecretKeyRef != nil && e.ValueFrom.SecretKeyRef.Name == secret
		})
		byEnvFrom := slices.ContainsFunc(c.EnvFrom, func(e corev1.EnvFromSource) bool { return e.SecretRef != nil && e.SecretRef.Name == secret })
		if byEnv || byEnvFrom || slices.ContainsFunc(c.files(), func(f file) bool { return f.secret == secret }) {
			return true
		}
	}
	return false
}

func (c container) login(l Login, password Value) Candidate {
	prefix := ""
	if l.Sentinel {
		prefix = "sentinel-"
	}
	user, unknown := c.user(l.UserFrom, password.Secret)
	user.Text = cmp.Or(user.Text, l.User)
	return Candidate{Main: prefix + "password", Items: map[string]Value{prefix + "password": password, prefix + "username": user}, List: l.List, UserUnknown: unknown}
}

// user prefers the password's Secret among those of envFrom. Another one that is optional may be absent, which would fail the login.
func (c container) user(s Source, passwordSecret string) (user Value, unknown bool) {
	found, sources := c.lookup(s), 0
	user, _ = found.known()
	for _, from := range slices.Backward(c.EnvFrom) {
		key, may := keyIn(&from, found.unset)
		if !may {
			continue
		}
		sources++
		if ref := from.SecretRef; ref != nil && (ref.Name == passwordSecret || user.Secret == "" && (ref.Optional == nil || !*ref.Optional)) {
			user = Value{Secret: ref.Name, Key: key}
		}
	}
	return user, sources > 1 || user.Secret == "" && (found.unknown || sources > 0)
}

// tls looks for a CA's file in the whole pod: some charts mount the Secret only in an init container, which copies it.
func (c container) tls(t TLS, pod []container) (Candidate, bool) {
	if t.If != "" && !c.isOn(t.If) {
		return Candidate{}, false
	}
	ca, _ := c.value(t.CA)
	for _, other := range pod {
		if ca.Secret == "" && strings.HasPrefix(string(t.CA), filePrefix) {
			ca, _ = other.value(t.CA)
		}
	}
	found := Candidate{Main: "ca.crt", Items: map[string]Value{"ca.crt": ca}}
	cert, _ := c.value(t.Cert)
	if key, _ := c.value(t.Key); cert.Secret != "" && key.Secret != "" {
		found.Items["tls.crt"], found.Items["tls.key"] = cert, key
	}
	return found, ca.Secret != ""
}

// isOn evaluates TLS.If. A helper's switch may be for its own port.
func (c container) isOn(s Source) bool {
	name, want, compares := strings.Cut(string(s), "=")
	text, _, _ := strings.Cut(strings.ToLower(c.lookup(Source(name)).Text), "://")
	switch {
	case c.helps() && strings.HasPrefix(name, "--"):
		return false
	case compares:
		return strings.EqualFold(text, want)
	case strings.HasPrefix(name, "--"):
		_, there := c.flag(name)
		return there && !slices.Contains([]string{"false", "no", "off", "0"}, text)
	}
	return slices.Contains([]string{"true", "yes", "on", "https"}, text)
}

// keyIn is the key that a variable would have, if this envFrom gives it.
func keyIn(from *corev1.EnvFromSource, variable string) (string, bool) {
	key, fits := strings.CutPrefix(variable, from.Prefix)
	return key, fits && key != ""
}
