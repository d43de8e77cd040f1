//go:build servers

package rabbit_test

import (
	"fmt"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
)

// usersQueue declares the queue "q" with a policy, and returns a namespace that is unaware of it.
func usersQueue(t *testing.T, arguments amqp.Table) (*rabbittest.Broker, admin.Blocker) {
	t.Helper()
	b := rabbittest.Empty(t)
	policy := topology.Policy{Name: "users", Pattern: ".*", ApplyTo: "queues", Priority: 1000, Definition: map[string]any{"message-ttl": 3_600_000}}
	must.Do(t, b.Management.PutPolicy(rabbittest.Context(t), b.Driver.Vhost(), policy))
	b.Tamper(t, func(ch *amqp.Channel) error {
		_, err := ch.QueueDeclare("q", true, false, false, false, arguments)
		return err
	})
	must.Get(b.Management.EffectivePolicies(rabbittest.Context(t), b.Driver.Vhost()))(t) // waits for the statistics of RabbitMQ 3.10
	site := must.Get(provision(t, b, "", &topology.Plan{InUse: true}, shared))(t)
	t.Cleanup(site.Close)
	return b, site.(admin.Blocker)
}

func TestBlock(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"classic", "quorum"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			ctx := rabbittest.Context(t)
			b, blocker := usersQueue(t, amqp.Table{"x-queue-type": kind})
			effective := func() map[string]any {
				return must.Get(b.Management.EffectivePolicies(ctx, b.Driver.Vhost()))(t)["q"]
			}
			fill(t, b, "", "q", 5)
			release := must.Get(blocker.Block([]string{"q"}).Inject(ctx))(t)
			var got brokertest.Settlements
			publish(t, openPublisher(t, b.Driver, 10, got.Settled), &got, 3, func(seq int64) *broker.Message { return message("", "q", seq) })
			if nacked, ready := len(got.Of(broker.Nacked)), b.Ready(t, "q"); nacked != 3 || ready != 5 {
				t.Errorf("%d nacked and %d ready, want 3 and the 5 from before", nacked, ready)
			}
			rabbittest.Eventually(t, "the limit joins the user's TTL", func() bool {
				policy := effective()
				return policy["max-length"] == "0" && policy["message-ttl"] == "3600000"
			})
			must.Do(t, release(ctx))
			rabbittest.Eventually(t, "only the user's policy applies", func() bool { return len(effective()) == 1 })
			fill(t, b, "", "q", 2)
			if bindings := must.Get(blocker.BindingsOf(ctx, "q"))(t); len(bindings) != 1 || bindings[0] != (topology.Binding{Queue: "q", Key: "q"}) {
				t.Errorf("bindings %v, want that of the default exchange", bindings)
			}
		})
	}
}

// TestBlock_quorumQueueTakesAtMostOnceDeadLetters guards what docs/reference/faults.md says about the broker.
func TestBlock_quorumQueueTakesAtMostOnceDeadLetters(t *testing.T) {
	t.Parallel()
	b, blocker := usersQueue(t, amqp.Table{"x-queue-type": "quorum"})
	b.Tamper(t, func(ch *amqp.Channel) error {
		_, err := ch.QueueDeclare("source", true, false, false, false, amqp.Table{"x-message-ttl": 0, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "q"})
		return err
	})
	fill(t, b, "", "q", 1) // it is over its limit from the start
	must.Get(blocker.Block([]string{"q"}).Inject(rabbittest.Context(t)))(t)
	fill(t, b, "", "source", 5)
	rabbittest.Eventually(t, "the dead letters arrive", func() bool { return b.Ready(t, "q") == 6 })
}

func TestBlock_refusesQueueThatDropsMessages(t *testing.T) {
	t.Parallel()
	b, blocker := usersQueue(t, amqp.Table{"x-queue-type": "classic", "x-overflow": "drop-head"})
	fill(t, b, "", "q", 5)
	if _, err := blocker.Block([]string{"q"}).Inject(rabbittest.Context(t)); !strings.Contains(fmt.Sprint(err), "x-overflow") || b.Ready(t, "q") != 5 {
		t.Errorf("error %v and %d ready, want the argument named and 5", err, b.Ready(t, "q"))
	}
}
