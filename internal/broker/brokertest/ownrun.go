package brokertest

import (
	"errors"
	"strings"
	"testing"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/stack"
	"spillway/internal/testutil/must"
	"spillway/internal/testutil/porttest"
)

func depths(t testing.TB, r *run) {
	c := r.consume(t, r.plan.Work, 4)
	var depth admin.Depth
	r.until(t, "the queue has a consumer", func() bool {
		depth, _ = r.Depth(r.ctx, r.plan.Work)
		return depth == (admin.Depth{Consumers: 1})
	})
	r.fill(t, r.orders(10)...)
	r.fill(t, r.parked(2)...)
	c.ack(t, c.take(t, 4)[0], false)
	c.take(t, 1)
	r.ready(t, r.plan.Work, 5)
	r.ready(t, r.plan.Parking, 2)
	closed(c)
	r.ready(t, r.plan.Work, 9)
}

// traffic is the first on its topology: what the broker counts begins with that.
// It keeps its publisher open: RabbitMQ may collect the counters of a closed channel as garbage before its statistics have read them
// (rabbit_core_metrics_gc).
func traffic(t testing.TB, r *run) {
	p := r.publisher(t, usual, &Answers{})
	for i, m := range r.orders(8) {
		must.Do(t, p.Publish(r.ctx, uint64(i), m))
	}
	r.ready(t, r.plan.Work, 8)
	c := r.consume(t, r.plan.Work, 4)
	c.ack(t, c.take(t, 4)[3], true)
	held := c.take(t, 4)
	want := admin.Traffic{Published: 8, Delivered: 8, Acked: 4, Unacked: 4}
	var got admin.Traffic
	for range r.looks {
		var err error
		if got, err = r.Traffic(r.ctx, r.plan.Work); err != nil {
			t.Fatal(err)
		}
		if got == want {
			c.ack(t, held[3], true)
			return
		}
	}
	t.Fatalf("the broker tells of %+v, want %+v", got, want)
}

func fit(t testing.TB, r *run) {
	checks := r.broker.Check(r.ctx)
	for _, c := range checks {
		if !c.OK && !c.Optional || c.Detail == "" {
			t.Errorf("%+v", c)
		}
	}
	if len(checks) == 0 {
		t.Error("nothing was looked at")
	}
}

func occupied(t testing.TB, r *run) {
	r.fill(t, r.order())
	if _, err := r.broker.Provision(r.ctx, r.id, r.plan); err == nil || !strings.Contains(err.Error(), "choose another run id") {
		t.Errorf("a second run under the same id: %v, want a refusal that says what helps", err)
	}
	r.ready(t, r.plan.Work, 1)
}

func absent(t testing.TB, r *run) {
	at := "u:secret@" + porttest.Closed(t)
	b := r.subject.Open(t, Options{Server: &stack.Addresses{AMQP: "amqp://" + at, JetStream: "nats://" + at, Kafka: "kafka://" + at, SQS: "sqs+http://" + at}})
	defer b.Close()
	_, _, err := b.About(r.ctx)
	if !errors.Is(err, broker.ErrUnreachable) || strings.Contains(err.Error(), "secret") || !strings.Contains(err.Error(), "connection refused") {
		t.Errorf("got %v, want %v with its cause", err, broker.ErrUnreachable)
	}
}

func secret(t testing.TB, r *run) {
	const wrong = "not-the-password"
	b := r.subject.Open(t, Options{Password: wrong})
	defer b.Close()
	_, _, err := b.About(r.ctx)
	if !errors.Is(err, broker.ErrLoginRefused) || strings.Contains(err.Error(), wrong) {
		t.Errorf("a login with a wrong password: %v", err)
	}
}

// halfway tries the same id again, which is free when nothing is left under it.
func halfway(t testing.TB, r *run) {
	_, version, err := r.broker.About(r.ctx)
	if err != nil {
		t.Fatal(err)
	}
	spoilt, err := r.broker.Plan(version, (&stage{}).settings(columnOf(t, r.subject.Broker).strategy))
	if err != nil {
		t.Fatal(err)
	}
	r.subject.Spoil(spoilt)
	id := r.id + "-again"
	if _, err := r.broker.Provision(r.ctx, id, spoilt); err == nil {
		t.Fatal("a plan that the broker refuses in part was carried out")
	}
	r.isFree(t, id)
}

func removed(t testing.TB, r *run) {
	if planned, want := r.broker.Planned(r.id), (admin.Resource{Scope: r.Scope()}); len(planned) != 1 || planned[0] != want {
		t.Errorf("after a run that dies %v is to be removed, want %v", planned, want)
	}
	r.fill(t, r.order())
	if err := r.Remove(r.ctx); err != nil {
		t.Fatal(err)
	}
	left := r.broker.Attach(r.Scope())
	defer left.Close()
	if depth, err := left.Depth(r.ctx, r.plan.Work); err == nil || r.ctx.Err() != nil {
		t.Errorf("the work queue of a run that was removed: %+v, %v", depth, err)
	}
	r.isFree(t, r.id)
}

// isFree fails when there is something of a run.
func (r *run) isFree(t testing.TB, id string) {
	t.Helper()
	site, err := r.broker.Provision(r.ctx, id, r.plan)
	if err != nil {
		t.Fatalf("something is left: %v", err)
	}
	if depth, err := site.Depth(r.ctx, r.plan.Work); err != nil || depth.Ready > 0 {
		t.Errorf("the work queue of a new run: %+v, %v", depth, err)
	}
	if err := site.Remove(r.ctx); err != nil {
		t.Error(err)
	}
}
