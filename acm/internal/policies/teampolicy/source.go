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

// waitForever waits for changes of a source that never changes: it returns only when ctx ends.
func waitForever(ctx context.Context) { <-ctx.Done() }

func isRemote(s *v1alpha1.BundleSource) bool { return s != nil && s.OCI+s.URL != "" }

// pollInterval returns how often a remote source is read again. For any source, it bounds the wait after a failure.
func pollInterval(s *v1alpha1.BundleSource) time.Duration {
	switch {
	case s != nil && s.ConfigMapRef != nil:
		return 2 * firstRetry
	case s != nil && s.IntervalSeconds > 0:
		return time.Duration(s.IntervalSeconds) * time.Second
	}
	return time.Minute
}

// fetchBundle returns a team's whole bundle, verified, or nil without a source. waitForChange blocks until the source may have changed.
func (n *namespace) fetchBundle(ctx context.Context, s *v1alpha1.BundleSource) (c *bundle.Content, waitForChange func(context.Context), err error) {
	if s == nil {
		return nil, waitForever, nil
	}
	key, err := keyOf(s)
	waitForChange = waitForever
	switch {
	case err != nil:
	case s.ConfigMapRef != nil:
		c, waitForChange, err = n.readConfigMap(ctx, s.ConfigMapRef.Name)
	case isRemote(s):
		remote := bundle.Remote{Name: sourceField, OCI: s.OCI, URL: s.URL, Digest: s.Digest}
		c, err = n.downloadBundle(ctx, remote, s.SecretRef)
		if err == nil && key == nil && c.Signatures != nil {
			err = problemIn(sourceField, "the bundle is signed; write its public key into spec.bundle.verify.publicKey")
		}
		if !remote.Pinned() {
			waitForChange = func(ctx context.Context) { await.Sleep(ctx, n.registry.o.Clock, pollInterval(s)) }
		}
	default:
		c, err = InlineBundle(s)
		return c, waitForever, err
	}
	if err == nil {
		err = key.Verify(c)
	}
	return c, waitForChange, withFieldNames(err)
}

// InlineBundle returns the bundle in a Policy's own files, verified.
func InlineBundle(s *v1alpha1.BundleSource) (*bundle.Content, error) {
	key, err := keyOf(s)
	if err != nil {
		return nil, err
	}
	c, err := bundle.ContentOf(sourceField, addTexts(s.Files, nil))
	if err == nil {
		err = key.Verify(c)
	}
	return c, withFieldNames(err)
}

// addTexts adds the texts to files, which may be nil, and returns files.
func addTexts(texts map[string]string, files map[string][]byte) map[string][]byte {
	if files == nil {
		files = map[string][]byte{}
	}
	for name, text := range texts {
		files[name] = []byte(text)
	}
	return files
}

// keyOf returns the source's verification key, or nil if it has none.
func keyOf(s *v1alpha1.BundleSource) (*bundle.Key, error) {
	if s.Verify == nil {
		return nil, nil
	}
	key, err := bundle.PublicKey([]byte(s.Verify.PublicKey), s.Verify.Algorithm, s.Verify.Scope)
	if err != nil {
		return nil, problemIn(sourceField+".verify.publicKey", "%v", err)
	}
	return key, nil
}

// flagsToFields turns the advice for the ACM's own key into that for a Policy's.
var flagsToFields = strings.NewReplacer("--verification-", sourceField+".verify.", "this ACM takes", "this Policy takes", "; for a secret use HS256", "")

// withFieldNames rewrites the problems in err so that they name a Policy's fields, and not the ACM's flags.
func withFieldNames(err error) error {
	if !isMistake(err) {
		return err
	}
	found := bundle.ProblemsOf(err)
	for i := range found {
		found[i].Message = flagsToFields.Replace(found[i].Message)
	}
	return found
}

// readConfigMap returns the bundle in a ConfigMap, and a function that blocks until the ConfigMap may have changed.
func (n *namespace) readConfigMap(ctx context.Context, name string) (*bundle.Content, func(context.Context), error) {
	ctx, cancel := context.WithTimeout(ctx, downloadTimeout)
	defer cancel()
	if err := n.readLimiter().Wait(ctx); err != nil {
		return nil, waitForever, errTooManyReads
	}
	all := n.registry.o.Client.CoreV1().ConfigMaps(n.name)
	// A list has a resourceVersion at which a watch can begin. That of an old object may be too old.
	only := metav1.SingleObject(metav1.ObjectMeta{Name: name})
	list, err := all.List(ctx, only)
	if err != nil {
		return nil, waitForever, fmt.Errorf("%s.configMapRef: %w", sourceField, err)
	}
	if len(list.Items) == 0 {
		return nil, waitForever, fmt.Errorf("%s.configMapRef: ConfigMap %s is not found", sourceField, name)
	}
	found := &list.Items[0]
	only.ResourceVersion = list.ResourceVersion
	waitForChange := func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, watchFor)
		defer cancel()
		await.Sleep(ctx, n.registry.o.Clock, firstRetry)
		if watch, err := all.Watch(ctx, only); err == nil {
			defer watch.Stop()
			<-watch.ResultChan()
		}
	}
	files := addTexts(found.Data, found.BinaryData)
	for key, raw := range files {
		if len(files) == 1 && strings.HasSuffix(key, ".tar.gz") {
			c, err := bundle.Unpack(sourceField, raw)
			return c, waitForChange, err
		}
	}
	c, err := bundle.ContentOf(sourceField, files)
	return c, waitForChange, err
}
