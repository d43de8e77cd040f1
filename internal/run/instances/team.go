package instances

import (
	"context"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
	"spillway/internal/event"
	"spillway/internal/event/codec"
	"spillway/internal/postgres"
	"spillway/internal/sut/workergroup"
	"spillway/internal/traffic"
	"spillway/workers"
)

// team is the instances of one role.
type team struct {
	lead    *Lead
	members []*member
	started chan struct{} // closed when all members were sent Start, which must precede other instructions
}

func (l *Lead) team(role string) team {
	return team{lead: l, members: l.withRole(role), started: make(chan struct{})}
}

// giveUpTimeout is how long instances have to send their remaining events after an abort.
const giveUpTimeout = 5 * time.Second

// run starts each instance with the instruction and the observers that startFor returns for its index. It returns
// when all are done or lost, or giveUpTimeout after ctx is done.
func (t *team) run(ctx context.Context, startFor func(i int) (*start, codec.Observers)) {
	for i, m := range t.members {
		m.start(startFor(i))
	}
	close(t.started)
	defer context.AfterFunc(ctx, func() { t.send(instruction{GiveUp: true}) })()
	graceCtx, release := broker.WithGracePeriod(ctx, giveUpTimeout)
	defer release()
	t.awaitAll(graceCtx, func(m *member) <-chan struct{} { return m.done })
}

// awaitAll waits until each instance has signalled or is lost, or until ctx is done.
func (t *team) awaitAll(ctx context.Context, signal func(*member) <-chan struct{}) {
	for _, m := range t.members {
		select {
		case <-signal(m):
		case <-m.closed:
		case <-ctx.Done():
		}
	}
}

func (t *team) send(instr instruction) {
	<-t.started
	for _, m := range t.members {
		m.send(instr)
	}
}

// clockOrigin returns the origin of the run's clock.
func (t *team) clockOrigin() *origin {
	start := t.lead.cfg.Clock.Start()
	return &origin{At: start.Sub(t.lead.epoch), Wall: start.Round(0)}
}

// Stop makes the instances stop taking new work and finish the rest.
func (t *team) Stop() { t.send(instruction{Stop: true}) }

// CPU returns the total CPU time that the instances have reported.
func (t *team) CPU() (sum time.Duration) {
	for _, m := range t.members {
		sum += m.latestStatus().CPU
	}
	return sum
}

// Publishers controls the load instances of a run.
type Publishers struct {
	team
	plan          topology.Plan
	scope         string
	links         event.LinkObserver
	scheduleEnded chan struct{}
}

// Publishers returns the load instances. The queues must exist.
func (l *Lead) Publishers(plan *topology.Plan, scope string, links event.LinkObserver) *Publishers {
	requested := topology.Plan{Orders: plan.Orders, Shards: plan.Shards}
	return &Publishers{team: l.team(RoleLoad), plan: requested, scope: scope, links: links, scheduleEnded: make(chan struct{})}
}

// Run implements traffic.Remote. It gives each load instance its share of the schedule, and passes
// their events to observer until all are done.
func (p *Publishers) Run(ctx context.Context, observer event.LoadObserver) error {
	go func() {
		p.awaitAll(context.WithoutCancel(ctx), func(m *member) <-chan struct{} { return m.scheduleEnded })
		close(p.scheduleEnded)
	}()
	p.run(ctx, func(i int) (*start, codec.Observers) {
		return &start{Scope: p.scope, Plan: p.plan, Share: traffic.Share{Instance: i, Instances: len(p.members)}},
			codec.Observers{Load: event.Load{observer}, Links: event.Links{p.links}}
	})
	return nil
}

// Begin implements traffic.Remote. It sends the run's clock to the instances and starts their
// schedules.
func (p *Publishers) Begin() { p.send(instruction{Clock: p.clockOrigin(), Begin: true}) }

// Walked implements traffic.Remote. The channel is closed when every instance has reached the end of
// its schedule or is lost.
func (p *Publishers) Walked() <-chan struct{} { return p.scheduleEnded }

// Punctuality implements traffic.Remote. It returns how well each instance kept to its schedule.
func (p *Publishers) Punctuality() (all []traffic.Punctuality) {
	for _, m := range p.members {
		m.mu.Lock()
		timing := m.outcome.Punctuality
		m.mu.Unlock()
		timing.Instance, timing.Offered = m.Name, m.tally.offered.Load()
		all = append(all, timing)
	}
	return all
}

// Workers controls the work instances of a run.
type Workers struct {
	team
	cfg WorkersConfig
}

// WorkersConfig configures Workers.
type WorkersConfig struct {
	Shares   []workergroup.WorkerConfig // one for each instance
	Scope    string
	Database postgres.Config // has no address; zero without a database
	Observer event.WorkObserver
	Links    event.LinkObserver
	Breakers event.BreakerObserver
}

// Workers returns the work instances. The queues and tables must exist.
func (l *Lead) Workers(c WorkersConfig) *Workers { return &Workers{l.team(RoleWork), c} }

// Run implements workergroup.Remote.
func (w *Workers) Run(ctx context.Context) error {
	breakers := event.NewBreakerGroup(w.cfg.Breakers)
	w.run(ctx, func(i int) (*start, codec.Observers) {
		return &start{Scope: w.cfg.Scope, Workers: &w.cfg.Shares[i], Database: w.cfg.Database},
			codec.Observers{Work: event.Work{w.cfg.Observer}, Links: event.Links{w.cfg.Links}, Breakers: event.Breakers{breakers.Join()}}
	})
	return nil
}

// SyncClocks implements workergroup.Remote. It sends the run's clock to the instances, and waits
// until they have adopted it.
func (w *Workers) SyncClocks(ctx context.Context) {
	w.send(instruction{Clock: w.clockOrigin()})
	w.awaitAll(ctx, func(m *member) <-chan struct{} { return m.synced })
}

// SetFaults implements workergroup.Remote.
func (w *Workers) SetFaults(faults workers.Faults) { w.send(instruction{Faults: &faults}) }

// Status implements workergroup.Remote.
func (w *Workers) Status() (sum workergroup.Status) {
	for _, m := range w.members {
		sum.Add(m.latestStatus().Workers)
	}
	return sum
}

// Deaths implements workergroup.Remote. It returns nil, because Lead.Report records lost instances.
func (w *Workers) Deaths() []error { return nil }
