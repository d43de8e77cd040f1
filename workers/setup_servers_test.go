//go:build servers

package workers_test

import (
	"context"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/postgres"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/testutil/must"
	"spillway/workers"
	"spillway/workers/inbox"
	"spillway/workers/retry"
	"spillway/workers/service"
)

// results counts the handlers' results of a kind.
func (l *log) results(r event.Result) int { return l.read(handledAs(r)) }

// settled counts the attempts at one message that found it applied, or applied it.
func (l *log) settled(seq int64) (n int) {
	for _, h := range l.handled {
		if h.Seq == seq && (h.Result == event.Applied || h.Result == event.Duplicate) {
			n++
		}
	}
	return n
}

// handledAs counts the handlers' results of a kind; the caller holds the lock.
func handledAs(r event.Result) func(*log) int {
	return func(l *log) (n int) {
		for _, h := range l.handled {
			if h.Result == r {
				n++
			}
		}
		return n
	}
}

var applied = handledAs(event.Applied)

func acked(l *log) int     { return l.acked }
func delivered(l *log) int { return len(l.delivered) }
func handled(l *log) int   { return len(l.handled) }
func retried(l *log) int   { return len(l.retried) }
func parked(l *log) int    { return len(l.parked) }

// opened counts the connections that a role has had.
func opened(role string) func(*log) int {
	return func(l *log) (n int) {
		for _, e := range l.links {
			if e.Role == role && e.Why == "" {
				n++
			}
		}
		return n
	}
}

// bench is one service with its own broker and database.
type bench struct {
	*testing.T
	*rabbittest.Broker
	db      *postgres.DB
	base    *event.Clock
	failing *workers.Failing
	pool    *workers.Pool
	log     *log
	ended   chan error
	abort   context.CancelFunc
}

// options is what a test may change.
type options struct {
	workers.Config
	topology func(*topology.Settings)
	driver   func(*rabbittest.Broker) broker.Driver // nil uses the broker's
	initial  int64                                  // stock of the SKU
	order    inbox.Order
}

// prepare sets everything up without running the service. The defaults, which change may override,
// are two workers with four handlers each, three attempts, and tiers of 50 ms and 100 ms.
func prepare(t *testing.T, change func(*options)) *bench {
	t.Helper()
	o := options{initial: 1_000_000, topology: func(s *topology.Settings) {
		s.Tiers = []time.Duration{50 * time.Millisecond, 100 * time.Millisecond}
	}}
	o.Config = workers.Config{
		Base: event.NewClock(), Version: "test", Workers: 2, Prefetch: 20, Concurrency: 4, AckBatch: 5, AckInterval: 20 * time.Millisecond,
		HandlerTimeout: time.Minute, RetryPublishTimeout: time.Minute, Failing: workers.NewFailing(service.Shares{}, 1),
		Budget: &retry.Budget{Attempts: 3, UnknownAttempts: 2},
	}
	if change != nil {
		change(&o)
	}
	b := &bench{
		T: t, Broker: rabbittest.New(t, o.topology), base: o.Base, failing: o.Failing, ended: make(chan error, 1),
		log: &log{republished: map[broker.Outcome]int{}, reconnected: map[string]int{}},
	}
	b.db = postgrestest.NewSized(t, postgres.Settings{SKUs: 1, InitialStock: o.initial}, 10)
	b.complete(&o)
	b.pool = workers.New(o.Config)
	return b
}

// complete fills in the settings of the test's servers.
func (b *bench) complete(o *options) {
	o.Driver = b.Driver
	if o.driver != nil {
		o.Driver = o.driver(b.Broker)
	}
	o.Queue, o.Observer, o.Links, o.Breakers = b.Plan.Work, b.log, b.log, b.log
	o.Routes = workers.Routes{RetryExchange: b.Plan.Retry, ParkingExchange: b.Plan.DeadLetter, ParkingKey: b.Plan.ParkingKey}
	o.Inbox = inbox.NewStatement(b.db.Pool())
	if o.order != inbox.Unwatched {
		o.Inbox = inbox.NewTransaction(b.db.Pool(), o.order)
	}
	for _, t := range b.Plan.Tiers {
		tier := retry.Tier{Name: t.Name}
		for _, q := range t.Queues {
			tier.Routes = append(tier.Routes, retry.Route{Key: q.RoutingKey, Delay: q.Delay})
		}
		o.Budget.Tiers = append(o.Budget.Tiers, tier)
	}
}

// start calls prepare and run.
func start(t *testing.T, change func(*options)) *bench {
	t.Helper()
	b := prepare(t, change)
	b.run()
	return b
}

func (b *bench) run() {
	ctx, abort := context.WithCancel(context.Background())
	b.abort = abort
	over := make(chan struct{})
	go func() {
		defer close(over)
		b.ended <- b.pool.Run(ctx)
	}()
	b.Cleanup(func() { // before the servers are cleaned up
		abort()
		<-over
	})
}

