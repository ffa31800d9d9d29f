package scan

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/intstr"

	"assent.dev/assent/operator/api/connection"
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/cause"
)

// Access is how the ACM will reach the members. It never has a password.
type Access struct {
	Secrets []Secret `json:"secrets,omitempty"`
	// PasswordInSpec: the pods have it as a text.
	PasswordInSpec bool   `json:"passwordInSpec,omitempty"`
	User           string `json:"user,omitempty"`
	Ports          []int  `json:"ports,omitempty"`
	// ToDo is what only a person can do so that the ACM sees the members, and no hold is final.
	ToDo []ToDo `json:"toDo,omitempty"`
	// FinalHold is one of ToDo, or nil.
	FinalHold *FinalHold `json:"-"`
}

// Secret is one that will be used. Of the keys for one purpose, the first that it has counts.
type Secret struct {
	Name string   `json:"name"`
	Keys []string `json:"keys,omitempty"`
}

// ToDo without a command is only a warning.
type ToDo struct {
	Text    string `json:"text"`
	Command string `json:"command,omitempty"`
}

// addAccess says whether and how the ACM reaches the members. The team's own Policy may be nil. The plan must be complete.
func (g *group) addAccess(app *Application, own *v1alpha1.Policy) {
	a := &advisor{group: g, own: own, given: &v1alpha1.PolicyConnection{}, plan: &app.Plan}
	app.Sight, a.access.ToDo = g.sight(own)
	a.seen = app.Sight == Seen
	if own != nil {
		a.given = cmp.Or(own.Spec.Connection, a.given)
	}
	if g.mayAskMembers(own) {
		a.noteMesh()
	}
	if g.system != nil && app.Note == "" {
		a.findConnection()
		a.noteFinalHold()
	}
	for _, m := range g.members {
		a.noteOnDelete(m)
	}
	app.Access = a.access
}

// findConnection puts first what the team's own Policy gives.
func (a *advisor) findConnection() {
	if a.own != nil {
		named := a.own.Spec.Secrets()
		for _, field := range slices.Sorted(maps.Keys(named)) {
			a.access.use(connection.Value{Secret: named[field]})
		}
	}
	a.access.User = a.given.Username
	for _, m := range a.members {
		for _, c := range a.system.Find(m.spec()) {
			overridden := a.given.SecretRef != nil
			if isCA(c) {
				overridden = a.given.TLS != nil
			}
			if !overridden {
				a.take(c)
			}
		}
		a.findMountedCA(m)
		a.findPorts(m)
		a.noteStrimzi(m)
	}
	a.noteCaveats()
	a.noteLooseCA()
}

func isCA(c connection.Candidate) bool { return c.Main == "ca.crt" }

// noteCaveats says what the pods' spec does not settle. One set's password serves the whole application.
func (a *advisor) noteCaveats() {
	found, wanted := false, false
	for _, m := range a.members {
		found = found || slices.ContainsFunc(a.system.Find(m.spec()), func(c connection.Candidate) bool { return c.Main == "password" })
		wanted = wanted || a.system.WantsPassword(m.spec())
		if a.given.SecretRef == nil && a.given.TLS == nil {
			for _, text := range a.system.CaveatsOf(m.spec()) {
				a.addCaveat(m, text)
			}
		}
	}
	if wanted && !found && a.given.SecretRef == nil {
		a.needsConnection("the pods' spec leads to no password; put it into a Secret, and name that in a Policy's spec.connection.secretRef", givesPassword)
	}
}

func (a *advisor) take(c connection.Candidate) {
	a.access.use(c.Items[c.Main])
	for _, item := range slices.Sorted(maps.Keys(c.Items)) {
		a.access.use(c.Items[item])
	}
	if c.Main != "password" {
		return
	}
	user := c.Items["username"]
	if user.Secret != "" {
		user.Text = "from Secret " + user.Secret
	} else if c.List {
		user.Text, _, _ = strings.Cut(user.Text, ",")
	}
	a.access.User = cmp.Or(a.access.User, user.Text)
	a.access.PasswordInSpec = a.access.PasswordInSpec || c.Items[c.Main].Secret == ""
	if c.UserUnknown && a.given.Username == "" {
		a.needsConnection("the pods may get their user where the ACM does not read it, as from a ConfigMap; if so, write it in a Policy's spec.connection.username", givesUser)
	}
}

func (a *Access) use(v connection.Value) {
	if v.Secret == "" {
		return
	}
	at := slices.IndexFunc(a.Secrets, func(s Secret) bool { return s.Name == v.Secret })
	if at < 0 {
		at, a.Secrets = len(a.Secrets), append(a.Secrets, Secret{Name: v.Secret})
	}
	if s := &a.Secrets[at]; v.Key != "" && !slices.Contains(s.Keys, v.Key) {
		s.Keys = append(s.Keys, v.Key)
	}
}

