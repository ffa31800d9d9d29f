package server

import (
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/contract"
)

func TestAtLimit(t *testing.T) {
	t.Run("slow reader", func(t *testing.T) {
		s := &subscribers{}
		unread := s.addSubscriber()
		for i := range subscriberBuffer + 1 {
			s.Decided(contract.Entry{})
			require.Len(t, unread, min(i+1, subscriberBuffer))
		}
	})
}
