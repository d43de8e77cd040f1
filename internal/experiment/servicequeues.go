package experiment

import (
	"context"
	"errors"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/profile"
	"spillway/internal/settings"
)

// servicePath returns the queues of the user's service, as the profile names them.
func (r *servers) servicePath() topology.Path {
	path := settings.Path(r.o.Profile)
	path.Events.Queue = "spillway-" + r.o.RunID + ".done"
	return path
}

// planDefined plans the import of setup.definitions. followPolicies completes the plan after the
// import. Without definitions the service declares its own queues, and startDeclaring completes the
// plan.
func (r *servers) planDefined(ctx context.Context) (err error) {
	path := r.servicePath()
	if r.o.Profile.Hosted() {
		r.plan = topology.Hosted(path)
		return nil
	}
	if r.o.Profile.Setup.Definitions == "" {
		r.plan = topology.Undeclared(path)
		return nil
	}
	if importer, ok := r.broker.(admin.Importer); ok {
		switch target, err := importer.Target(ctx); {
		case err == nil:
			path.Target = &target
		case !errors.Is(err, errors.ErrUnsupported): // the import reports what is unsupported
			return environment("broker: %w", err)
		}
	}
	r.plan, err = r.defined(path)
	return err
}

func (r *servers) defined(path topology.Path) (*topology.Plan, error) {
	name := r.o.Profile.Setup.Definitions
	plan, err := topology.FromDefinitions(r.o.Files.Text(name), path)
	if err != nil {
		return nil, environment("setup.definitions: %s: %w", profile.Printable(name), err)
	}
	return plan, nil
}

// followPolicies finds the retry and parking queues by the policies that the broker has applied to
// the imported queues.
func (r *servers) followPolicies(ctx context.Context) (err error) {
	if r.plan.Definitions == nil {
		return nil
	}
	path := r.servicePath()
	if path.Policies, err = r.effectivePolicies(ctx, r.namespace.Scope()); err != nil {
		return err
	}
	plan, err := r.defined(path)
	if err != nil {
		return err
	}
	plan.Definitions, plan.Omitted = r.plan.Definitions, r.plan.Omitted
	*r.plan = *plan // in place, because the namespace shares the pointer
	return nil
}

// effectivePolicies returns nil if the broker does not report them.
func (r *servers) effectivePolicies(ctx context.Context, scope string) (topology.Policies, error) {
	policies, err := admin.EffectivePolicies(ctx, r.broker, scope)
	switch {
	case errors.Is(err, errors.ErrUnsupported):
		r.logf("%v; set service.retry and service.parking to name these queues explicitly", err)
		return nil, nil
	case err != nil:
		return nil, environment("broker: %w", err)
	default:
		return policies, nil
	}
}
