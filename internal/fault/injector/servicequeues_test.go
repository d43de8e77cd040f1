package injector

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
	"spillway/internal/fault"
	"spillway/internal/observe/wiretap"
	"spillway/internal/profile"
	"spillway/internal/testutil/must"
)

// blockable is a broker whose queues are bound to the exchange "errors" with the key "error".
type blockable struct {
	admin.Breakable
	whileBlocking func()
}

func (b blockable) Block([]string) admin.Disruption {
	nothing := func(context.Context) error { return nil }
	return admin.Disruption{Inject: admin.Reversible(func(context.Context) error { b.whileBlocking(); return nil }, nothing), Ping: nothing}
}

func (blockable) BindingsOf(_ context.Context, queue string) ([]topology.Binding, error) {
	return []topology.Binding{{Queue: queue, Key: queue}, {Exchange: "errors", Queue: queue, Key: "error"}}, nil
}

func TestBlockQueues_evidence(t *testing.T) {
	t.Parallel()
	published, rejected := wiretap.Event{Kind: wiretap.Published, Exchange: "errors", RoutingKey: "error"}, wiretap.Event{Kind: wiretap.Rejected}
	for name, row := range map[string]struct {
		event                wiretap.Event
		arrived              int
		refused, notEnqueued float64
	}{
		"a nacked copy":                {event: wiretap.Event{Kind: wiretap.Nacked, RoutingKey: "parking"}, refused: 2},
		"a nack from another queue":    {event: wiretap.Event{Kind: wiretap.Nacked, RoutingKey: "other"}},
		"a copy without confirms":      {event: published, notEnqueued: 1},
		"a copy that arrived anyway":   {event: published, arrived: 1},
		"a dead letter":                {event: rejected, notEnqueued: 1},
		"a dead letter that arrived":   {event: rejected, arrived: 1},
		"a requeue":                    {event: wiretap.Event{Kind: wiretap.Rejected, Requeue: true}},
		"an event with another key":    {event: wiretap.Event{Kind: wiretap.Published, Exchange: "errors", RoutingKey: "logged"}},
		"a message that is not a copy": {event: wiretap.Event{Kind: wiretap.Nacked, RoutingKey: "parking", Seq: envelope.NoSeq}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var r *Runner
			depth, b := 3, blockable{whileBlocking: func() { r.watchers[0].Observe(&row.event) }} // only a nack counts while blocking is in progress
			r = New(Config{
				Profile: &profile.Profile{Service: profile.UserService{Queue: "q"}}, Plan: &topology.Plan{Parking: "parking"}, Broker: b, Tap: &wiretap.Proxy{},
				Depths: func(context.Context) (map[string]int, error) { return map[string]int{"parking": depth}, nil },
			})
			f := r.parkingUnavailable(profile.Fault{Kind: profile.FaultParkingUnavailable})
			r.watchers[0].Observe(&row.event) // before the fault, so it does not count
			must.Do(t, f.Inject(t.Context()))
			r.watchers[0].Observe(&row.event)
			depth += row.arrived
			must.Do(t, f.Heal(t.Context()))
			if e := f.Evidence(); !slices.Equal([]float64{e[0].Value, e[1].Value}, []float64{row.refused, row.notEnqueued}) {
				t.Errorf("%s: evidence %v, want %v and %v", name, e, row.refused, row.notEnqueued)
			}
			if got, want := f.Evidence()[2], (fault.Evidence{Name: "enqueued_anyway", Value: float64(row.arrived), Informative: true}); got != want {
				t.Errorf("%s: evidence %v, want %v", name, got, want)
			}
		})
	}
}

func TestBlockQueues_unavailable(t *testing.T) {
	t.Parallel()
	for want, row := range map[string]struct {
		kind string
		tap  *wiretap.Proxy
	}{
		"service.observe": {profile.FaultParkingUnavailable, nil},
		"service.parking": {profile.FaultParkingUnavailable, &wiretap.Proxy{}},
		"service.retry":   {profile.FaultBindingRemoved, &wiretap.Proxy{}},
	} {
		r := New(Config{Profile: &profile.Profile{Service: profile.UserService{Queue: "q"}}, Plan: &topology.Plan{}, Broker: blockable{}, Tap: row.tap})
		err := builders[row.kind](r, profile.Fault{Kind: row.kind, Binding: profile.BindingRetry}).Available()
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want a mention of %s", row.kind, err, want)
		}
	}
}

func TestServiceKill_waitsForLostAck(t *testing.T) {
	t.Parallel()
	p := &profile.Profile{Faults: []profile.Fault{{Kind: profile.FaultServiceLostAck}, {Kind: profile.FaultServiceKill}}}
	if e := New(Config{Profile: p, Plan: &topology.Plan{}, Processes: func(string) Service { return readyService{} }}).timelineEntries(); e[0].Server != e[1].Server {
		t.Errorf("the faults wait for %q and %q, want the same", e[0].Server, e[1].Server)
	}
}
