package experiment

import (
	"context"
	"errors"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/profile"
	"spillway/internal/settings"
)

// serviceQueuePath returns the queues through which messages pass in the user's service, as the profile
// names them.
func (srv *servers) serviceQueuePath() topology.Path {
	path := settings.Path(srv.opts.Profile)
	path.Events.Queue = "spillway-" + srv.opts.RunID + ".done"
	return path
}

// planStartedService plans the queues of a service that the run starts. With setup.definitions it plans
// their import, after which replanFromPolicies completes the plan. Without definitions the service
// declares its own queues, and startDeclaring completes the plan. On a broker other than RabbitMQ,
// the queue names in the profile are enough.
func (srv *servers) planStartedService(ctx context.Context) (err error) {
	path := srv.serviceQueuePath()
	if srv.opts.Profile.Hosted() {
		srv.plan = topology.Hosted(path)
		return nil
	}
	if srv.opts.Profile.Setup.Definitions == "" {
		srv.plan = topology.Undeclared(path)
		return nil
	}
	if importer, ok := srv.broker.(admin.Importer); ok {
		switch target, err := importer.Target(ctx); {
		case err == nil:
			path.Target = &target
		case !errors.Is(err, errors.ErrUnsupported): // the import reports what is unsupported
			return environmentErrorf("broker: %w", err)
		}
	}
	srv.plan, err = srv.planFromDefinitions(path)
	return err
}

func (srv *servers) planFromDefinitions(path topology.Path) (*topology.Plan, error) {
	name := srv.opts.Profile.Setup.Definitions
	plan, err := topology.FromDefinitions(srv.opts.Files.Text(name), path)
	if err != nil {
		return nil, environmentErrorf("setup.definitions: %s: %w", profile.Printable(name), err)
	}
	return plan, nil
}

// replanFromPolicies finds the retry and parking queues from the policies that the broker has
// applied to the imported queues.
func (srv *servers) replanFromPolicies(ctx context.Context) (err error) {
	if srv.plan.Definitions == nil {
		return nil
	}
	path := srv.serviceQueuePath()
	if path.Policies, err = srv.effectivePolicies(ctx, srv.namespace.Scope()); err != nil {
		return err
	}
	plan, err := srv.planFromDefinitions(path)
	if err != nil {
		return err
	}
	plan.Definitions, plan.Omitted = srv.plan.Definitions, srv.plan.Omitted
	*srv.plan = *plan // in place, because the namespace shares the pointer
	return nil
}

// effectivePolicies returns the policies that apply to the queues, or nil if the broker does not
// report them.
func (srv *servers) effectivePolicies(ctx context.Context, scope string) (topology.Policies, error) {
	policies, err := admin.EffectivePolicies(ctx, srv.broker, scope)
	switch {
	case errors.Is(err, errors.ErrUnsupported):
		srv.logf("%v; set service.retry and service.parking to name these queues explicitly", err)
		return nil, nil
	case err != nil:
		return nil, environmentErrorf("broker: %w", err)
	default:
		return policies, nil
	}
}
