package rabbit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

// VhostPrefix starts the name of every virtual host that Provision makes.
const VhostPrefix = admin.ScopePrefix

// VhostOf returns the virtual host of a run that has one of its own.
func VhostOf(runID string) string { return admin.ScopeOf(runID) }

// ErrImpossible is returned for options that exclude each other.
var ErrImpossible = errors.New("the isolation, declare and management settings do not fit together")

// site is what one run has on a RabbitMQ. It implements admin.Site.
type site struct {
	*Management // nil without
	broker      *Broker
	plan        *topology.Plan
	driver      *Driver // on the run's virtual host, as admin is
	admin       *Admin
	made        topology.Plan // what did not exist before, and is Remove's to delete
	vhost       bool          // the virtual host is ours
	still       time.Time     // see Still; it belongs to who reads

	missing  topology.Plan // what survey did not find
	policies []string      // names of those that it did
}

var (
	_ admin.Site      = (*site)(nil)
	_ admin.Addressed = (*site)(nil)
	_ admin.Mover     = (*site)(nil)
)

func (b *Broker) site(driver *Driver, plan *topology.Plan) *site {
	return &site{Management: b.management, broker: b, plan: plan, driver: driver, admin: NewAdmin(driver)}
}

// Provision implements admin.Broker: it makes the topology, sets its policies, checks what is in force, and sees that the queues are
// empty and unused.
func (b *Broker) Provision(ctx context.Context, runID string, plan *topology.Plan) (admin.Site, error) {
	if err := b.check(); err != nil {
		return nil, err
	}
	s := b.site(b.driver, plan)
	if err := s.make(ctx, runID); err != nil {
		return nil, admin.Undo(ctx, err, func(ctx context.Context) error { return s.undo(ctx, err) })
	}
	return s, nil
}

// undo removes what was made before the cause of the failure. A user who may not make a thing may not delete it either,
// and has not made it: that it cannot be deleted is no second problem.
func (s *site) undo(ctx context.Context, cause error) error {
	err := s.Remove(ctx)
	if errors.Is(cause, broker.ErrRightMissing) && errors.Is(err, broker.ErrRightMissing) {
		return nil
	}
	return err
}

func (b *Broker) check() error {
	switch o := &b.options; {
	case o.Isolation == topology.IsolationVhost && o.Management != topology.ManagementFull:
		return fmt.Errorf("%w: isolation vhost makes a virtual host and needs management full; use isolation prefix or predeclared", ErrImpossible)
	case o.Isolation == topology.IsolationVhost && o.Declare == topology.DeclareNone:
		return fmt.Errorf("%w: a fresh virtual host has nothing declared; use declare policy or arguments", ErrImpossible)
	case o.Isolation == topology.IsolationPredeclared && o.Declare != topology.DeclareNone:
		return fmt.Errorf("%w: isolation predeclared declares nothing; use declare none", ErrImpossible)
	case o.Declare == topology.DeclarePolicy && o.Management != topology.ManagementFull:
		return fmt.Errorf("%w: declare policy sets policies and needs management full; use declare arguments or none", ErrImpossible)
	case o.Management != topology.ManagementNone && b.management == nil:
		return fmt.Errorf("%w: management %s needs the address of the management API", ErrImpossible, o.Management)
	}
	return nil
}

