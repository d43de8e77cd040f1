package instances

import (
	"context"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
	"spillway/internal/event"
	"spillway/internal/event/codec"
	"spillway/internal/experiment/load"
	"spillway/internal/experiment/workergroup"
	"spillway/internal/postgres"
	"spillway/workers/service"
)

// team is the instances of one role, as the run's load or as its workers.
type team struct {
	lead    *Lead
	members []*member
	started chan struct{} // closed when all have their start, which is their first order
}

func (l *Lead) team(role string) team {
	return team{lead: l, members: l.of(role), started: make(chan struct{})}
}

// giveUpTimeout is for what instances have still to tell when the run does not wait for their work any more.
const giveUpTimeout = 5 * time.Second

// run gives each its start, and returns when all are done or gone, or some time after the end of ctx.
func (t *team) run(ctx context.Context, start func(i int) *start, to codec.Observers) {
	for i, m := range t.members {
		m.start(start(i), to)
	}
	close(t.started)
	defer context.AfterFunc(ctx, func() { t.tell(order{GiveUp: true}) })()
	bounded, release := broker.Outlive(ctx, giveUpTimeout)
	defer release()
	t.each(bounded, func(m *member) <-chan struct{} { return m.done })
}

// each waits until every instance has said something, or is gone, or ctx ends.
func (t *team) each(ctx context.Context, said func(*member) <-chan struct{}) {
	for _, m := range t.members {
		select {
		case <-said(m):
		case <-m.over:
		case <-ctx.Done():
		}
	}
}

func (t *team) tell(o order) {
	<-t.started
	for _, m := range t.members {
		m.tell(o)
	}
}

// clock returns the run's clock as it was set.
func (t *team) clock() *origin {
	start := t.lead.cfg.Clock.Start()
	return &origin{At: start.Sub(t.lead.began), Wall: start.Round(0)}
}

// Stop lets them take nothing new, and finish the rest.
func (t *team) Stop() { t.tell(order{Stop: true}) }

// CPU returns the processor time of the instances, as far as they have told.
func (t *team) CPU() (sum time.Duration) {
	for _, m := range t.members {
		sum += m.state().CPU
	}
	return sum
}

// Publishers is the load instances as the load of a run.
type Publishers struct {
	team
	plan   topology.Plan
	scope  string
	links  event.LinkObserver
	walked chan struct{}
}

// Publishers returns the load of a run whose queues are there.
func (l *Lead) Publishers(plan *topology.Plan, scope string, links event.LinkObserver) *Publishers {
	asked := topology.Plan{Orders: plan.Orders, Shards: plan.Shards}
	return &Publishers{team: l.team(RoleLoad), plan: asked, scope: scope, links: links, walked: make(chan struct{})}
}

// Run implements load.Elsewhere.
func (p *Publishers) Run(ctx context.Context, heard event.LoadObserver) error {
	go func() {
		p.each(context.WithoutCancel(ctx), func(m *member) <-chan struct{} { return m.walked })
		close(p.walked)
	}()
	p.run(ctx, func(i int) *start {
		return &start{Scope: p.scope, Plan: p.plan, Share: load.Share{Instance: i, Instances: len(p.members)}}
	}, codec.Observers{Load: event.Load{heard}, Links: event.Links{p.links}})
	return nil
}

// Begin implements load.Elsewhere.
func (p *Publishers) Begin() { p.tell(order{Clock: p.clock(), Begin: true}) }

// Walked implements load.Elsewhere.
func (p *Publishers) Walked() <-chan struct{} { return p.walked }

// Punctuality implements load.Elsewhere.
func (p *Publishers) Punctuality() (all []load.Punctuality) {
	for _, m := range p.members {
		m.mu.Lock()
		one := m.outcome.Punctuality
		m.mu.Unlock()
		one.Of, one.Offered = m.Name, m.tally.offered.Load()
		all = append(all, one)
	}
	return all
}

// Workers is the work instances as the workers of a run.
type Workers struct {
	team
	cfg WorkersConfig
}

// WorkersConfig is what a run has for its workers.
type WorkersConfig struct {
	Shares   []workergroup.WorkerConfig // one for each instance
	Scope    string
	Database postgres.Config // without its address; the zero value is none
	Observer event.WorkObserver
	Links    event.LinkObserver
	Breakers event.BreakerObserver
}

// Workers returns the workers of a run whose queues and tables are there.
func (l *Lead) Workers(c WorkersConfig) *Workers { return &Workers{l.team(RoleWork), c} }

// Run implements workergroup.Elsewhere.
func (w *Workers) Run(ctx context.Context) error {
	w.run(ctx, func(i int) *start {
		return &start{Scope: w.cfg.Scope, Workers: &w.cfg.Shares[i], Database: w.cfg.Database}
	}, codec.Observers{Work: event.Work{w.cfg.Observer}, Links: event.Links{w.cfg.Links}, Breakers: event.Breakers{w.cfg.Breakers}})
	return nil
}

// Synchronise implements workergroup.Elsewhere.
func (w *Workers) Synchronise(ctx context.Context) {
	w.tell(order{Clock: w.clock()})
	w.each(ctx, func(m *member) <-chan struct{} { return m.inTime })
}

// Open puts failure shares in place of the usual ones, until Close.
func (w *Workers) Open(window service.Shares) { w.tell(order{Fail: &window}) }

// Close ends that.
func (w *Workers) Close() { w.tell(order{Heal: true}) }

// Simulated returns how many attempts the failure model has let fail, as far as the instances have told.
func (w *Workers) Simulated() (sum int64) {
	for _, m := range w.members {
		sum += m.state().Simulated
	}
	return sum
}

// Pool implements workergroup.Elsewhere.
func (w *Workers) Pool() (sum postgres.PoolStats) {
	for _, m := range w.members {
		sum = sum.Plus(m.state().Pool)
	}
	return sum
}

// Deaths implements workergroup.Elsewhere. Instances that are gone are told of by the Lead.
func (w *Workers) Deaths() []error { return nil }
