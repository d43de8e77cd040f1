package userservice

import (
	"context"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

// fixedNamespace has one queue, "orders".
type fixedNamespace struct {
	declaredNamespace
	consumers int
}

func (fixedNamespace) Export(context.Context) ([]byte, error) {
	return []byte(`{"queues": [{"name": "orders"}]}`), nil
}

func (s fixedNamespace) Depth(_ context.Context, queue string) (admin.Depth, error) {
	switch queue {
	case "orders":
		return admin.Depth{Consumers: s.consumers}, nil
	default:
		return admin.Depth{}, admin.ErrNotFound
	}
}

func TestDeclarations_abortHopelessStart(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		queue, key string
		consumers  int
		after      time.Duration
		want       string
	}{
		"another queue is consumed": {"order", "order", 1, queueTimeout,
			`queue "order" does not exist, and the service consumes "orders"; it declared the queue "orders", and no exchange: set service.queue`},
		"auto finds no input":     {"auto", "order", 1, queueTimeout, `would reach no queue that has a consumer, and the service consumes "orders"`},
		"no route":                {"orders", "order", 1, routeTimeout, `set message.exchange to "" and message.routing_key to "orders"`},
		"nothing is consumed yet": {"order", "order", 0, time.Minute, ""},
	} {
		ctx, abort := context.WithCancelCause(t.Context())
		start := time.Now()
		now := start
		d := &declarations{
			namespace: fixedNamespace{consumers: row.consumers}, path: topology.Path{Work: row.queue}, keys: []string{row.key},
			ready: func(context.Context) error { return nil }, abort: abort, now: func() time.Time { return now },
		}
		for ; now.Sub(start) <= row.after; now = now.Add(time.Second) {
			if ctx.Err() != nil || d.poll(ctx) == nil {
				t.Fatalf("%s: the start ended after %v: %v", name, now.Sub(start), context.Cause(ctx))
			}
		}
		if err := context.Cause(ctx); (err == nil) != (row.want == "") || (err != nil && !strings.Contains(err.Error()+d.explain(), row.want)) {
			t.Errorf("%s: %v%s, want %q", name, err, d.explain(), row.want)
		}
		abort(nil)
	}
}

func TestDeclarations_doNotCacheReadiness(t *testing.T) {
	t.Parallel()
	var down error
	now := time.Now()
	d := &declarations{namespace: fixedNamespace{}, path: topology.Path{Work: "orders"}, ready: func(context.Context) error { return down }, now: func() time.Time { return now }}
	if err := d.poll(t.Context()); err != nil {
		t.Fatal(err)
	}
	if down = admin.ErrNotFound; d.poll(t.Context()) == nil {
		t.Error("a service that has gone is still ready")
	}
}
