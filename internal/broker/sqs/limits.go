package sqs

import (
	"context"
	"fmt"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
)

var _ admin.Limited = (*namespace)(nil)

// Limits implements admin.Limited.
func (ns *namespace) Limits(ctx context.Context, name string) (broker.Limits, error) {
	_, q, err := ns.driver.scope.queue(ctx, ns.client, name)
	if err != nil {
		return broker.Limits{}, err
	}
	current, err := ns.client.fetchAttributes(ctx, q.target)
	isFIFO := q.SingleActive()
	l := broker.Limits{OrdersByKey: isFIFO, DefaultKey: fifoGroup}
	if current.retention > 0 {
		l.Drops = []broker.Drop{{Setting: fmt.Sprintf("MessageRetentionPeriod %.0f", current.retention.Seconds()), Age: current.retention}}
	}
	return l, err
}
