package kafka

import (
	"context"
	"slices"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
)

var _ admin.Limited = (*namespace)(nil)

// Limits implements admin.Limited. The run's topics start at offset 0, so a later start shows that records were deleted.
// Kafka does not tell whether a consumer had read them.
func (ns *namespace) Limits(ctx context.Context, name string) (broker.Limits, error) {
	_, q, err := ns.driver.scope.queue(ctx, ns.driver, name)
	if err != nil {
		return broker.Limits{}, err
	}
	var partitions []backlog
	err = ns.client.retry(ctx, func(c *adminConn) error {
		partitions, err = c.bounds(ctx, q.topic)
		return err
	})
	var l broker.Limits
	if slices.ContainsFunc(partitions, func(b backlog) bool { return b.from > 0 }) {
		l.Drops = []broker.Drop{{Setting: "the topic's retention"}}
	}
	if q.shareGroup { // its members share each partition
		return l, err
	}
	l.OrdersByKey = true
	for _, b := range partitions {
		l.Partitions = append(l.Partitions, b.to)
	}
	return l, err
}
