package brokertest

import (
	"sync"
	"testing"

	"spillway/internal/broker"
)

// Settlements records the outcomes of publishes by token. The zero value is ready to use.
type Settlements struct {
	mu      sync.Mutex // guards byToken
	byToken map[uint64][]broker.Settlement
}

// Settled is the callback for broker.Driver.OpenPublisher.
func (s *Settlements) Settled(batch []broker.Settlement) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byToken == nil {
		s.byToken = map[uint64][]broker.Settlement{}
	}
	for _, settlement := range batch {
		s.byToken[settlement.Token] = append(s.byToken[settlement.Token], settlement)
	}
}

// Of returns the first settlement of each publish with that outcome, in any order.
func (s *Settlements) Of(o broker.Outcome) (found []broker.Settlement) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, settlements := range s.byToken {
		if settlements[0].Outcome == o {
			found = append(found, settlements[0])
		}
	}
	return found
}

// Count returns the number of settled publishes.
func (s *Settlements) Count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.byToken)
}

// Check fails the test unless each publish was settled exactly once.
func (s *Settlements) Check(t testing.TB, published int) {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.byToken) != published {
		t.Errorf("%d of %d publishes were settled", len(s.byToken), published)
	}
	for token, settlements := range s.byToken {
		if len(settlements) != 1 {
			t.Errorf("publish %d was settled as %v", token, settlements)
		}
	}
}
