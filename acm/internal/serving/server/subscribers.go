package server

import (
	"sync"

	"assent.dev/assent/acm/internal/model/contract"
)

// subscriberBuffer is how many decisions a slow reader may be behind before it misses some.
const subscriberBuffer = 256

// subscribers are the clients of WatchDecisions. A decision never waits for them.
type subscribers struct {
	mu   sync.Mutex
	open map[chan contract.Entry]bool
}

// Decided passes the entry on; readers whose buffer is full miss it.
func (s *subscribers) Decided(e contract.Entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.open {
		select {
		case c <- e:
		default:
		}
	}
}

func (s *subscribers) addSubscriber() chan contract.Entry {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open == nil {
		s.open = map[chan contract.Entry]bool{}
	}
	c := make(chan contract.Entry, subscriberBuffer)
	s.open[c] = true
	return c
}

func (s *subscribers) removeSubscriber(c chan contract.Entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.open, c)
}
