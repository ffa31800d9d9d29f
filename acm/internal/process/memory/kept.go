package memory

import (
	"fmt"

	"assent.dev/assent/proto/quota"
)

// maxKept bounds the newest collections of a namespace together. Their facts outlast them, and may retain any part of a reply.
const maxKept = MaxBytes

var errKept = fmt.Errorf("the facts of this namespace's applications would take more than %d MiB of memory together; "+
	"give a large application a namespace of its own; %s", Scaled(maxKept)>>20, howToRaise)

// Kept counts the memory of one collector's facts against their namespace. Not safe for concurrent use.
type Kept struct {
	pool      *Pool
	namespace string
	bytes     int
}

// Kept returns a counter with no facts.
func (p *Pool) Kept(namespace string) *Kept { return &Kept{pool: p, namespace: namespace} }

// Replace counts the facts of a collection that spent so many bytes, in place of the previous ones. After an error the previous ones
// still count. A small collection always fits, so a team's large application does not blind its others.
func (k *Kept) Replace(bytes int) error {
	if bytes <= small {
		bytes = 0
	}
	if k.pool.kept.Take(k.namespace, bytes-k.bytes, Scaled(maxKept), quota.Unlimited) != nil {
		return errKept
	}
	k.bytes = bytes
	return nil
}

// Drop releases the memory that the facts counted.
func (k *Kept) Drop() {
	k.pool.kept.Release(k.namespace, k.bytes)
	k.bytes = 0
}
