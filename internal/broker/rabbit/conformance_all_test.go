//go:build all

package rabbit_test

import (
	"context"
	"testing"

	"spillway/internal/broker/brokertest"
	"spillway/internal/stack"
)

func TestRabbitMQConformance_serverFaults(t *testing.T) {
	t.Parallel()
	brokertest.RunServerFaults(t, brokertest.Subject{Broker: "RabbitMQ", Service: stack.RabbitMQ, Open: openBroker, Flush: flushRegistrations})
}

// flushRegistrations saves the test a wait: RabbitMQ 4.3 persists the registration of a new quorum
// queue a few seconds late. If killed before then, it restarts with an empty queue, even if
// messages were confirmed (observed on 4.3.6).
func flushRegistrations(ctx context.Context, server stack.Control) error {
	return server.Eval(ctx, stack.RabbitMQ, "[ok = dets:sync(T) || T <- dets:all()].")
}
