package rabbit

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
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
	// The other values of overflow nack the publish, which the producer sees (rabbitmq.com/docs/maxlength).
	dropsHead := cmp.Or(q.Arguments["x-overflow"], q.Policy["overflow"], "drop-head") == "drop-head" && q.Type != "stream"
	if n, setting := q.lowest("max-length"); setting != "" && dropsHead {
		l.Drops = append(l.Drops, broker.Drop{Setting: setting, Messages: n})
	}
	if n, setting := q.lowest("max-length-bytes"); setting != "" && dropsHead {
		l.Drops = append(l.Drops, broker.Drop{Setting: setting, Bytes: n})
	}
	if ms, setting := q.lowest("message-ttl"); setting != "" {
		l.Drops = append(l.Drops, broker.Drop{Setting: setting, Age: time.Duration(ms) * time.Millisecond})
	}
	if q.Type == "classic" {
		highest, _ := q.lowest("max-priority")
		l.ClassicMaxPriority = new(int(highest))
	}
	return l
}

// lowest returns the limit that applies, and the argument or policy that sets it. setting is "" without a limit.
func (q *listedQueue) lowest(key string) (limit int64, setting string) {
	n := lowestLimit(q.numbers(key))
	switch {
	case n == nil:
		return 0, ""
	case q.Arguments["x-"+key] == fmt.Sprint(*n):
		return *n, fmt.Sprintf("x-%s %d", key, *n)
	default:
		return *n, fmt.Sprintf("the policy's %s %d", key, *n)
	}
}
