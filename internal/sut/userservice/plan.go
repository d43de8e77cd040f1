package userservice

import (
	"context"
	"errors"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/profile"
	"spillway/internal/settings"
	"spillway/internal/sut"
)

// serviceQueuePath returns the queues through which messages pass in the user's service, as the profile
// names them.
func (u *System) serviceQueuePath() topology.Path {
	path := settings.Path(u.Profile)
	path.Events.Queue = "spillway-" + u.RunID + ".done"
	return path
}

// planStartedService plans the queues of a service that the run starts. With setup.definitions it plans
// their import, after which replanFromPolicies completes the plan. Without definitions the service
// declares its own queues, and startDeclaring completes the plan. On a broker other than RabbitMQ,
// the queue names in the profile are enough.
func (u *System) planStartedService(ctx context.Context) (err error) {
	path := u.serviceQueuePath()
	if u.Profile.Hosted() {
		return u.planHosted(path)
	}
	if u.Profile.Setup.Definitions == "" {
		u.Plan = topology.Undeclared(path)
		return nil
	}
	if importer, ok := u.Broker.(admin.Importer); ok {
		switch found, err := importer.Target(ctx); {
		case err == nil:
			path.Target = &found
		case !errors.Is(err, errors.ErrUnsupported): // the import reports what is unsupported
			return sut.Errorf("broker: %w", err)
		}
	}
	u.Plan, err = u.planFromDefinitions(path)
	return err
}

func (u *System) planFromDefinitions(path topology.Path) (*topology.Plan, error) {
	name := u.Profile.Setup.Definitions
	plan, err := topology.FromDefinitions(u.Files.Text(name), path)
	if err != nil {
		return nil, sut.Errorf("setup.definitions: %s: %w", profile.Printable(name), err)
	}
	return plan, nil
}

// replanFromPolicies finds the retry and parking queues from the policies that the broker has
// applied to the imported queues.
func (u *System) replanFromPolicies(ctx context.Context) (err error) {
	if u.Plan.Definitions == nil || u.Plan.SelfDeclared {
		return nil
	}
	path := u.serviceQueuePath()
	if path.Policies, err = u.effectivePolicies(ctx, u.Namespace.Scope()); err != nil {
		return err
	}
	plan, err := u.planFromDefinitions(path)
	if err != nil {
		return err
	}
	plan.Definitions = u.Plan.Definitions
	plan.Omitted = u.Plan.Omitted
	*u.Plan = *plan // in place, because the namespace shares the pointer
	return nil
}

// effectivePolicies returns the policies that apply to the queues, or nil if the broker does not
// report them.
func (u *System) effectivePolicies(ctx context.Context, scope string) (topology.Policies, error) {
	policies, err := admin.EffectivePolicies(ctx, u.Broker, scope)
	switch {
	case errors.Is(err, errors.ErrUnsupported):
		u.Logf("%v; set service.retry and service.parking to name these queues explicitly", err)
		return nil, nil
	case err != nil:
		return nil, sut.Errorf("broker: %w", err)
	default:
		return policies, nil
	}
}
