package teampolicy

import (
	"context"
	"fmt"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/process/await"
	"assent.dev/assent/operator/api/v1alpha1"
)

const (
	sourceField       = "spec.bundle"
	sourceSecretField = sourceField + ".secretRef"
	downloadTimeout   = 15 * time.Second
	// watchFor ends a watch that may have gone silent.
	watchFor = 5 * time.Minute
)

func never(ctx context.Context) { <-ctx.Done() }

func isRemote(s *v1alpha1.BundleSource) bool { return s != nil && s.OCI+s.URL != "" }

func interval(s *v1alpha1.BundleSource) time.Duration {
	switch {
	case s != nil && s.ConfigMapRef != nil:
		return 2 * soon
	case s != nil && s.IntervalSeconds > 0:
		return time.Duration(s.IntervalSeconds) * time.Second
	}
	return time.Minute
}

// fetch gives a team's whole bundle, verified; nil without a source. The function waits until the source may have changed.
func (n *namespace) fetch(ctx context.Context, s *v1alpha1.BundleSource) (c *bundle.Content, changes func(context.Context), err error) {
	if s == nil {
		return nil, never, nil
	}
	key, err := keyOf(s)
	switch changes = never; {
	case err != nil:
	case s.ConfigMapRef != nil:
		c, changes, err = n.configMap(ctx, s.ConfigMapRef.Name)
	case isRemote(s):
		remote := bundle.Remote{Name: sourceField, OCI: s.OCI, URL: s.URL, Digest: s.Digest}
		if c, err = n.download(ctx, remote, s.SecretRef); err == nil && key == nil && c.Signatures != nil {
			err = mistake(sourceField, "the bundle is signed; write its public key into spec.bundle.verify.publicKey")
		}
		if !remote.Pinned() {
			changes = func(ctx context.Context) { await.Sleep(ctx, n.registry.o.Clock, interval(s)) }
		}
	default:
		c, err = Inline(s)
		return c, never, err
	}
	if err == nil {
		err = key.Verify(c)
	}
	return c, changes, inFields(err)
}

// Inline is the bundle in a Policy's own files, verified.
func Inline(s *v1alpha1.BundleSource) (*bundle.Content, error) {
	key, err := keyOf(s)
	if err != nil {
		return nil, err
	}
	c, err := bundle.ContentOf(sourceField, bytesOf(s.Files, nil))
	if err == nil {
		err = key.Verify(c)
	}
	return c, inFields(err)
}

func bytesOf(texts map[string]string, files map[string][]byte) map[string][]byte {
	if files == nil {
		files = map[string][]byte{}
	}
	for name, text := range texts {
		files[name] = []byte(text)
	}
	return files
}

func keyOf(s *v1alpha1.BundleSource) (*bundle.Key, error) {
	if s.Verify == nil {
		return nil, nil
	}
	key, err := bundle.PublicKey([]byte(s.Verify.PublicKey), s.Verify.Algorithm, s.Verify.Scope)
	if err != nil {
		return nil, mistake(sourceField+".verify.publicKey", "%v", err)
	}
	return key, nil
}

// fields turns the advice for the ACM's own key into that for a Policy's.
var fields = strings.NewReplacer("--verification-", sourceField+".verify.", "this ACM takes", "this Policy takes", "; for a secret use HS256", "")

func inFields(err error) error {
	if !isMistake(err) {
		return err
	}
	found := bundle.ProblemsOf(err)
	for i := range found {
		found[i].Message = fields.Replace(found[i].Message)
	}
	return found
}

func (n *namespace) configMap(ctx context.Context, name string) (*bundle.Content, func(context.Context), error) {
	ctx, cancel := context.WithTimeout(ctx, downloadTimeout)
	defer cancel()
	if err := n.reads().Wait(ctx); err != nil {
		return nil, never, errTooManyReads
	}
	all := n.registry.o.Client.CoreV1().ConfigMaps(n.name)
	// A list has a resourceVersion at which a watch can begin. That of an old object may be too old.
	only := metav1.SingleObject(metav1.ObjectMeta{Name: name})
	list, err := all.List(ctx, only)
	if err != nil {
		return nil, never, fmt.Errorf("%s.configMapRef: %w", sourceField, err)
	}
	if len(list.Items) == 0 {
		return nil, never, fmt.Errorf("%s.configMapRef: ConfigMap %s is not found", sourceField, name)
	}
	found := &list.Items[0]
	only.ResourceVersion = list.ResourceVersion
	changes := func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, watchFor)
		defer cancel()
		await.Sleep(ctx, n.registry.o.Clock, soon)
		if watch, err := all.Watch(ctx, only); err == nil {
			defer watch.Stop()
			<-watch.ResultChan()
		}
	}
	files := bytesOf(found.Data, found.BinaryData)
	for key, raw := range files {
		if len(files) == 1 && strings.HasSuffix(key, ".tar.gz") {
			c, err := bundle.Unpack(sourceField, raw)
			return c, changes, err
		}
	}
	c, err := bundle.ContentOf(sourceField, files)
	return c, changes, err
}
