package rabbit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

// VhostPrefix starts the name of every virtual host that Provision creates.
const VhostPrefix = admin.ScopePrefix

// VhostOf returns the name of the virtual host that a run creates.
func VhostOf(runID string) string { return admin.ScopeOf(runID) }

// ErrConflictingOptions is wrapped when options exclude each other.
var ErrConflictingOptions = errors.New("the isolation, declare and management settings conflict")

// namespace is one run's resources on RabbitMQ. It implements admin.Namespace.
type namespace struct {
	*Management    // nil without the management API
	broker         *Broker
	plan           *topology.Plan
	driver         *Driver // connects to the run's virtual host, as does admin
	admin          *Admin
	created        topology.Plan          // resources that the run created; Remove deletes them
	ownVhost       bool                   // the run created the virtual host
	quiescentSince time.Time              // see MarkQuiescent; owned by the caller of Read
	exclusive      sync.Map               // has the names of the exclusive queues that Export has seen
	version        atomic.Pointer[string] // see brokerVersion

	missing          topology.Plan // the queues and exchanges that survey did not find
	existingPolicies []string      // names of the policies that survey found
}

var (
	_ admin.Namespace    = (*namespace)(nil)
	_ admin.Addressable  = (*namespace)(nil)
	_ admin.Quiescer     = (*namespace)(nil)
	_ admin.DepthsReader = (*namespace)(nil)
)

func (b *Broker) namespace(driver *Driver, plan *topology.Plan) *namespace {
	return &namespace{Management: b.management, broker: b, plan: plan, driver: driver, admin: NewAdmin(driver)}
}

// Provision implements admin.Broker. It declares the topology, sets its policies, verifies the
// effective settings, and checks that the queues are empty and unused.
func (b *Broker) Provision(ctx context.Context, runID string, plan *topology.Plan) (admin.Namespace, error) {
	if err := b.checkOptions(); err != nil {
		return nil, err
	}
	ns := b.namespace(b.driver, plan)
	if err := ns.create(ctx, runID); err != nil {
		return nil, admin.Undo(ctx, err, func(ctx context.Context) error { return ns.undo(ctx, err) })
	}
	return ns, nil
}

// undo removes what was created before a failure. A user who may not create a resource may not
// delete it either, so a second permission error is not reported.
func (ns *namespace) undo(ctx context.Context, cause error) error {
	err := ns.Remove(ctx)
	if errors.Is(cause, broker.ErrPermissionDenied) && errors.Is(err, broker.ErrPermissionDenied) {
		return nil
	}
	return err
}

func (b *Broker) checkOptions() error {
	switch o := &b.options; {
	case o.Isolation == topology.IsolationVhost && o.Management != topology.ManagementFull:
		return fmt.Errorf("%w: isolation vhost creates a virtual host and needs management full; use isolation prefix or predeclared", ErrConflictingOptions)
	case o.Isolation == topology.IsolationVhost && o.Declare == topology.DeclareNone:
		return fmt.Errorf("%w: a new virtual host has no queues; use declare policy or arguments", ErrConflictingOptions)
	case o.Isolation == topology.IsolationPredeclared && o.Declare != topology.DeclareNone:
		return fmt.Errorf("%w: isolation predeclared declares nothing; use declare none", ErrConflictingOptions)
	case o.Declare == topology.DeclarePolicy && o.Management != topology.ManagementFull:
		return fmt.Errorf("%w: declare policy sets policies and needs management full; use declare arguments or none", ErrConflictingOptions)
	case o.Management != topology.ManagementNone && b.management == nil:
		return fmt.Errorf("%w: management %s needs the address of the management API", ErrConflictingOptions, o.Management)
	}
	return nil
}

