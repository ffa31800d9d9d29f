package change

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/guard"
)

// LargestFile is the limit of a file of manifests, in bytes.
const LargestFile = 16 << 20

// Manifests returns the StatefulSets and LiStatefulSets of a file. It skips other kinds, as a rendered chart has them.
// As for kubectl, a byte order mark says that the file is in UTF-16 (FileVisitor in k8s.io/cli-runtime).
func Manifests(file io.Reader) ([]*unstructured.Unstructured, error) {
	limited := &io.LimitedReader{R: file, N: LargestFile + 1}
	text := transform.NewReader(limited, unicode.BOMOverride(transform.Nop))
	var sets []*unstructured.Unstructured
	for d, n := yaml.NewYAMLOrJSONDecoder(text, 4096), 1; ; n++ {
		o := &unstructured.Unstructured{}
		switch err := d.Decode(&o.Object); {
		case limited.N == 0:
			return nil, fmt.Errorf("larger than %d MiB; give the set's own manifest", LargestFile>>20)
		case errors.Is(err, io.EOF):
			return sets, nil
		case err != nil:
			return nil, fmt.Errorf("document %d: %w", n, err)
		}
		sets = append(sets, setsIn(o)...)
	}
}

// setsIn is the object itself if it is a set, or the sets among the items of a list.
func setsIn(o *unstructured.Unstructured) (sets []*unstructured.Unstructured) {
	if kind := o.GroupVersionKind(); kind == guard.StatefulSetKind || kind == v1alpha1.GroupVersion.WithKind("LiStatefulSet") {
		return append(sets, o)
	}
	items, _ := o.Object["items"].([]any)
	for _, fields := range items {
		item := &unstructured.Unstructured{}
		// The API server leaves the kind out of the items of a StatefulSetList.
		if item.Object, _ = fields.(map[string]any); item.Object != nil && item.GetKind() == "" {
			item.SetAPIVersion(o.GetAPIVersion())
			item.SetKind(strings.TrimSuffix(o.GetKind(), "List"))
		}
		sets = append(sets, setsIn(item)...)
	}
	return sets
}