// make goes through the steps in an order in which a failure leaves the least: policies come before queues, so that a
// queue never exists without its settings.
func (s *site) make(ctx context.Context, runID string) error {
	if err := s.makeVhost(ctx, runID); err != nil {
		return err
	}
	steps := []func(context.Context) error{s.survey, s.setPolicies, s.declare, s.checkUnused, s.checkEffective}
	switch {
	case s.plan.Definitions != nil:
		steps = []func(context.Context) error{s.takeDefinitions}
	case s.plan.InUse, s.plan.SelfDeclared:
		steps = nil
	}
	for _, step := range append(steps, s.AddBeside) {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (s *site) takeDefinitions(ctx context.Context) error {
	return s.Import(ctx, s.Scope(), s.plan.Definitions)
}

// Export returns the definitions of the run's virtual host.
func (s *site) Export(ctx context.Context) ([]byte, error) {
	if s.Management == nil {
		return nil, errNoManagement
	}
	return s.Definitions(ctx, s.Scope())
}

// AddBeside makes what the run has of its own beside somebody else's queues.
func (s *site) AddBeside(ctx context.Context) error {
	own := s.plan.Beside
	if own == nil {
		return nil
	}
	if s.broker.options.Management == topology.ManagementFull {
		s.made.Policies = append(s.made.Policies, own.Policies...)
		for _, policy := range own.Policies {
			if err := s.PutPolicy(ctx, s.Scope(), policy); err != nil {
				return err
			}
		}
	}
	s.made.Queues = append(s.made.Queues, own.Queues...)
	if err := s.admin.Declare(ctx, own); err != nil || s.broker.options.Management != topology.ManagementFull {
		return err
	}
	return s.CheckEffective(ctx, s.Scope(), own)
}

func (s *site) makeVhost(ctx context.Context, runID string) error {
	if s.broker.options.Isolation != topology.IsolationVhost {
		return nil
	}
	name := VhostOf(runID)
	taken, err := s.ListVhosts(ctx, name)
	if err != nil {
		return err
	}
	if slices.Contains(taken, name) {
		return fmt.Errorf("%w: virtual host %q exists already: choose another run id", admin.ErrOccupied, name)
	}
	s.vhost = true // before it is made: an error may come after the broker did it
	s.driver = s.driver.WithVhost(name)
	s.admin = NewAdmin(s.driver)
	return s.CreateVhost(ctx, name, s.driver.Username())
}

// survey finds what is there already, where the virtual host is not the run's own, and sees that nobody uses it before anything is changed.
func (s *site) survey(ctx context.Context) error {
	if s.vhost || s.broker.options.Declare == topology.DeclareNone {
		return nil
	}
	var err error
	if s.missing, err = s.admin.Missing(ctx, s.plan); err != nil {
		return err
	}
	for _, q := range s.plan.Queues {
		if slices.ContainsFunc(s.missing.Queues, func(m topology.Queue) bool { return m.Name == q.Name }) {
			continue
		}
		if err := s.unused(ctx, q.Name); err != nil {
			return err
		}
	}
	if s.broker.options.Declare == topology.DeclarePolicy {
		s.policies, err = s.Named(ctx, KindPolicies, s.Scope(), "")
	}
	return err
}

func (s *site) setPolicies(ctx context.Context) error {
	if s.broker.options.Declare != topology.DeclarePolicy {
		return nil
	}
	for _, policy := range s.plan.Policies {
		if !slices.Contains(s.policies, policy.Name) {
			s.made.Policies = append(s.made.Policies, policy)
		}
	}
	return together(ctx, s.plan.Policies, func(_ int, policy topology.Policy) error { return s.PutPolicy(ctx, s.Scope(), policy) })
}

// declare makes what does not exist yet, and remembers it. In a virtual host of our own nothing exists.
func (s *site) declare(ctx context.Context) error {
	if s.broker.options.Declare == topology.DeclareNone {
		return s.admin.VerifyPassive(ctx, s.plan)
	}
	s.made.Exchanges, s.made.Queues = s.missing.Exchanges, s.missing.Queues
	return s.admin.Declare(ctx, s.plan)
}

func (s *site) checkUnused(ctx context.Context) error {
	if s.vhost {
		return nil
	}
	for _, q := range s.plan.Queues {
		if err := s.unused(ctx, q.Name); err != nil {
			return err
		}
	}
	return nil
}

func (s *site) unused(ctx context.Context, queue string) error {
	depth, err := s.admin.Depth(ctx, queue)
	if err == nil && depth != (admin.Depth{}) {
		return fmt.Errorf("%w: queue %q at %s holds %d ready messages and has %d consumers: empty it and stop them, or choose another prefix",
			admin.ErrOccupied, queue, s.driver, depth.Ready, depth.Consumers)
	}
	return err
}

func (s *site) checkEffective(ctx context.Context) error {
	if s.broker.options.Management == topology.ManagementNone {
		return nil
	}
	return s.CheckEffective(ctx, s.Scope(), s.plan)
}

// NotAudited says what cannot be proved with the rights at hand, one sentence each; none with management.
func (s *site) NotAudited() []string {
	if s.broker.options.Management != topology.ManagementNone || s.plan.InUse { // of queues in use, the run itself knows what it cannot tell
		return nil
	}
	return []string{
		"the effective settings of the queues were not compared with the intended ones: that needs the management API",
		"messages that the broker holds for a dead-letter target which refuses them cannot be seen without the management API",
		"unacked messages of other consumers cannot be seen without the management API",
	}
}

// Close implements admin.Site: it ends the admin's connection.
func (s *site) Close() { s.admin.Close() }

// Remove deletes what Provision made, and only that: the virtual host, or the queues, exchanges and policies that did not
// exist before. It goes on after an error and joins what went wrong.
func (s *site) Remove(ctx context.Context) error {
	defer s.Close()
	if s.vhost {
		return s.DeleteVhost(ctx, s.Scope())
	}
	problems := []error{s.admin.Delete(ctx, &s.made)}
	for _, policy := range s.made.Policies {
		problems = append(problems, s.DeletePolicy(ctx, s.Scope(), policy.Name))
	}
	return errors.Join(problems...)
}
