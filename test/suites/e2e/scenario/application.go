package scenario

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/harness/load"
	"assent.dev/assent/test/harness/record"
)

// Application is a stateful system to run the product on.
type Application struct {
	// Name of its set, and of the container that is the member.
	Name string
	// Bundle and Application are the names of its bundle and its application, where they are not Name.
	Bundle, Application string
	// Port at which clients reach a member.
	Port int
	// Manifest gives its set in the network, the first two numbers of its addresses such as 127.16. Root is the repository.
	Manifest func(root, network string) (*v1alpha1.LiStatefulSet, error)
	// StatefulSet names a file in test/harness/manifests that is applied in place of a set.
	StatefulSet string
	// start stands in for applying a manifest; nil when one is applied.
	start func(context.Context, *demo) error
	// Others are what the set needs beside it, such as its ConfigMaps; nil when it needs nothing.
	Others func(root, network string) ([]client.Object, error)
	// Beside starts what the members need beside Kubernetes; nil when they need nothing.
	Beside func(network string) (stop func(), err error)
	// Policies changes the copied bundles for the network, where they name addresses; nil when they name none.
	Policies func(bundles, network string) error
	// Member connects to one member, to ask who leads and who votes.
	Member func(address string) (record.Member, error)
	// login is for the requests that a scenario makes itself.
	login record.Login
	// Store connects a client that writes.
	Store func(members []string) (load.Store, error)
	// Elects: the application cannot hand leadership over, so that its leader is stopped while it leads, once in each part.
	Elects bool
	// AnyLeads: it does not matter who leads, since every member does for something, so leaders may be stopped in any order.
	AnyLeads bool
	// JudgedOverTime: its collector needs several looks to tell that a copy keeps up with writes, and `acm collect` has one.
	JudgedOverTime bool
	// Voters is how many vote in a set of so many pods; nil when members do not vote.
	Voters func(replicas int) int
	// Election is how long it may be without a leader; ten seconds by default.
	Election time.Duration
	// Large: its servers need much memory and time. They are asked and written to less often, and no other large one runs
	// beside them.
	Large bool
	// NeedsIdleCPU: no other system runs beside it. Erlang yields the CPU while it waits, so on busy cores a start takes ten times as long.
	NeedsIdleCPU bool
}

func (a Application) bundle() string { return cmp.Or(a.Bundle, a.Name) }

func (a Application) application() string { return cmp.Or(a.Application, a.Name) }

// Etcd is three members as a LiStatefulSet, each with its agent.
func Etcd() Application {
	return Application{
		Name: "etcd", Port: 2379, Manifest: etcdManifest, Policies: tellPeers, Member: record.Etcd, Store: load.Etcd,
		Voters: func(replicas int) int { return replicas },
	}
}

// etcdManifest is manifests/etcd.yaml in this run's network.
func etcdManifest(root, network string) (*v1alpha1.LiStatefulSet, error) {
	return manifest(filepath.Join(root, "test", "harness", "manifests", "etcd.yaml"), [2]string{"127.16.0.0/16", network + ".0.0/16"})
}

// sample is config/samples/NAME.yaml on the nodes of this machine, after the changes that the application needs there.
func sample(root, name, network string, changes ...[2]string) (*v1alpha1.LiStatefulSet, error) {
	return manifest(filepath.Join(root, "config", "samples", name+".yaml"), append(local(network+".0.0/16"), changes...)...)
}

// local gives a sample's pods addresses in the subnet, and volumes on this machine.
func local(subnet string) [][2]string {
	return [][2]string{
		{"\n    metadata:\n", "\n    metadata:\n      annotations:\n        localnode.assent.dev/subnet: " + subnet + "\n"},
		{"accessModes: [ReadWriteOnce]\n", "accessModes: [ReadWriteOnce]\n        storageClassName: local-dirs\n"},
	}
}

// serviceAccount is where a pod finds its token. Pods here learn the real folder only from an argument with this path.
const serviceAccount = "/var/run/secrets/kubernetes.io/serviceaccount"

// image is the script that stands in for the entry point of a system's image.
func image(root, name string) string { return filepath.Join(root, "test", "harness", "images", name) }

// peers stands in for a headless Service: the first four pods' addresses, with the port.
func peers(network string, port int) string {
	return fmt.Sprintf("%[1]s.0.1:%[2]d,%[1]s.0.2:%[2]d,%[1]s.0.3:%[2]d,%[1]s.0.4:%[2]d", network, port)
}

// stableAddress has a replacement of a sample's pod come back where the first one was, as behind its DNS name.
var stableAddress = [2]string{"      annotations:\n", "      annotations:\n        localnode.assent.dev/stable-address: \"true\"\n"}

// manifest reads a set from a file, changed.
func manifest(file string, changes ...[2]string) (*v1alpha1.LiStatefulSet, error) {
	here, err := changed(file, changes)
	if err != nil {
		return nil, err
	}
	lss := &v1alpha1.LiStatefulSet{}
	set, _, _ := strings.Cut(here, separator)
	if err := yaml.UnmarshalStrict([]byte(set), lss); err != nil {
		return nil, fmt.Errorf("reading %s: %w", file, err)
	}
	return lss, nil
}

const separator = "\n---\n"

// others are what a sample has after its set, changed.
func others(root, name string, changes ...[2]string) ([]client.Object, error) {
	here, err := changed(filepath.Join(root, "config", "samples", name+".yaml"), changes)
	if err != nil {
		return nil, err
	}
	var all []client.Object
	for _, text := range strings.Split(here, separator)[1:] {
		o := &unstructured.Unstructured{}
		if err := yaml.Unmarshal([]byte(text), &o.Object); err != nil {
			return nil, fmt.Errorf("reading what %s has beside its set: %w", name, err)
		}
		all = append(all, o)
	}
	return all, nil
}

// changed is a file in which the first text of each change is replaced by the second. It errs when one is not there.
func changed(file string, changes [][2]string) (string, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return "", fmt.Errorf("reading the set: %w", err)
	}
	here := string(text)
	for _, change := range changes {
		if !strings.Contains(here, change[0]) {
			return "", fmt.Errorf("%s does not say %q anymore, which was to be replaced", file, change[0])
		}
		here = strings.ReplaceAll(here, change[0], change[1])
	}
	return here, nil
}

// tellPeers writes into the policy's thresholds how etcd's members reach each other here, where there is no DNS.
func tellPeers(bundles, network string) error {
	file := filepath.Join(bundles, "etcd", "data.json")
	text, err := os.ReadFile(file)
	if err != nil {
		return fmt.Errorf("reading the etcd bundle: %w", err)
	}
	const shipped = `"http://{pod}.{set}.{namespace}.svc:2380"`
	if !strings.Contains(string(text), shipped) {
		return fmt.Errorf("%s has no peer_url %s", file, shipped)
	}
	// The ACM would run the tests of an edited bundle at each start, which takes minutes on a busy machine.
	// TestEtcdsBundleStandsWhateverAddressesItsMembersHave runs them with such an address.
	tests, err := filepath.Glob(filepath.Join(bundles, "etcd", "*_test.rego"))
	for _, test := range tests {
		err = errors.Join(err, os.Remove(test))
	}
	here := fmt.Sprintf(`"http://%s.{incarnation}.{number}:2380"`, network)
	return errors.Join(err, os.WriteFile(file, []byte(strings.Replace(string(text), shipped, here, 1)), 0o600))
}
