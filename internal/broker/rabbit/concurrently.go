package rabbit

import (
	"context"

	"golang.org/x/sync/errgroup"
)

// maxConcurrency limits concurrent admin requests. The broker batches their disk writes, so
// declaring a dozen queues takes a third of the time that it would one by one.
const maxConcurrency = 8

// concurrently calls do for every item, up to maxConcurrency at a time, and returns the first
// error. No further call starts after an error or after ctx is cancelled.
func concurrently[T any](ctx context.Context, items []T, do func(i int, item T) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxConcurrency)
	for i, item := range items {
		group.Go(func() error {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			return do(i, item)
		})
	}
	return group.Wait()
}
