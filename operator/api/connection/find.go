package connection

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// mostCandidates bounds the Secrets that one pod can make the ACM try.
const mostCandidates = 8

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
}

// Find lists what a pod may have. Only a Secret tells which variables envFrom gives, so there may be several candidates for one thing.
func (h *Hints) Find(spec *corev1.PodSpec) []Candidate {
	if h == nil {
		return nil
	}
	var sure, guessed []Candidate
	containers := containersOf(spec)
	for _, l := range h.Logins {
		for _, c := range containers {
			if password, there := c.value(l.Password); there {
				sure = append(sure, c.login(l, password, nil))
				continue
			}
			// Of several sources the last one wins (Kubernetes, Container.envFrom).
			for _, from := range slices.Backward(c.EnvFrom) {
				if password, may := fromSecret(&from, l.Password); may {
					guessed = append(guessed, c.login(l, password, &from))
				}
			}
		}
	}
	for _, t := range h.TLS {
		for _, c := range containers {
			if found, there := c.tls(t); there {
				sure = append(sure, found)
			}
		}
	}
	return firstOfEach(sure, guessed)
}

// firstOfEach keeps the first sure candidate for each item, and guesses only for the others.
func firstOfEach(sure, guessed []Candidate) (kept []Candidate) {
	settled := map[string]bool{}
	for _, c := range sure {
		if !settled[c.Main] {
			settled[c.Main], kept = true, append(kept, c)
		}
	}
	for _, c := range guessed {
		if more := append(kept, c); !settled[c.Main] && len(Secrets(more)) <= mostCandidates { //nolint:gocritic // it is kept only if it fits
			kept = more
		}
	}
	return kept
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

// login takes the user from the same envFrom as the password, unless the container names one.
func (c container) login(l Login, password Value, from *corev1.EnvFromSource) Candidate {
	prefix := ""
	if l.Sentinel {
		prefix = "sentinel-"
	}
	user, there := c.value(l.UserFrom)
	if !there && from != nil {
		user, _ = fromSecret(from, l.UserFrom)
	}
	user.Text = cmp.Or(user.Text, l.User)
	return Candidate{Main: prefix + "password", Items: map[string]Value{prefix + "password": password, prefix + "username": user}, List: l.List}
}

func (c container) tls(t TLS) (Candidate, bool) {
	on, _ := c.value(t.If)
	ca, _ := c.value(t.CA)
	if ca.Secret == "" || t.If != "" && !isOn(on.Text) {
		return Candidate{}, false
	}
	found := Candidate{Main: "ca.crt", Items: map[string]Value{"ca.crt": ca}}
	cert, _ := c.value(t.Cert)
	if key, _ := c.value(t.Key); cert.Secret != "" && key.Secret != "" {
		found.Items["tls.crt"], found.Items["tls.key"] = cert, key
	}
	return found, true
}

func isOn(text string) bool {
	return slices.Contains([]string{"true", "yes", "on", "https"}, strings.ToLower(text))
}

// fromSecret is where a variable would be, if this envFrom gives it.
func fromSecret(from *corev1.EnvFromSource, s Source) (Value, bool) {
	key, fits := strings.CutPrefix(string(s), from.Prefix)
	if from.SecretRef == nil || !fits || key == "" || strings.HasPrefix(key, filePrefix) || strings.HasPrefix(key, "--") {
		return Value{}, false
	}
	return Value{Secret: from.SecretRef.Name, Key: key}, true
}
