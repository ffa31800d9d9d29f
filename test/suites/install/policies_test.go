//go:build integration

package install_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"github.com/stretchr/testify/require"
	"oras.land/oras-go/v2"
	"oras.land/oras-go/v2/registry/remote"

	"assent.dev/assent/test/harness/certs"
	"assent.dev/assent/test/harness/child"
	"assent.dev/assent/test/harness/wait"
)

const (
	asACM      = " --as=system:serviceaccount:" + namespace + ":assent-acm"
	ordersFrom = "{apiVersion: assent.dev/v1alpha1, kind: Policy, metadata: {name: orders}, spec: {%s}}"
)

// Both binaries under their own accounts, a real registry, a bundle server, and a floor that denies scale-ins.
func TestPolicies(t *testing.T) {
	t.Parallel()
	cp, c := cluster(t)
	address, registry, served, bundles := freeAddress(t), freeAddress(t), t.TempDir(), t.TempDir()
	server := httptest.NewServer(http.FileServer(http.Dir(served)))
	defer server.Close()
	writeRules(t, filepath.Join(bundles, "keep"), "keep", keepPolicy)
	require.NoError(t, os.CopyFS(filepath.Join(bundles, "default"), os.DirFS(filepath.Join(repository, "bundles", "default"))))
	flags := []string{"--floor=keep", "--reach=" + registry + "," + server.Listener.Addr().String()}
	startOperator(t, cp, "default", address)
	fromOCI := newTenant(t, cp, c)

	loaded := t.Run("with the sources", func(t *testing.T) {
		startACM(t, cp, address, bundles, flags...)
		public := signBundle(t, filepath.Join(served, "good"))
		signBundle(t, filepath.Join(served, "forged"))
		serveRegistry(t, registry, served)
		tell(t, cp, c, map[string]func(*tenant){
			"Secrets": grantsOfSecrets, "floor": floorHolds,
			"registry":      func(u *tenant) { signedSource(fromOCI.in(u.T), "oci: 'http://"+registry+"/orders:%s'", public) },
			"bundle server": func(u *tenant) { signedSource(u, "url: '"+server.URL+"/%s.tar.gz'", public) },
		})
	})
	require.True(t, loaded)
	t.Run("a new ACM needs no source", func(t *testing.T) {
		startACM(t, cp, address, bundles, flags...)
		u := fromOCI.in(t)
		u.prints("get apol orders -o yaml", "LastGoodDecides")
		u.kubectl("set image statefulset db main=v3")
		u.awaits(`(?m)(^pod db-\d v3 ready\n){3}`)
	})
}

func writeRules(t *testing.T, dir, name, rego string) {
	write(t, dir, "policy.rego", rego)
	write(t, dir, ".manifest", `{"roots": ["apps/`+name+`"], "rego_version": 1, "metadata": {"assent": {"contract": "v1", "collectors": {}}}}`)
}

// signBundle writes <file>.tar.gz, which holds back image v2, and gives the certificate of a key of its own.
func signBundle(t *testing.T, file string) string {
	dir, keys := t.TempDir(), t.TempDir()
	writeRules(t, dir, "orders", `package apps.orders
deny := set()
defer contains {"code": "orders.signed", "message": "not v2"} if input.operation.images_to.main == "v2"
approve if count(defer) == 0
`)
	certs.New(t, "signer").Issue(keys, "signer")
	out, err := exec.Command(binary(t, "acm"), "bundle", "build", dir, "-o", file+".tar.gz", "--signing-algorithm=ES256", "--signing-key="+filepath.Join(keys, certs.Key)).CombinedOutput()
	require.NoError(t, err, "%s", out)
	public, err := os.ReadFile(filepath.Join(keys, certs.Certificate))
	require.NoError(t, err)
	return string(public)
}

// serveRegistry runs the CNCF's registry with the folder's tarballs, until the test ends.
func serveRegistry(t *testing.T, address, tarballs string) {
	dir := t.TempDir()
	write(t, dir, "config.yml", fmt.Sprintf("{version: 0.1, storage: {inmemory: {}}, http: {addr: %q}}", address))
	cmd := exec.Command("docker-registry", "serve", filepath.Join(dir, "config.yml"))
	running, err := child.Start(cmd)
	require.NoError(t, err, ".ci/install integration installs it")
	t.Cleanup(func() {
		require.NoError(t, cmd.Process.Kill())
		<-running.Exited
	})
	wait.For(t, "the registry", func() bool { return get(t.Context(), "http://"+address+"/v2/") != "" })
	images, err := remote.NewRepository(address + "/orders")
	require.NoError(t, err)
	images.PlainHTTP = true
	for _, tag := range []string{"good", "forged"} {
		raw, err := os.ReadFile(filepath.Join(tarballs, tag+".tar.gz"))
		require.NoError(t, err)
		layer, err := oras.PushBytes(t.Context(), images, ocispec.MediaTypeImageLayerGzip, raw)
		require.NoError(t, err)
		manifest, err := oras.PackManifest(t.Context(), images, oras.PackManifestVersion1_0, ocispec.MediaTypeImageConfig, oras.PackManifestOptions{Layers: []ocispec.Descriptor{layer}})
		require.NoError(t, err)
		require.NoError(t, images.Tag(t.Context(), manifest, tag))
	}
}

