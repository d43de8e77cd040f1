//go:build servers

package rabbit_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker/rabbit"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
)

func TestListRoutes_followsAlternateExchangeOfPolicy(t *testing.T) {
	t.Parallel()
	b, ctx := rabbittest.Empty(t), rabbittest.Context(t)
	vhost := b.Driver.Vhost()
	b.Tamper(t, func(ch *amqp.Channel) error {
		_, err := ch.QueueDeclare("unrouted", true, false, false, false, nil)
		return errors.Join(err, ch.QueueBind("unrouted", "", "amq.fanout", false, nil))
	})
	must.Do(t, b.Management.PutPolicy(ctx, vhost, topology.Policy{
		Name: "alternate", Pattern: `^amq\.topic$`, ApplyTo: "exchanges", Definition: map[string]any{"alternate-exchange": "amq.fanout"},
	}))
	rabbittest.Eventually(t, "the route through the alternate exchange", func() bool {
		return slices.Equal(must.Get(b.Management.QueuesReached(ctx, vhost, "amq.topic", "any"))(t), []string{"unrouted"})
	})

	config := rabbittest.ManagementConfig(t)
	config.Username, config.Password = strings.ReplaceAll(vhost, "spillway", "user"), "pw"
	must.Do(t, b.Management.AddUser(ctx, config.Username, config.Password, "management", vhost, rabbit.Permissions{Configure: "^$", Write: ".*", Read: ".*"}))
	t.Cleanup(func() { must.Do(t, b.Management.DeleteUser(context.WithoutCancel(ctx), config.Username)) })
	restricted := must.Get(rabbit.NewManagement(config))(t)
	t.Cleanup(restricted.Close)
	if got := must.Get(restricted.QueuesReached(ctx, vhost, "amq.fanout", ""))(t); !slices.Equal(got, []string{"unrouted"}) {
		t.Errorf("without the policymaker tag, amq.fanout reaches %q", got)
	}
}
