package cause

import (
	"regexp"
	"slices"
	"strings"
)

// Shell writes commands to copy. They lead to the cluster and the ACM that the report is about.
type Shell struct {
	// ClusterFlags go on every command, and ACMFlags on those that ask the ACM.
	ClusterFlags, ACMFlags []string
	// SystemNamespace is where Assent runs.
	SystemNamespace string
}

// Kubectl is a kubectl command line. The namespace is empty for objects that have none.
func (s Shell) Kubectl(namespace string, args ...string) string {
	words := slices.Concat([]string{"kubectl"}, args)
	if namespace != "" {
		words = append(words, "-n", namespace)
	}
	return s.Words(append(words, s.ClusterFlags...)...)
}

// Words reach a program as they are.
func (Shell) Words(words ...string) string {
	quoted := make([]string, len(words))
	for i, w := range words {
		quoted[i] = quote(w)
	}
	return strings.Join(quoted, " ")
}

// Why is the command that explains a subject, such as pod/db-1.
func (s Shell) Why(namespace, subject string) string {
	return s.Kubectl(namespace, append([]string{"assent", "why", subject}, s.ACMFlags...)...)
}

// override leaves the reason to a shell variable. A blind paste then has no reason, and is refused.
func (s Shell) override(namespace, set string, args ...string) string {
	return s.Kubectl(namespace, append([]string{"assent", "override", set}, args...)...) + ` --reason "$WHY"`
}

// plainWord means nothing special to sh, bash or zsh. zsh expands a leading =.
var plainWord = regexp.MustCompile(`^[A-Za-z0-9_@+:,./-][A-Za-z0-9_@+=:,./-]*$`)

func quote(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