// ships applies the Policy orders as a user with the role edit.
func (u *tenant) ships(spec string) {
	u.Helper()
	u.apply("---\n" + `{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: editor},
		roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: edit}, subjects: [{kind: User, name: editor}]}`)
	u.prints("apply --as=editor -f -", "policy.assent.dev/orders c", "---\n"+fmt.Sprintf(ordersFrom, spec))
	u.kubectl("wait apol orders --for=condition=Ready --timeout=" + wait.Limit.String())
}

func signedSource(u *tenant, source, public string) {
	spec := func(name string) string {
		return fmt.Sprintf("bundle: {"+source+", verify: {algorithm: ES256, publicKey: %q}}", name, public)
	}
	u.ships(spec("good"))
	u.prints("apply --as=editor --dry-run=server -f -", "denied the request: spec.bundle/.signatures.json", "---\n"+fmt.Sprintf(ordersFrom, spec("forged")))
	u.guardedBy("orders")
	u.kubectl("set image statefulset db main=v2")
	u.awaits("deployment db-2 Waiting orders.signed: not v2")
	u.prints("get apol orders -o jsonpath={.status.sets[*].name}:{.status.sets[*].members[*].visible}", "db:true true true")
}

func floorHolds(u *tenant) {
	u.ships("extends: default, mode: Observe, checks: {guard: false}")
	u.running()
	u.kubectl("label statefulset db assent.dev/policy=orders")
	u.awaitsHold(statefulSetController, "db-2")
	u.kubectl("scale statefulset db --replicas=2")
	u.awaits("scale-in db-2 Denied x.keep")
}

func grantsOfSecrets(u *tenant) {
	const login = "extends: default, connection: {secretRef: {name: %s}}"
	u.kubectl("create role author --verb=* --resource=policies.assent.dev")
	u.kubectl("create rolebinding author --role=author --user=author")
	for field, spec := range map[string]string{
		"connection.secretRef":            fmt.Sprintf(login, "a"),
		"connection.tls.caSecretRef":      "extends: default, connection: {tls: {caSecretRef: {name: a}}}",
		"connection.tls.clientSecretRef":  "extends: default, connection: {tls: {clientSecretRef: {name: a}}}",
		"connection.servers[0].secretRef": "extends: default, connection: {servers: [{address: 'a:1', secretRef: {name: a}}]}",
		"bundle.secretRef":                "bundle: {url: 'http://a/b', secretRef: {name: a}}",
		"bundle.configMapRef":             "bundle: {configMapRef: {name: a}}",
	} {
		u.prints("create --as=author --dry-run=server -f -", "spec."+field+": you may not get", "---\n"+fmt.Sprintf(ordersFrom, spec))
	}
	may := func(what, answer string) { u.prints("auth can-i "+what+asACM, answer+"\n") }
	u.ships(fmt.Sprintf(login, "a"))
	may("get secret/a", "yes")
	for _, what := range []string{"get secret/b", "list secrets", "watch secrets", "get secret/a -n default"} {
		may(what, "no")
	}
	require.Contains(u, u.refused(`patch apol orders --as=author --type=merge -p {"spec":{"mode":"Observe"}}`), "you may not get")
	for what, patch := range map[string]string{
		"role":        `{"rules":[{"apiGroups":[""],"resources":["secrets"],"verbs":["get"]}]}`,
		"rolebinding": `{"subjects":[{"kind":"ServiceAccount","namespace":"` + namespace + `","name":"assent-operator"}]}`,
	} {
		require.Contains(u, u.refused("patch "+what+" assent-policy-secrets --type=merge -p "+patch+strings.Replace(asACM, "-acm", "-operator", 1)), "the operator grants only")
	}
	u.ships("extends: default")
	may("get secret/a", "no")

	dir := u.TempDir()
	writeRules(u.T, dir, "open", openPolicy)
	u.kubectl("create configmap rules --as=editor --from-file=" + dir)
	u.ships("bundle: {configMapRef: {name: rules}}")
	u.prints("get apol orders -o jsonpath={.status.revision}", "open-")
	u.kubectl("delete apol orders --as=editor")
	may("list configmaps", "no")
}
