package memory

import "fmt"

// mostKept is for the newest collections of a namespace together. Their facts outlast them, and may hold on to any part of a reply.
const mostKept = Most

var errKept = fmt.Errorf("the facts of this namespace's applications would take more than %d MiB of memory together; "+
	"give a large application a namespace of its own", mostKept>>20)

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
	k.pool.mu.Lock()
	defer k.pool.mu.Unlock()
	if k.pool.kept[k.namespace]-k.bytes+bytes > mostKept {
		return errKept
	}
	k.set(bytes)
	return nil
}

// Drop says that the facts are gone.
func (k *Kept) Drop() {
	k.pool.mu.Lock()
	defer k.pool.mu.Unlock()
	k.set(0)
}

func (k *Kept) set(bytes int) {
	if k.pool.kept == nil {
		k.pool.kept = map[string]int{}
	}
	k.pool.kept[k.namespace] += bytes - k.bytes
	if k.bytes = bytes; k.pool.kept[k.namespace] == 0 {
		delete(k.pool.kept, k.namespace)
	}
}
