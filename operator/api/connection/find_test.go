package connection

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/yaml"
)

var findable = &Hints{
	Logins: []Login{{Password: "ROOT", User: "root"}, {Password: "PASSWORD", UserFrom: "USER"}, {Password: "--pass"}, {Password: "file:users/probe#admin"}},
	TLS:    []TLS{{If: "TLS", CA: "CA", Cert: "CERT", Key: "KEY"}},
}

// found words the candidates of a container that has the Secret db mounted in several ways.
func found(t *testing.T, container string) string {
	spec := &corev1.PodSpec{}
	require.NoError(t, yaml.UnmarshalStrict([]byte(`{containers: [{name: db, `+container+`}], volumes: [
		{name: all, secret: {secretName: db}}, {name: some, secret: {secretName: db, items: [{key: k, path: sub/pw}]}},
		{name: mixed, projected: {sources: [{configMap: {name: c}}, {secret: {name: db, items: [{key: p, path: pw}]}}]}}, {name: empty, emptyDir: {}}]}`), spec))
	var words []string
	all := findable.Find(spec)
	for _, c := range all {
		for _, item := range slices.Sorted(maps.Keys(c.Items)) {
			if v := c.Items[item]; v != (Value{}) {
				words = append(words, item+"="+strings.Trim(v.Secret+"/"+v.Key+"/"+v.Text, "/"))
			}
		}
	}
	for _, name := range Secrets(all) {
		require.True(t, Uses(spec, name), "the operator would not grant %s", name)
	}
	require.False(t, Uses(spec, "another"))
	return strings.Join(words, " ")
}

func TestFind(t *testing.T) {
	const ref = "valueFrom: {secretKeyRef: {name: db, key: k}}"
	file := func(path, mount string) string {
		return fmt.Sprintf("env: [{name: PASSWORD_FILE, value: %s}], volumeMounts: [{mountPath: /s, %s}]", path, mount)
	}
	const certificates = "volumeMounts: [{name: all, mountPath: /s}], env: [{name: CA, value: /s/ca}, {name: CERT, value: /s/crt}, "
	for container, want := range map[string]string{
		"env: []":                                                                    "",
		"env: [{name: ROOT, " + ref + "}]":                                           "password=db/k username=root",
		"env: [{name: ROOT, value: plain}]":                                          "password=plain username=root",
		"env: [{name: ROOT, value: ''}]":                                             "",
		"env: [{name: PASSWORD_FILE, " + ref + "}]":                                  "",
		"env: [{name: ROOT, value: $(ROOT)}]":                                        "",
		"env: [{name: X, " + ref + "}], args: [--pass, $(X)]":                        "password=db/k",
		"env: [{name: PASSWORD, " + ref + "}, {name: USER, value: u}]":               "password=db/k username=u",
		"env: [{name: PASSWORD, value: b}, {name: ROOT, value: a}]":                  "password=a username=root",
		"env: [{name: ROOT, value: a}, {name: ROOT, value: b}]":                      "password=b username=root",
		"env: [{name: ROOT, value: a}], envFrom: [{secretRef: {name: e}}]":           "password=a username=root",
		"envFrom: [{secretRef: {name: e}, prefix: PASS}, {configMapRef: {name: c}}]": "password=e/WORD",
		"envFrom: [{secretRef: {name: e}}]":                                          "password=e/ROOT username=root password=e/PASSWORD username=e/USER",
		file("/s/pw", "name: all"):                                                   "password=db/pw",
		file("/s/sub/pw", "name: some"):                                              "password=db/k",
		file("/s/pw", "name: some, subPath: sub"):                                    "password=db/k",
		file("/s", "name: all, subPath: pw"):                                         "password=db/pw",
		file("/s/pw", "name: mixed"):                                                 "password=db/p",
		file("/s/pw", "name: empty"):                                                 "",
		file("/s/../pw", "name: all"):                                                "",
		"volumeMounts: [{name: all, mountPath: /mnt/users}]":                         "password=db/admin",
		certificates + "{name: TLS, value: 'no'}]":                                   "",
		certificates + "{name: TLS, value: 'yes'}]":                                  "ca.crt=db/ca",
		certificates + "{name: TLS, value: 'on'}, {name: KEY, value: /s/k}]":         "ca.crt=db/ca tls.crt=db/crt tls.key=db/k",
	} {
		require.Equal(t, want, found(t, container), container)
	}
}

