package memory

import (
	"fmt"

	"assent.dev/assent/proto/quota"
)

// maxKept is for the newest collections of a namespace together. Their facts outlast them, and may hold on to any part of a reply.
const maxKept = MaxBytes

var errKept = fmt.Errorf("the facts of this namespace's applications would take more than %d MiB of memory together; "+
	"give a large application a namespace of its own", maxKept>>20)

// Kept is what the facts of one collector count against their namespace. One goroutine at a time uses it.
type Kept struct {
	pool      *Pool
	namespace string
	bytes     int
}

// Kept begins with no facts.
func (p *Pool) Kept(namespace string) *Kept { return &Kept{pool: p, namespace: namespace} }

// Replace counts the facts of a collection that spent so many bytes, in place of those before. After an error those still count.
// A small collection always fits, so a team's large application does not blind its others.
func (k *Kept) Replace(bytes int) error {
	if bytes <= small {
		bytes = 0
	}
	if k.pool.kept.Take(k.namespace, bytes-k.bytes, maxKept, quota.Unlimited) != nil {
		return errKept
	}
	k.bytes = bytes
	return nil
}

// Drop says that the facts are gone.
func (k *Kept) Drop() {
	k.pool.kept.Release(k.namespace, k.bytes)
	k.bytes = 0
}
