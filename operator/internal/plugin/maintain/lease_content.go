package maintain

import (
	"bytes"
	"compress/flate"
	"encoding/json"
	"errors"
	"fmt"

	coordinationv1 "k8s.io/api/coordination/v1"
	"k8s.io/apimachinery/pkg/api/validation"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/upgrade"
)

const (
	// maxPlainSize is the size up to which a person can read the state in the Lease.
	maxPlainSize = 64 << 10
	// maxContentSize leaves room for the annotation's key, and for other annotations.
	maxContentSize = validation.TotalAnnotationSizeLimitB - 1<<10
)

// leaseContent is the annotation assent.dev/maintain of a Lease.
type leaseContent struct {
	Selector string   `json:"selector"`
	Names    []string `json:"names,omitempty"`
	// State is nil until the upgrade has begun.
	State *upgrade.State `json:"state,omitempty"`
	// Deflated takes the place of a large State in the annotation.
	Deflated []byte `json:"deflated,omitempty"`
}

func contentOf(l *coordinationv1.Lease) (content leaseContent, err error) {
	err = json.Unmarshal([]byte(l.Annotations[v1alpha1.AnnotationMaintain]), &content)
	if err == nil && content.Deflated != nil {
		err = json.NewDecoder(flate.NewReader(bytes.NewReader(content.Deflated))).Decode(&content.State)
		content.Deflated = nil
	}
	if err != nil {
		return content, fmt.Errorf("the Lease %s/%s cannot be read: %w; delete it to forget its upgrade", l.Namespace, l.Name, err)
	}
	return content, nil
}

// encode returns the annotation. If even the compressed State is too large, the run goes on with the baselines in its memory only.
func (c leaseContent) encode() (string, error) {
	text, err := json.Marshal(c)
	if len(text) > maxPlainSize && c.State != nil {
		text, err = c.encodeDeflated(*c.State)
	}
	if len(text) > maxContentSize && c.State != nil {
		text, err = c.encodeDeflated(c.State.WithoutBaselines())
	}
	return string(text), err
}

func (c leaseContent) encodeDeflated(state upgrade.State) ([]byte, error) {
	var deflated bytes.Buffer
	w, err := flate.NewWriter(&deflated, flate.DefaultCompression)
	if err == nil {
		err = errors.Join(json.NewEncoder(w).Encode(state), w.Close())
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(leaseContent{Selector: c.Selector, Names: c.Names, Deflated: deflated.Bytes()})
}
