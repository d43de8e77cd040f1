//go:build all

package rabbit_test

import (
	"encoding/json"
	"testing"

	"spillway/internal/broker/rabbit"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/broker/topology"
	"spillway/internal/stack"
	"spillway/internal/testutil/must"
)

// stall keeps new queues with at-least-once dead-lettering from starting during declare, until
// RabbitMQ has given up on the first. Their leaders wait for the suspended supervisor.
func stall(t *testing.T, server *stack.Stack, declare func() error) error {
	t.Helper()
	eval := func(expressions string) error { return server.Eval(t.Context(), stack.RabbitMQ, expressions) }
	must.Do(t, eval("ok = sys:suspend(rabbit_fifo_dlx_sup)."))
	declared := make(chan error, 1)
	go func() { declared <- declare() }()
	rabbittest.Eventually(t, "the broker gives up on a queue", func() bool {
		return eval(`{messages, [{_, {Leader, _}, _} | _]} = process_info(whereis(rabbit_fifo_dlx_sup), messages),
			false = is_process_alive(Leader), sys:resume(rabbit_fifo_dlx_sup).`) == nil
	})
	return <-declared
}

func TestDeclarations_outlastStalledBroker(t *testing.T) {
	t.Parallel()
	for _, way := range []string{"AMQP", "definitions"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			server := ownServer(t)
			driver := must.Get(rabbit.New(rabbit.Config{URIs: []string{server.Addresses().AMQP}, DialTimeout: rabbittest.Timeout}))(t)
			management := must.Get(rabbit.NewManagement(rabbit.ManagementConfig{URL: server.Addresses().Management, Timeout: rabbittest.Timeout}))(t)
			a := rabbit.NewAdmin(driver)
			t.Cleanup(management.Close)
			t.Cleanup(a.Close)
			ctx := rabbittest.Context(t)
			plan := must.Get(topology.Build(rabbittest.Settings(must.Get(management.Overview(ctx))(t).Version)))(t)

			declare := func() error { return a.Declare(ctx, plan) }
			if way == "definitions" {
				definitions := queueDefinitions(t, plan)
				declare = func() error { return management.Import(ctx, driver.Vhost(), definitions) }
			}
			must.Do(t, stall(t, server, declare))
			must.Do(t, a.VerifyPassive(ctx, &topology.Plan{Queues: plan.Queues}))
		})
	}
}

func queueDefinitions(t *testing.T, plan *topology.Plan) []byte {
	t.Helper()
	var queues []map[string]any
	for _, q := range plan.Queues {
		queues = append(queues, map[string]any{"name": q.Name, "durable": true, "auto_delete": false, "arguments": q.Arguments})
	}
	return must.Get(json.Marshal(map[string]any{"queues": queues}))(t)
}
