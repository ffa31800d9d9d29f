package cli

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	clocktesting "k8s.io/utils/clock/testing"

	"assent.dev/assent/acm/internal/facts/collect"
	"assent.dev/assent/acm/internal/facts/collectors"
	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
)

// marker is the secret, and basic how a browser's kind of login sends it.
const marker = "hunter2hunter2"

var basic = base64.StdEncoding.EncodeToString([]byte("assent:" + marker))

func tells(text string) bool { return strings.Contains(text, marker) || strings.Contains(text, basic) }

// secretKeys are those of a Secret that are secret, by what the servers want to see.
var secretKeys = map[string][]string{
	"a password":   {"password", "sentinel-password"},
	"a token":      {"token"},
	"certificates": {"ca.crt", "tls.crt", "tls.key"},
}

// unhelpful are servers that no collector gets along with.
var unhelpful = map[string]func(t *testing.T, heard *atomic.Bool) (address string){
	"nobody listens": func(t *testing.T, _ *atomic.Bool) string {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		require.NoError(t, listener.Close())
		return listener.Addr().String()
	},
	"it talks nonsense": func(t *testing.T, heard *atomic.Bool) string {
		return answering(t, heard, func(string) string { return "nonsense\r\n\r\n" })
	},
	"it repeats what it does not know, as Redis does": func(t *testing.T, heard *atomic.Bool) string {
		return answering(t, heard, func(said string) string {
			return "-ERR unknown command, with args beginning with: " + strings.Join(strings.Fields(said), " ") + "\r\n"
		})
	},
	"it answers 401 and shows the request": func(t *testing.T, heard *atomic.Bool) string {
		return answering(t, heard, func(said string) string {
			said = said[strings.Index(said, "Authorization")+1:] + " " + marker // only the beginning of an answer is told
			return fmt.Sprintf("HTTP/1.1 401 Unauthorized\r\nContent-Length: %d\r\n\r\n%s", len(said), said)
		})
	},
	"it is a Kafka with another password": func(t *testing.T, _ *atomic.Bool) string {
		k, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.ListenFn(listenAsKafka), kfake.EnableSASL(), kfake.Superuser("SCRAM-SHA-256", "assent", "another"))
		require.NoError(t, err)
		t.Cleanup(k.Close)
		return k.ListenAddrs()[0]
	},
}

// answering replies to all that clients say, and notes whether the secret was in it.
func answering(t *testing.T, heard *atomic.Bool, answer func(said string) string) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	var all sync.WaitGroup
	talk := func(conn net.Conn) {
		defer func() { _ = conn.Close() }() // the client knows enough
		said := make([]byte, 4096)
		for n, err := conn.Read(said); err == nil; n, err = conn.Read(said) {
			if tells(string(said[:n])) {
				heard.Store(true)
			}
			if _, err := io.WriteString(conn, answer(string(said[:n]))); err != nil {
				return
			}
		}
	}
	all.Go(func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			all.Go(func() { talk(conn) })
		}
	})
	t.Cleanup(func() {
		require.NoError(t, listener.Close())
		all.Wait()
	})
	return listener.Addr().String()
}

// onePod is a cluster with one pod, all of whose processes listen at the same port.
type onePod string

func (port onePod) Open(_, _ string, _ map[string][]string, sink func(facts.Changes)) func() {
	annotations := map[string]string{}
	for _, other := range []string{"sentinel", "rabbitmq-metrics", "zookeeper-admin"} {
		annotations["assent.dev/"+other+"-port"] = string(port)
	}
	sink(facts.Changes{Pods: map[string]*facts.Pod{"db-0": {Set: "db", Phase: "Running", IP: "127.0.0.1", Since: 1, Annotations: annotations}}})
	return func() {}
}

// collected is everything that is known after every kind of collector has tried once, and all that it logged.
func collected(t *testing.T, secrets, address string) map[string]string {
	_, port, err := net.SplitHostPort(address)
	require.NoError(t, err)
	number, err := strconv.Atoi(port)
	require.NoError(t, err)
	url, query := "http://"+address, map[string]any{"x": "up"}
	settings := map[string]map[string]any{
		"http":       {"pod": map[string]any{"path": "/", "member": "."}, "cluster": map[string]any{"url": url, "raw": "."}},
		"prometheus": {"url": url, "raw": query},
	}
	logged, tried := map[string]*log{}, make(chan *facts.Snapshot, len(collectors.Kinds(secrets)))
	for name, kind := range collectors.Kinds(secrets) {
		lines := &log{}
		logged[name] = lines
		a := collect.Open(collect.Options{
			Kubernetes: onePod(port), Kinds: map[string]collectorapi.Kind{name: kind}, Clock: clocktesting.NewFakeClock(time.Unix(1764547200, 0)),
			Log: funcr.New(func(_, line string) { fmt.Fprintln(lines, line) }, funcr.Options{Verbosity: 10}),
		}, decision.ApplicationRef{Namespace: "default", Name: "db"}, func(s *facts.Snapshot) {
			if len(s.Collectors()) > 0 {
				tried <- s
			}
		})
		defer a.Close()
		own := map[string]any{"port": number}
		maps.Copy(own, settings[name])
		a.Configure(contract.Manifest{Collectors: map[string]contract.CollectorSpec{name: {Settings: own}}})
	}
	said := map[string]string{}
	for range logged {
		s := <-tried
		text, err := json.Marshal(s)
		require.NoError(t, err)
		for name := range s.Collectors() {
			said[name] = string(text) + logged[name].String()
		}
	}
	require.Len(t, said, len(logged))
	return said
}

func TestNoSecretIsToldOrLoggedWhenACollectorFails(t *testing.T) {
	printed := standardError(t)
	var heard atomic.Bool
	for what, keys := range secretKeys {
		secrets := t.TempDir()
		folder := filepath.Join(secrets, "default", "db")
		require.NoError(t, os.MkdirAll(folder, 0o755))
		for _, key := range keys {
			require.NoError(t, os.WriteFile(filepath.Join(folder, key), []byte(marker), 0o600))
			if user, ok := strings.CutSuffix(key, "password"); ok {
				require.NoError(t, os.WriteFile(filepath.Join(folder, user+"username"), []byte("assent"), 0o600))
			}
		}
		for how, start := range unhelpful {
			if what == "certificates" && how != "nobody listens" {
				continue // with keys that are none, nobody is asked
			}
			t.Run(what+": "+how, func(t *testing.T) {
				for name, said := range collected(t, secrets, start(t, &heard)) {
					require.False(t, tells(said), "%s: %s", name, said)
				}
			})
		}
	}
	require.True(t, heard.Load(), "else this test shows nothing")
	require.False(t, tells(printed()))
}

// standardError gives what the process has written there since, also by loggers that libraries made when it began.
func standardError(t *testing.T) func() string {
	file, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
	require.NoError(t, err)
	before, err := syscall.Dup(syscall.Stderr)
	require.NoError(t, err)
	require.NoError(t, syscall.Dup3(int(file.Fd()), syscall.Stderr, 0))
	t.Cleanup(func() {
		require.NoError(t, syscall.Dup3(before, syscall.Stderr, 0))
		require.NoError(t, syscall.Close(before))
		require.NoError(t, file.Close())
	})
	return func() string {
		text, err := os.ReadFile(file.Name())
		require.NoError(t, err)
		return string(text)
	}
}
