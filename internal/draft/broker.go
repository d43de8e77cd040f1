package draft

import (
	"context"
	"errors"
	"fmt"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/result/exit"
	"spillway/internal/run/serverset"
)

// ReadTopology reads the topology of the draft's queue from the broker, and adds it to the draft.
// Errors have an exit code.
func (d *Draft) ReadTopology(ctx context.Context, servers *serverset.Spec) error {
	plan, err := exportPlan(ctx, servers, d.Queue)
	if err != nil {
		return err
	}
	return d.usePlan(plan)
}

func exportPlan(ctx context.Context, servers *serverset.Spec, queue string) (*topology.Plan, error) {
	broker, err := servers.OpenBroker(servers.External.Broker)
	if err != nil {
		return nil, err
	}
	defer broker.Close()
	source, ok := broker.(admin.Exporter)
	if !ok {
		return nil, exit.Usage(fmt.Errorf("%s: %w", servers.Origin("uri"), errNotRabbitMQ))
	}
	if err := servers.CheckExternal(); err != nil {
		return nil, err
	}
	text, err := source.Definitions(ctx)
	if err != nil {
		return nil, exit.Environment(err)
	}
	path := topology.Path{Work: queue}
	if path.Policies, err = admin.EffectivePolicies(ctx, broker, ""); err != nil && !errors.Is(err, errors.ErrUnsupported) {
		return nil, exit.Environment(err)
	}
	plan, err := topology.FromDefinitions(text, path)
	if err == nil && plan.SelfDeclared {
		err = fmt.Errorf("there is no queue %q", queue)
	}
	if err != nil {
		return nil, exit.Usage(fmt.Errorf("--queue: %w; correct the name, or the virtual host at the end of %s, which is %q",
			err, servers.Origin("uri"), broker.Attach("").Scope()))
	}
	return plan, nil
}

var errNotRabbitMQ = errors.New("init can read queue definitions from RabbitMQ only; give an amqp:// or amqps:// address")
