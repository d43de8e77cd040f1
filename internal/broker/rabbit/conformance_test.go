//go:build servers

package rabbit_test

import (
	"testing"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/rabbit"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
)

func TestRabbitMQConformance(t *testing.T) {
	t.Parallel()
	brokertest.Run(t, brokertest.Subject{
		Broker:     "RabbitMQ",
		Open:       openBroker,
		Invalidate: func(p *topology.Plan) { p.Queues[len(p.Queues)-1].Arguments["x-queue-type"] = "nonsense" },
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