func TestFindInArguments(t *testing.T) {
	const env = `volumeMounts: [{name: all, mountPath: /s}], env: [{name: X, valueFrom: {secretKeyRef: {name: db, key: k}}}, {name: F, value: /s/f}]`
	for script, want := range map[string]string{
		`db --pass "$X"`:                      "db/k",
		`db --pass=${X}; wait`:                "db/k",
		`db --pass "${X:?missing}"`:           "db/k",
		`db --pass '$(X)'`:                    "db/k",
		`A+=("--pass" "${X}")`:                "db/k",
		"db --pass \\\n  $X":                  "db/k",
		"# --pass no\ndb --pass $X":           "db/k",
		`db --passive no --pass $X`:           "db/k",
		`db --pass $(cat /s/pw)`:              "db/pw",
		`db --pass "$(< "$F")"`:               "db/f",
		`db --pass 'a $X'`:                    "a $X",
		`db --pass "a b" --more`:              "a b",
		`db --pass ""`:                        "",
		`db --pass $UNSET`:                    "",
		`db --pass a$X`:                       "",
		`db --pass $(cat $X)`:                 "",
		`db --pass $(cat /vault/pw)`:          "",
		`db --pass $(cat /s/pw | rev)`:        "",
		"db --pass `pwgen`":                   "",
		`X=$(pwgen); db --pass $X`:            "",
		`export X=1; db --pass $X`:            "",
		`db --pass ${X:-other}`:               "",
		`db --pass a\ b`:                      "",
		`db --pass $$(X)`:                     "",
		`db --pass $${X}`:                     "db/k",
		`db --pass no --pass $X`:              "db/k",
		`echo "with --pass no"; db --pass $X`: "db/k",
		`read -r X </f; db --pass $X`:         "",
		`a=([0]= [1]= --pass $X)`:             "db/k",
		`db # --pass no`:                      "",
		"db --pass `cat /s/pw`":               "db/pw",
		`db --pass $$(cat /s/pw)`:             "db/pw",
		`db "--pass=$X"`:                      "db/k",
		`db --pass 'a'"b"`:                    "ab",
		`su -c "db --pass \"$X\""`:            "db/k",
		`A="--pass=a --more"; db $A`:          "a",
		`db ${X:+--pass $X}`:                  "db/k",
		"db --pass $X\nif then (":             "db/k",
		"cat >f <<E\ndb --pass $X\nE":         "db/k",
	} {
		require.Equal(t, want, strings.TrimPrefix(found(t, fmt.Sprintf("%s, command: [sh, -c, %q]", env, script)), "password="), script)
	}
	require.Equal(t, "password=a $b", found(t, `args: [--pass, "a $b"]`))
	require.Equal(t, "password=a", found(t, `env: [{name: DB_ARGS, value: "--pass=a --more"}]`))
	require.Empty(t, found(t, env+`, args: [--pass, "a$(X)"]`))
}

func TestScriptSize(t *testing.T) {
	const start = "db --pass a\n"
	full := start + strings.Repeat("(", maxScriptBytes-len(start))
	require.Equal(t, "password=a", found(t, fmt.Sprintf("command: [sh, -c, %q]", full)))
	require.Empty(t, found(t, fmt.Sprintf("command: [sh, -c, %q]", full+"(")))
}

func TestNestedWordsAreNotParsedWithoutEnd(t *testing.T) {
	const depth = 200
	s := &script{assigned: map[string]bool{}}
	_, there := s.findFlagInScript("--pass", "db "+strings.Repeat("${a:+--passive ", depth)+strings.Repeat("}", depth), maxQuoting)
	require.False(t, there)
	require.LessOrEqual(t, s.parsed, maxParsedBytes+maxScriptBytes)
}

func TestFindThroughEnvFrom(t *testing.T) {
	const (
		password = "env: [{name: PASSWORD, valueFrom: {secretKeyRef: {name: db, key: k}}}], envFrom: "
		exporter = "}, {name: exporter, env: [{name: ROOT, value: weak}]"
	)
	for container, want := range map[string]string{
		"args: [--pass, $(MY_X)], envFrom: [{secretRef: {name: e}, prefix: MY_}]": "password=e/X",
		password + "[{secretRef: {name: e}}]":                                     "password=db/k username=e/USER",
		password + "[{secretRef: {name: db}}, {secretRef: {name: e}}]":            "password=db/k username=db/USER",
		password + "[{secretRef: {name: e, optional: true}}]":                     "password=db/k",
		password + "[]" + exporter:                                                "password=db/k",
		"envFrom: [{secretRef: {name: e}, prefix: PASS}]" + exporter:              "password=e/WORD password=weak username=root",
	} {
		require.Equal(t, want, found(t, container), container)
	}
}

func TestAPodNamesFewSecrets(t *testing.T) {
	c := corev1.Container{}
	for i := range 100 {
		c.EnvFrom = append(c.EnvFrom, corev1.EnvFromSource{SecretRef: &corev1.SecretEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: fmt.Sprint(i)}}})
	}
	require.Len(t, Secrets(findable.Find(&corev1.PodSpec{Containers: []corev1.Container{c}})), maxCandidates)
}

func TestPort(t *testing.T) {
	h := &Hints{Ports: map[string][]intstr.IntOrString{"db": {intstr.FromInt32(5), intstr.FromString("client")}}}
	require.Equal(t, 5, h.Port("db", map[string]int{"client": 7, "any": 5}))
	require.Equal(t, 7, h.Port("db", map[string]int{"client": 7, "metrics": 9}))
	require.Zero(t, h.Port("db", map[string]int{"metrics": 9}))
}

func TestHintsThatCouldNeverFitAreRefused(t *testing.T) {
	require.NoError(t, findable.Check())
	require.ErrorContains(t, (&Hints{Logins: []Login{{User: "root"}}}).Check(), "logins[0].password: missing")
	require.ErrorContains(t, (&Hints{TLS: []TLS{{CA: "CA", Cert: "CERT"}}}).Check(), "tls[0]")
	require.ErrorContains(t, (&Hints{Images: []string{""}}).Check(), "every pod")
}
