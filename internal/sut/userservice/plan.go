package userservice

import (
	"context"
	"errors"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/profile"
	"spillway/internal/settings"
	"spillway/internal/sut"
)

// planner finds the queues through which the service's messages pass.
type planner struct{ *sut.Env }

// serviceQueuePath returns the queues through which messages pass in the user's service, as the profile
// names them.
func serviceQueuePath(env *sut.Env) topology.Path {
	path := settings.Path(env.Profile)
	path.Events.Queue = "spillway-" + env.RunID + ".done"
	return path
}

// planStartedService plans the queues of a service that the run starts. With setup.definitions it plans
// their import, after which replanFromPolicies completes the plan. Without definitions the service
// declares its own queues, and startDeclaring completes the plan. On a broker other than RabbitMQ,
// the queue names in the profile are enough.
func (pl planner) planStartedService(ctx context.Context) (err error) {
	path := serviceQueuePath(pl.Env)
	if pl.Profile.Hosted() {
		return pl.planHosted(path)
	}
	if pl.Profile.Setup.Definitions == "" {
		pl.Plan = topology.Undeclared(path)
		return nil
	}
	if importer, ok := pl.Broker.(admin.Importer); ok {
		switch found, err := importer.Target(ctx); {
		case err == nil:
			path.Target = &found
		case !errors.Is(err, errors.ErrUnsupported): // the import reports what is unsupported
			return sut.Errorf("broker: %w", err)
		}
	}
	pl.Plan, err = pl.planFromDefinitions(path)
	return err
}

func (pl planner) planFromDefinitions(path topology.Path) (*topology.Plan, error) {
	name := pl.Profile.Setup.Definitions
	plan, err := topology.FromDefinitions(pl.Files.Text(name), path)
	if err != nil {
		return nil, sut.Errorf("setup.definitions: %s: %w", profile.Printable(name), err)
	}
	return plan, nil
}

// replanFromPolicies finds the retry and parking queues from the policies that the broker has
// applied to the imported queues.
func (pl planner) replanFromPolicies(ctx context.Context) (err error) {
	if pl.Plan.Definitions == nil || pl.Plan.SelfDeclared {
		return nil
	}
	path := serviceQueuePath(pl.Env)
	if path.Policies, err = pl.effectivePolicies(ctx, pl.Namespace.Scope()); err != nil {
		return err
	}
	plan, err := pl.planFromDefinitions(path)
	if err != nil {
		return err
	}
	plan.Definitions = pl.Plan.Definitions
	plan.Omitted = pl.Plan.Omitted
	*pl.Plan = *plan // in place, because the namespace shares the pointer
	return nil
}

// effectivePolicies returns the policies that apply to the queues, or nil if the broker does not
// report them.
func (pl planner) effectivePolicies(ctx context.Context, scope string) (topology.Policies, error) {
	policies, err := admin.EffectivePolicies(ctx, pl.Broker, scope)
	switch {
	case errors.Is(err, errors.ErrUnsupported):
		pl.Logf("%v; set service.retry and service.parking to name these queues explicitly", err)
		return nil, nil
	case err != nil:
		return nil, sut.Errorf("broker: %w", err)
	default:
		return policies, nil
	}
}

// existingPlan builds the plan from the broker's definitions. If they cannot be exported, it uses the
// queue names in the profile.
func (pl planner) existingPlan(ctx context.Context, path topology.Path) (*topology.Plan, error) {
	exporter, can := pl.Broker.(admin.Exporter)
	if !can {
		return topology.FromNames(path), nil
	}
	text, err := exporter.Definitions(ctx)
	switch {
	case errors.Is(err, errors.ErrUnsupported), errors.Is(err, broker.ErrPermissionDenied), errors.Is(err, broker.ErrLoginRefused):
		pl.Logf("using service.retry and service.parking as given, because the broker's definitions cannot be read: %v", err)
		return topology.FromNames(path), nil
	case err != nil:
		return nil, sut.Errorf("broker: %w", err)
	}
	if path.Policies, err = pl.effectivePolicies(ctx, ""); err != nil {
		return nil, err
	}
	plan, err := topology.Existing(text, path)
	if err != nil {
		return nil, sut.Errorf("broker: %w", err)
	}
	return plan, nil
}
