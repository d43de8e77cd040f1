//go:build servers

package completion

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/rabbit/frame"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/ledger"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

// exchange is where a test's service publishes its events.
type exchange struct {
	*rabbittest.Broker
	events *Events
	ledger *ledger.Ledger
}

const aboutHeader = "x-about"

// open returns an exchange whose Events belong to a run that has sent the given number of messages.
func open(t *testing.T, sent int64) *exchange {
	t.Helper()
	b := rabbittest.Empty(t)
	x := &exchange{Broker: b, ledger: ledger.New(nil, 0, 0)}
	if err := b.Admin.Declare(t.Context(), &topology.Plan{
		Exchanges: []topology.Exchange{{Name: "inventory", Kind: "topic"}},
		Queues:    []topology.Queue{{Name: "told", Arguments: map[string]any{"x-queue-type": topology.Quorum}}},
		Bindings:  []topology.Binding{{Exchange: "inventory", Queue: "told", Key: "#"}},
	}); err != nil {
		t.Fatal(err)
	}
	for seq := range sent {
		x.ledger.Arrived(event.Arrival{Seq: seq})
		x.ledger.Settled(event.Settled{Seq: seq, Outcome: broker.Confirmed, Final: true})
	}
	x.events = NewEvents(EventsConfig{
		Run: "r", From: profile.DoneEvent{Exchange: "inventory", RoutingKey: "#", ID: "header:" + aboutHeader}, Queue: "told", Driver: b.Driver,
		Header: func(d *broker.Delivery, name string) string { return frame.TextOf(d.Baggage, name) },
		Depth: func(ctx context.Context) (int, error) {
			depth, err := b.Admin.Depth(ctx, "told")
			return depth.Ready, err
		},
		Span: x.ledger.Span,
	})
	t.Cleanup(x.events.Close)
	return x
}

// testEvent is an event about a message.
type testEvent struct{ id, about, key string }

func (e *testEvent) message() *broker.Message {
	return &broker.Message{
		Exchange: "inventory", RoutingKey: e.key, MessageID: e.id, Headers: envelope.Headers{Seq: envelope.NoSeq}, Body: []byte("{}"),
		Extras: &broker.Own{Headers: []broker.Header{{Key: aboutHeader, Value: e.about}}},
	}
}

func about(run string, seq int64) string {
	return envelope.Identity{Run: run, Seq: seq}.MessageID(time.Now())
}

// publish returns when the broker has all events.
func (x *exchange) publish(t *testing.T, all ...testEvent) {
	t.Helper()
	answers := make(chan broker.Settlement, len(all))
	p, err := x.Driver.OpenPublisher(t.Context(), "test", len(all), func(some []broker.Settlement) {
		for _, one := range some {
			answers <- one
		}
	}, nil)
	must.Do(t, err)
	defer p.Abort()
	for i, e := range all {
		must.Do(t, p.Publish(t.Context(), uint64(i), e.message()))
	}
	for range all {
		if a := <-answers; a.Outcome != broker.Confirmed {
			t.Fatalf("an event was %v: %s", a.Outcome, a.Reason)
		}
	}
}

// end drains the queue, and returns the account and the finding codes.
func (x *exchange) end(t *testing.T) (seqs []int64, a account.Account, codes []string) {
	t.Helper()
	rows := must.Get(x.events.Poll(t.Context(), true))(t)
	for _, r := range rows {
		seqs = append(seqs, r.Seq)
	}
	truth := account.NewTruth(x.ledger.Span())
	must.Do(t, x.events.Audit(t.Context(), truth))
	a = x.ledger.Account(truth)
	var f validate.Findings
	x.events.Report(&lifecycle.Facts{Account: a}, &result.Result{}, &f)
	for _, found := range f.All() {
		codes = append(codes, found.Code)
	}
	return seqs, a, codes
}

func TestEvents(t *testing.T) {
	t.Parallel()
	x := open(t, 5)
	proxy := x.Proxy(t)
	x.events.cfg.Driver = proxy.Driver
	x.publish(t, testEvent{"a", about("r", 0), "done"}, testEvent{"a", about("r", 0), "done"}, testEvent{"b", about("r", 1), "done"})
	eventually(t, "three events", func() bool {
		_, err := x.events.Poll(t.Context(), false) // a busy broker may be late
		return err == nil && x.events.read == 3
	})
	proxy.Cut()
	x.publish(t,
		testEvent{"c", about("r", 1), "undone"}, testEvent{"", about("r", 2), "done"}, testEvent{"", about("r", 2), "done"}, testEvent{"d", "", "done"},
		testEvent{"e", about("other", 3), "done"}, testEvent{"f", about("r", 1<<39), "done"}, // an id that only looks like one of the run
	)
	seqs, a, codes := x.end(t)
	if !slices.Contains(seqs, 2) || a.Applied != 3 || a.DuplicateEffects != 1 || a.Lost != 2 || a.Foreign != 0 {
		t.Errorf("read %v, account %+v; want 0, 1 and 2 applied, and 1 twice", seqs, a)
	}
	if want := []string{"events-without-id", "foreign-events", "events-unnamed", "event-kinds"}; !slices.Equal(codes, want) {
		t.Errorf("findings %v, want %v", codes, want)
	}
}

func TestEvents_noKnownMessage(t *testing.T) {
	t.Parallel()
	for code, events := range map[string][]testEvent{"no-events": nil, "no-known-id": {{"a", "an order", "done"}, {"b", "", "done"}}} {
		x := open(t, 2)
		if events != nil {
			x.publish(t, events...)
		}
		if _, a, codes := x.end(t); a.Lost != 0 || a.NotAudited != 2 || !slices.Equal(codes, []string{code}) {
			t.Errorf("%s: findings %v, account %+v", code, codes, a)
		}
	}
}

// The service keeps publishing events about other traffic, which must not delay the drain.
func TestEvents_drainEndsWhileServiceKeepsRunning(t *testing.T) {
	t.Parallel()
	x := open(t, 1)
	x.events.cfg.KeepsRunning = true
	x.publish(t, testEvent{"a", about("r", 0), "done"})
	p := must.Get(x.Driver.OpenPublisher(t.Context(), "others", 1000, func([]broker.Settlement) {}, nil))(t)
	defer p.Abort()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	var others sync.WaitGroup
	others.Go(func() {
		theirs := testEvent{"b", about("other", 3), "done"}
		for i := uint64(0); broker.Wait(ctx, quietInterval/2) && p.Publish(ctx, i, theirs.message()) == nil; i++ {
		}
	})
	rows, err := x.events.Poll(ctx, true)
	cancel()
	others.Wait()
	if err != nil || len(rows) != 1 {
		t.Errorf("%v, %v; want the one message of the run", rows, err)
	}
}

func eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	deadline := time.Now().Add(time.Minute)
	for ; !condition(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("waited in vain for %s", what)
		}
	}
}