// findMountedCA does as the ACM does for members that speak TLS, and whose CA the hints do not find.
func (a *advisor) findMountedCA(m *member) {
	hasCA := a.given.TLS != nil || slices.ContainsFunc(a.system.Find(m.spec()), isCA)
	speaksTLS := a.system.SpeaksTLS(m.spec())
	maySpeakTLS := speaksTLS || a.system.LooseCA(m.spec()) != nil
	if hasCA || !maySpeakTLS || a.looseCA() != nil {
		return
	}
	mounted := a.system.MountedCAs(m.spec())
	for _, ca := range mounted {
		a.access.use(ca)
	}
	if speaksTLS && len(mounted) == 0 && a.given.SecretRef == nil {
		a.needsConnection("the members answer in TLS, and their pods mount no Secret with the CA; put it into one as ca.crt, and name that", givesCA)
	}
}

// looseCA is nil unless the members encrypt, and their CA is in no Secret.
func (g *group) looseCA() *connection.FileCA {
	if g.system == nil {
		return nil
	}
	m := g.members[0]
	ca := g.system.LooseCA(m.spec())
	if ca == nil || ca.ServerName == "" {
		return ca
	}
	// The image's own certificates are for pods that bring none. An operator's pod shows whether it speaks TLS at all.
	bringsOwn := len(g.system.MountedCAs(m.spec())) > 0
	isPlain := m.owner != "" && !g.system.SpeaksTLS(m.spec())
	if bringsOwn || isPlain {
		return nil
	}
	return ca
}

func (a *advisor) noteLooseCA() {
	ca := a.looseCA()
	switch {
	case ca == nil:
	case a.plan.Create != nil:
		a.access.use(connection.Value{Secret: a.caSecret(), Key: "ca.crt"})
		a.add(a.copyCA(ca))
	case a.given.TLS == nil && a.given.SecretRef == nil:
		a.needsConnection("the pods' spec leads to no Secret with the CA; put it into one, and name that in a Policy's spec.connection.tls.caSecretRef", givesCA)
	}
}

func (g *group) caSecret() string { return g.name + "-assent-ca" }

func (g *group) copyCA(ca *connection.FileCA) ToDo {
	todo := ToDo{Text: fmt.Sprintf("the pods' spec leads to no Secret with the CA; put it into %s as ca.crt", g.caSecret())}
	if !path.IsAbs(ca.Path) {
		todo.Text += " (set CA_FILE first)"
		todo.Command = g.kubectl("create", "secret", "generic", g.caSecret()) + ` --from-file=ca.crt="${CA_FILE:?}"`
		return todo
	}
	m := g.members[0]
	from := "statefulset/" + m.Name
	if m.ofPods() {
		from = "pod/" + m.pods[0].Name
	}
	todo.Command = g.shell.Kubectl("", "exec", "-n", m.Namespace, from) + " -- " + g.shell.Words("cat", ca.Path) + " | " +
		g.kubectl("create", "secret", "generic", g.caSecret(), "--from-file=ca.crt=/dev/stdin")
	return todo
}

// findPorts adds the member's ports, and the NetworkPolicies that close them.
func (a *advisor) findPorts(m *member) {
	named := cause.NamedPorts(m.spec())
	keys := slices.Sorted(maps.Keys(a.system.Ports))
	var ports []int
	for _, key := range keys {
		port := a.portOf(m, key, named)
		if port != 0 && !strings.HasSuffix(key, "-group") { // only the members connect to their group's port
			ports = append(ports, port)
		}
	}
	for _, port := range ports {
		if !slices.Contains(a.access.Ports, port) {
			a.access.Ports = append(a.access.Ports, port)
		}
		a.noteNetworkPolicies(m, port)
	}
	switch {
	case len(ports) > 0 || len(keys) == 0:
	case len(named) == 0: // the ACM dials the usual port
		a.noteNetworkPolicies(m, a.system.Ports[keys[0]][0].IntValue())
	default:
		a.needsConnection(fmt.Sprintf("%s declares none of the usual ports; if it listens on another, write that in a Policy's spec.connection.ports.%s", m.Name, keys[0]),
			"{ports: {"+keys[0]+": ${PORT:?}}}")
	}
}

// portOf returns 0 if nothing shows that the pods listen on one of the key's ports.
func (a *advisor) portOf(m *member, key string, named map[string]int) int {
	chosen := a.given.Ports[key]
	annotated := intstr.FromString(m.Spec.Template.Annotations["assent.dev/"+key+"-port"])
	port := cmp.Or(chosen.IntValue(), named[chosen.StrVal], annotated.IntValue(), a.system.Port(key, named))
	usual := a.system.Ports[key][0].IntValue()
	if port == 0 && slices.Contains(connection.ProbedPorts(m.spec()), usual) {
		return usual
	}
	return port
}
