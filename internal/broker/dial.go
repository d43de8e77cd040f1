package broker

import (
	"context"
	"fmt"
	"sync/atomic"
)

// DialFirst connects to the first address that accepts a connection. calls counts the calls of
// DialFirst, so that each starts one address further on, which spreads connections over a cluster.
// If all addresses fail, the error wraps all their errors on one line.
func DialFirst[A, C any](ctx context.Context, addresses []A, calls *atomic.Uint64, open func(A) (C, error)) (zero C, errs error) {
	start := int(calls.Add(1) - 1)
	for i := range addresses {
		c, err := open(addresses[(start+i)%len(addresses)])
		if err == nil {
			return c, nil
		}
		if errs == nil {
			errs = err
		} else {
			errs = fmt.Errorf("%w; %w", errs, err)
		}
		if ctx.Err() != nil {
			break
		}
	}
	return zero, errs
}
