package rabbit_test

import (
	"context"
	"testing"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/rabbit"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/broker/topology"
	"spillway/internal/stack"
	"spillway/internal/testutil/must"
)

func TestRabbitMQConformance(t *testing.T) {
	t.Parallel()
	brokertest.Run(t, brokertest.Subject{
		Broker:     "RabbitMQ",
		Service:    stack.RabbitMQ,
		Open:       openBroker,
		Invalidate: func(p *topology.Plan) { p.Queues[len(p.Queues)-1].Arguments["x-queue-type"] = "nonsense" },
		Flush:      flushRegistrations,
	})
}

func openBroker(tb testing.TB, o brokertest.Options) admin.Broker {
	tb.Helper()
	config, management := rabbittest.Config(tb), rabbittest.ManagementConfig(tb)
	config.Password, config.Dial = o.Password, o.Dial
	if o.Server != nil {
		config.URIs, management = []string{o.Server.AMQP}, rabbit.ManagementConfig{URL: o.Server.Management, Timeout: rabbittest.Timeout}
	}
	b, err := rabbit.Open(config, management, rabbit.Options{
		Isolation: topology.IsolationVhost, Declare: topology.DeclarePolicy, Management: topology.ManagementFull,
	})
	must.Do(tb, err)
	return b
}

// flushRegistrations saves the test a wait: RabbitMQ 4.3 persists the registration of a new quorum
// queue a few seconds late. If killed before then, it restarts with an empty queue, even if
// messages were confirmed (observed on 4.3.6).
func flushRegistrations(ctx context.Context, server stack.Control) error {
	return server.Eval(ctx, stack.RabbitMQ, "[ok = dets:sync(T) || T <- dets:all()].")
}