// stop shuts the service down gracefully.
func (b *bench) stop() {
	b.Helper()
	b.pool.Stop()
	b.awaitEnd()
}

func (b *bench) awaitEnd() {
	b.Helper()
	select {
	case err := <-b.ended:
		if err != nil {
			b.Errorf("Run ended with %v", err)
		}
	case <-time.After(rabbittest.Timeout):
		b.Fatalf("Run has not ended after %v", rabbittest.Timeout)
	}
}

// eventually waits until a number from the log reaches at least want.
func (b *bench) eventually(what string, f func(*log) int, want int) {
	b.Helper()
	rabbittest.Eventually(b, what, func() bool { return b.log.read(f) >= want })
}

// message returns a valid message.
func (b *bench) message(seq int64) *broker.Message {
	now := b.base.Now()
	due := b.base.Wall(now)
	id := envelope.Identity{Run: "run", Seq: seq}.MessageID(b.base.Start()) // deterministic
	o := envelope.Order{
		ID: id, Type: envelope.TypeOrderCreated, SchemaVersion: envelope.SchemaVersion, OccurredAt: due, Producer: "producer",
		CorrelationID: "req", CausationID: "cmd", Aggregate: envelope.Aggregate{Type: "order", ID: "order-1", Version: 1},
		Data: envelope.Data{SKU: postgres.SKU(0), Count: 1},
	}
	return &broker.Message{
		Exchange: b.Plan.Orders, RoutingKey: envelope.TypeOrderCreated, MessageID: id, CorrelationID: "req", Type: envelope.TypeOrderCreated,
		ContentType: "application/json", Timestamp: due, Body: o.AppendJSON(nil, 512),
		Headers: envelope.Headers{Run: "run", Seq: seq, ScheduledAt: b.base.Micros(now), SentAt: b.base.Micros(now), TraceParent: "00-a-b-01"},
	}
}

// messages returns n valid messages from seq 0.
func (b *bench) messages(n int64) (all []*broker.Message) {
	for seq := range n {
		all = append(all, b.message(seq))
	}
	return all
}

// publish sends messages and waits for their confirms.
func (b *bench) publish(all ...*broker.Message) {
	b.Helper()
	settlements := make(chan broker.Settlement, len(all))
	ctx := rabbittest.Context(b)
	p, err := b.Driver.OpenPublisher(ctx, b.Name(), len(all), func(batch []broker.Settlement) {
		for _, s := range batch {
			settlements <- s
		}
	}, nil)
	must.Do(b, err)
	defer func() { _ = p.Close(ctx) }()
	for i, m := range all {
		must.Do(b, p.Publish(ctx, uint64(i), m))
	}
	for range all {
		if s := <-settlements; s.Outcome != broker.Confirmed {
			b.Fatalf("message %d is %v (%s)", s.Token, s.Outcome, s.Reason)
		}
	}
}

// take consumes and acks n messages of a queue.
func (b *bench) take(queue string, n int) (all []broker.Delivery) {
	b.Helper()
	ctx := rabbittest.Context(b)
	c := must.Get(b.Driver.OpenConsumer(ctx, b.Name(), broker.ConsumerOptions{Queue: queue, Tag: "take", Prefetch: 100}))(b)
	defer func() { _ = c.Close(ctx) }()
	for len(all) < n {
		select {
		case batch := <-c.Deliveries():
			for _, d := range batch {
				all = append(all, *d)
				must.Do(b, c.Ack(d.Tag, false))
			}
		case <-ctx.Done():
			b.Fatalf("%d of %d messages in queue %s", len(all), n, queue)
		}
	}
	return all
}

// effects returns the number of effects per sequence.
func (b *bench) effects() map[int64]int {
	b.Helper()
	found := map[int64]int{}
	err := b.db.Effects(rabbittest.Context(b), func(r postgres.EffectRow) error {
		found[r.Seq] += r.Applied + r.Refused
		return nil
	})
	must.Do(b, err)
	return found
}

// wantEffects fails unless each of n messages has exactly one effect.
func (b *bench) wantEffects(n int64) {
	b.Helper()
	found := b.effects()
	for seq := range n {
		if found[seq] != 1 {
			b.Errorf("message %d has %d effects", seq, found[seq])
		}
	}
	if len(found) != int(n) {
		b.Errorf("%d messages have effects, want %d", len(found), n)
	}
}

// wantReady fails unless the queue holds n ready messages. Call it after all consumers have
// stopped.
func (b *bench) wantReady(queue string, n int) {
	b.Helper()
	got := -1
	rabbittest.Eventually(b, "the queue holds what it should", func() bool { // the broker learns of a closed channel a moment later
		got = b.Ready(b, queue)
		return got == n
	})
}

// fail lets a fault hit all workers.
func (b *bench) fail(fault service.Shares) { b.failing.SetFaults(workers.Faults{OfAll: &fault}) }