// create runs the provisioning steps in the order that leaves the least behind on failure. Policies
// precede queues, so that a queue never exists without its settings.
func (ns *namespace) create(ctx context.Context, runID string) error {
	if ns.broker.options.Dedicated {
		if err := ns.reset(ctx); err != nil {
			return err
		}
	}
	if err := ns.createVhost(ctx, runID); errors.Is(err, ErrManagement) {
		return fmt.Errorf("%w; %s", err, vhostLimitFix)
	} else if err != nil {
		return err
	}
	steps := []func(context.Context) error{ns.survey, ns.setPolicies, ns.declare, ns.checkUnused, ns.checkEffective}
	switch {
	case ns.plan.Definitions != nil:
		steps = []func(context.Context) error{ns.importDefinitions}
	case ns.plan.InUse, ns.plan.SelfDeclared:
		steps = nil
	}
	for _, step := range append(steps, ns.DeclareExtraQueues) {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (ns *namespace) importDefinitions(ctx context.Context) error {
	return ns.Import(ctx, ns.Scope(), ns.plan.Definitions, ns.plan.QueueNames()...)
}

// DeclareExtraQueues creates Plan.Extra: the queues and policies that the run needs next to those of the
// user's service.
func (ns *namespace) DeclareExtraQueues(ctx context.Context) error {
	extra := ns.plan.Extra
	if extra == nil {
		return nil
	}
	if ns.broker.options.Management == topology.ManagementFull {
		ns.created.Policies = append(ns.created.Policies, extra.Policies...)
		for _, policy := range extra.Policies {
			if err := ns.PutPolicy(ctx, ns.Scope(), policy); err != nil {
				return err
			}
		}
	}
	ns.created.Queues = append(ns.created.Queues, extra.Queues...)
	if err := ns.admin.Declare(ctx, extra); err != nil || ns.broker.options.Management != topology.ManagementFull {
		return err
	}
	return ns.CheckEffective(ctx, ns.Scope(), extra)
}

func (ns *namespace) createVhost(ctx context.Context, runID string) error {
	if ns.broker.options.Isolation != topology.IsolationVhost || ns.broker.options.usesDefaultVhost() {
		return nil
	}
	name := VhostOf(runID)
	taken, err := ns.ListVhosts(ctx, name)
	if err != nil {
		return err
	}
	if slices.Contains(taken, name) {
		return fmt.Errorf("%w: virtual host %q already exists: choose another run id", admin.ErrInUse, name)
	}
	ns.ownVhost = true // set first: the request may fail after the broker has created the virtual host
	ns.driver = ns.driver.WithVhost(name)
	ns.admin = NewAdmin(ns.driver)
	if err := ns.CreateVhost(ctx, name, ns.driver.Username()); err != nil || !ns.broker.options.Dedicated {
		return err
	}
	return ns.grant(ctx, name, defaultLogin)
}

// survey finds what already exists in a shared virtual host, and checks that it is unused before
// anything is changed.
func (ns *namespace) survey(ctx context.Context) error {
	if ns.ownVhost || ns.broker.options.Declare == topology.DeclareNone {
		return nil
	}
	var err error
	if ns.missing, err = ns.admin.Undeclared(ctx, ns.plan); err != nil {
		return err
	}
	for _, q := range ns.plan.Queues {
		if slices.ContainsFunc(ns.missing.Queues, func(m topology.Queue) bool { return m.Name == q.Name }) {
			continue
		}
		if err := ns.checkQueueUnused(ctx, q.Name); err != nil {
			return err
		}
	}
	if ns.broker.options.Declare == topology.DeclarePolicy {
		ns.existingPolicies, err = ns.ListNames(ctx, KindPolicies, ns.Scope(), "")
	}
	return err
}

func (ns *namespace) setPolicies(ctx context.Context) error {
	if ns.broker.options.Declare != topology.DeclarePolicy {
		return nil
	}
	for _, policy := range ns.plan.Policies {
		if !slices.Contains(ns.existingPolicies, policy.Name) {
			ns.created.Policies = append(ns.created.Policies, policy)
		}
	}
	return concurrently(ctx, ns.plan.Policies, func(_ int, policy topology.Policy) error { return ns.PutPolicy(ctx, ns.Scope(), policy) })
}

// declare declares the plan and records what did not exist before. Nothing needs recording in the
// run's own virtual host.
func (ns *namespace) declare(ctx context.Context) error {
	if ns.broker.options.Declare == topology.DeclareNone {
		return ns.admin.VerifyPassive(ctx, ns.plan)
	}
	ns.created.Exchanges, ns.created.Queues = ns.missing.Exchanges, ns.missing.Queues
	return ns.admin.Declare(ctx, ns.plan)
}

func (ns *namespace) checkUnused(ctx context.Context) error {
	if ns.ownVhost {
		return nil
	}
	for _, q := range ns.plan.Queues {
		if err := ns.checkQueueUnused(ctx, q.Name); err != nil {
			return err
		}
	}
	return nil
}

func (ns *namespace) checkQueueUnused(ctx context.Context, queue string) error {
	depth, err := ns.admin.Depth(ctx, queue)
	if err == nil && depth != (admin.Depth{}) {
		return fmt.Errorf("%w: queue %q at %s holds %d ready messages and has %d consumers: empty it and stop them, or choose another prefix",
			admin.ErrInUse, queue, ns.driver, depth.Ready, depth.Consumers)
	}
	return err
}

func (ns *namespace) checkEffective(ctx context.Context) error {
	if ns.broker.options.Management == topology.ManagementNone {
		return nil
	}
	return ns.CheckEffective(ctx, ns.Scope(), ns.plan)
}

// NotAudited lists, for users, what cannot be verified without the management API. It implements
// admin.Namespace.
func (ns *namespace) NotAudited() []string {
	if ns.broker.options.Management != topology.ManagementNone || ns.plan.InUse { // for queues in use, the run itself reports what it cannot verify
		return nil
	}
	return []string{
		"the effective settings of the queues were not compared with the intended ones: that needs the management API",
		"messages that the broker holds because their dead-letter target rejects them cannot be seen without the management API",
		"unacked messages of other consumers cannot be seen without the management API",
	}
}

// Close implements admin.Namespace. It closes the admin connection.
func (ns *namespace) Close() { ns.admin.Close() }

// Remove deletes only what Provision created: the virtual host, or the queues, exchanges and
// policies that did not exist before. It continues after an error and returns all errors joined.
func (ns *namespace) Remove(ctx context.Context) error {
	defer ns.Close()
	if ns.broker.options.Dedicated { // the next run resets the broker
		return nil
	}
	if ns.ownVhost {
		return ns.DeleteVhost(ctx, ns.Scope())
	}
	problems := []error{ns.admin.Delete(ctx, &ns.created)}
	for _, policy := range ns.created.Policies {
		problems = append(problems, ns.DeletePolicy(ctx, ns.Scope(), policy.Name))
	}
	return errors.Join(problems...)
}
