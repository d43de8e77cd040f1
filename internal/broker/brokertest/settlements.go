package brokertest

import (
	"sync"
	"testing"

	"spillway/internal/broker"
)

// Settlements records the outcomes of publishes by token. The zero value is ready to use.
type Answers struct {
	mu  sync.Mutex // guards all
	all map[uint64][]broker.Settlement
}

// Settled is the callback for broker.Driver.OpenPublisher.
func (a *Answers) Settled(batch []broker.Settlement) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.all == nil {
		a.all = map[uint64][]broker.Settlement{}
	}
	for _, one := range batch {
		a.all[one.Token] = append(a.all[one.Token], one)
	}
}

// Of returns the first settlement of each publish with that outcome, in any order.
func (a *Answers) Of(o broker.Outcome) (found []broker.Settlement) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, settlements := range a.all {
		if settlements[0].Outcome == o {
			found = append(found, settlements[0])
		}
	}
	return found
}

// Count returns the number of settled publishes.
func (a *Answers) Count() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.all)
}

// Check fails the test unless each publish was settled exactly once.
func (a *Answers) Check(t testing.TB, published int) {
	t.Helper()
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.all) != published {
		t.Errorf("%d of %d publishes were settled", len(a.all), published)
	}
	for token, settlements := range a.all {
		if len(settlements) != 1 {
			t.Errorf("publish %d was settled as %v", token, settlements)
		}
	}
}
