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

func testDepth(t testing.TB, r *run) {
	c := r.consume(t, r.plan.Work, 4)
	var depth admin.Depth
	r.waitFor(t, "the queue to have a consumer", func() bool {
		depth, _ = r.Depth(r.ctx, r.plan.Work)
		return depth == (admin.Depth{Consumers: 1})
	})
	r.publishConfirmed(t, r.orders(10)...)
	r.publishConfirmed(t, r.parkingMessages(2)...)
	c.ack(t, c.receive(t, 4)[0], false)
	c.receive(t, 1)
	r.awaitReady(t, r.plan.Work, 5)
	r.awaitReady(t, r.plan.Parking, 2)
	closeConsumer(c)
	r.awaitReady(t, r.plan.Work, 9)
}

func testUnacked(t testing.TB, r *run) {
	r.publishConfirmed(t, r.orders(8)...)
	c := r.consume(t, r.plan.Work, 4)
	c.ack(t, c.receive(t, 4)[3], true)
	held := c.receive(t, 4)

	r.waitFor(t, "4 unacked messages", func() bool { return must.Get(r.Unacked(r.ctx, r.plan.Work))(t) == 4 })
	c.ack(t, held[3], true)
}

func testCheck(t testing.TB, r *run) {
	checks := r.broker.Check(r.ctx)
	for _, c := range checks {
		if (!c.OK && !c.Optional) || c.Detail == "" {
			t.Errorf("%+v", c)
		}
	}
	if len(checks) == 0 {
		t.Error("Check returned no checks")
	}
}

func testDuplicateRunID(t testing.TB, r *run) {
	r.publishConfirmed(t, r.order())
	if _, err := r.broker.Provision(r.ctx, r.id, r.plan); err == nil || !strings.Contains(err.Error(), "choose another run id") {
		t.Errorf("Provision with a duplicate run id: %v, want an error with a remedy", err)
	}
	r.awaitReady(t, r.plan.Work, 1)
}

func testUnreachable(t testing.TB, r *run) {
	authority := "u:secret@" + porttest.Closed(t)
	b := r.subject.Open(t, Options{Server: &stack.Addresses{AMQP: "amqp://" + authority, JetStream: "nats://" + authority, Kafka: "kafka://" + authority, SQS: "sqs+http://" + authority}})
	defer b.Close()
	_, _, err := b.ServerInfo(r.ctx)
	if !errors.Is(err, broker.ErrUnreachable) || strings.Contains(err.Error(), "secret") || !strings.Contains(err.Error(), "connection refused") {
		t.Errorf("got %v, want %v with its cause", err, broker.ErrUnreachable)
	}
}

func testWrongPassword(t testing.TB, r *run) {
	const wrong = "not-the-password"
	b := r.subject.Open(t, Options{Password: wrong})
	defer b.Close()
	_, _, err := b.ServerInfo(r.ctx)
	if !errors.Is(err, broker.ErrLoginRefused) || strings.Contains(err.Error(), wrong) {
		t.Errorf("a login with a wrong password: %v", err)
	}
}

// testFailedProvision provisions the same id again, which succeeds only if nothing was left behind.
func testFailedProvision(t testing.TB, r *run) {
	_, version, err := r.broker.ServerInfo(r.ctx)
	if err != nil {
		t.Fatal(err)
	}
	invalid, err := r.broker.Plan(version, (&caseGroup{}).settings(columnOf(t, r.subject.Broker).strategy))
	if err != nil {
		t.Fatal(err)
	}
	r.subject.Invalidate(invalid)
	id := r.id + "-again"
	if _, err := r.broker.Provision(r.ctx, id, invalid); err == nil {
		t.Fatal("Provision succeeded with an invalid plan")
	}
	r.checkNoLeftovers(t, id)
}

func testRemove(t testing.TB, r *run) {
	if planned, want := r.broker.Planned(r.id), (admin.Resource{Scope: r.Scope()}); len(planned) != 1 || planned[0] != want {
		t.Errorf("Planned = %v, want %v", planned, want)
	}
	r.publishConfirmed(t, r.order())
	if err := r.Remove(r.ctx); err != nil {
		t.Fatal(err)
	}
	removed := r.broker.Attach(r.Scope())
	defer removed.Close()
	if depth, err := removed.Depth(r.ctx, r.plan.Work); err == nil || r.ctx.Err() != nil {
		t.Errorf("the work queue of a run that was removed: %+v, %v", depth, err)
	}
	r.checkNoLeftovers(t, r.id)
}

// checkNoLeftovers fails the test if any resource of the run with that id exists. It finds out by
// provisioning the id again, and then removes what that created.
func (r *run) checkNoLeftovers(t testing.TB, id string) {
	t.Helper()
	ns, err := r.broker.Provision(r.ctx, id, r.plan)
	if err != nil {
		t.Fatalf("resources were left behind: %v", err)
	}
	if depth, err := ns.Depth(r.ctx, r.plan.Work); err != nil || depth.Ready > 0 {
		t.Errorf("the work queue of a new run: %+v, %v", depth, err)
	}
	if err := ns.Remove(r.ctx); err != nil {
		t.Error(err)
	}
}
