package requests

import (
	"context"
	"slices"
)

// failedInserts follows the inserts into the outbox that a fault has failed.
type failedInserts struct {
	swallowedCounters []func(context.Context) (int64, error)
	swallowed         int64 // see orders.Evidence
}

// WatchSwallowed adds a function that counts the failed inserts whose transaction has committed.
func (t *Tracker) WatchSwallowed(count func(context.Context) (int64, error)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.swallowedCounters = append(t.swallowedCounters, count)
}

func (t *Tracker) readSwallowed(ctx context.Context) error {
	t.mu.Lock()
	counters := slices.Clone(t.swallowedCounters)
	t.mu.Unlock()
	var total int64
	for _, count := range counters {
		n, err := count(ctx)
		if err != nil {
			return err
		}
		total += n
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.swallowed = total
	return nil
}
