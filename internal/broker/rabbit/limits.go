package rabbit

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

var _ admin.Limited = (*namespace)(nil)

// Limits implements admin.Limited. The broker counts dropped messages only for all queues together.
func (ns *namespace) Limits(ctx context.Context, queue string) (broker.Limits, error) {
	if ns.Management == nil {
		return broker.Limits{}, errNoManagement
	}
	queues, err := ns.listQueues(ctx, ns.Scope())
	if err != nil {
		return broker.Limits{}, err
	}
	i := slices.IndexFunc(queues, func(q listedQueue) bool { return q.Name == queue })
	if i < 0 {
		return broker.Limits{}, fmt.Errorf("queue %q: %w", queue, admin.ErrNotFound)
	}
	return queues[i].limits(), nil
}

func (q *listedQueue) limits() broker.Limits {
	l := broker.Limits{SingleActive: q.Arguments["x-single-active-consumer"] == "true"}
	e := q.effective("")
	if e.MaxLength != nil && e.DropsHead { // otherwise it nacks the publish, which the producer sees
		l.Drops = append(l.Drops, broker.Drop{Setting: e.MaxLength.Setting, Messages: e.MaxLength.Value})
	}
	if e.MaxLengthBytes != nil && e.DropsHead {
		l.Drops = append(l.Drops, broker.Drop{Setting: e.MaxLengthBytes.Setting, Bytes: e.MaxLengthBytes.Value})
	}
	if e.MessageTTL != nil {
		l.Drops = append(l.Drops, broker.Drop{Setting: e.MessageTTL.Setting, Age: e.MessageTTL.Duration()})
	}

	if q.Type == topology.Classic {
		highest, _ := strconv.Atoi(q.Arguments["x-max-priority"]) // 0 without it; no policy can set it
		l.ClassicMaxPriority = &highest
	}
	return l
}
