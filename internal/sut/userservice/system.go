// Package userservice is the system under test of a profile with a service: the user's own program.
// One that the run starts gets a namespace and a database of its own. One that is already running
// (Plan.InUse) shares them, so the run does not modify them.
//
// System passes each step of a run to one of these types:
//
//	planner    finds the service's queues
//	service    owns the processes, with their setup, proxies, sources and logs; a launcher starts them
//	evidence   owns the observers, and knows what they can see
//	drain      decides what to wait for after the load
//	audit      finds where each message has ended
//	diagnoser  reports the service's defects
//
// The tap is the wire observer (package wiretap). A service is hosted if its broker is not RabbitMQ
// (see admin.Hosting). A run is unchecked while it does not know which messages were handled. A
// message is in hand from its delivery until the service settles it.
//
// A producer is a service whose load is HTTP requests. Without service.done, its run ends at the queue: it follows
// each event only that far. The plan (topology.Plan) lists the run's queues. A message is unresolved until it is known
// to be applied or parked. The truth (account.Truth) is what the audit has read from the servers; to doubt is to record
// there why a missing message need not be lost. A pairing connects the run of a drill or a reference run to the other
// runs of its series, and is nil in any other run. Drills learn from the first one, steady-load, which has no fault.
//
// A new way to learn that a message is done is a case in done.go, and a new source of effects one in
// effects.go. A new proxy must be among proxies.fronts, or it accepts connections to a stopped server.
package userservice

import (
	"context"
	"errors"
	"strings"

	"spillway/internal/fault/injector"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/completion"
	"spillway/internal/observe/stages"
	"spillway/internal/result"
	"spillway/internal/secret"
	"spillway/internal/sut"
	"spillway/internal/sut/cleanup"
	"spillway/internal/sut/workergroup"
	"spillway/internal/validate/account"
)

// System implements sut.System.
type System struct {
	env    *sut.Env
	shared *sharedQueues
	db     *serviceDatabase // nil without a database

	// These are nil until Start has created them.
	service  *service
	evidence *evidence
	drain    *drain
	audit    *audit
}

// New returns the system.
func New(env *sut.Env) *System { return &System{env: env, shared: &sharedQueues{Env: env}} }

// OpenDatabase implements sut.System.
func (s *System) OpenDatabase(ctx context.Context) (_ sut.Database, created cleanup.Resource, err error) {
	if s.env.Profile.ServiceAlreadyRunning() {
		if s.db, err = openDatabaseInUse(ctx, s.env); err != nil {
			return nil, created, err
		}
		return databaseInUse{s.db}, created, nil
	}
	created.Database = sut.SchemaPrefix + strings.ReplaceAll(s.env.RunID, "-", "_") // scripts use it without quotes
	if s.db, err = openServiceDatabase(ctx, s.env, created.Database); err != nil {
		return nil, created, err
	}
	return s.db, created, nil
}

// MakePlan implements sut.System.
func (s *System) MakePlan(ctx context.Context) (err error) {
	if s.env.Profile.ServiceAlreadyRunning() {
		s.env.Plan, err = s.shared.planInUse(ctx, serviceQueuePath(s.env))
		return err
	}
	return planner{s.env}.planStartedService(ctx)
}

// Start implements sut.System.
func (s *System) Start(ctx context.Context, dir string) (_ sut.Started, err error) {
	if s.service, err = newService(s.env, s.db, dir, secret.From(ctx)); err != nil {
		return sut.Started{}, err
	}
	if err := s.service.start(ctx); err != nil {
		return sut.Started{}, s.service.logs.explainStart(err)
	}
	s.service.awaitClassQueues(ctx)
	if s.env.AwaitInstances {
		if err := s.service.awaitInstances(ctx); err != nil {
			return sut.Started{}, err
		}
	}
	s.evidence = openEvidence(ctx, s.service, s.shared)
	s.drain = &drain{Env: s.env, service: s.service, evidence: s.evidence}
	s.audit = &audit{Env: s.env, service: s.service, evidence: s.evidence, drain: s.drain}
	return s.describe(), nil
}

func (s *System) describe() sut.Started {
	svc := s.service
	t := sut.Started{
		UnseenFor:     completion.StatisticsLag,
		Polled:        true,
		Tap:           svc.proxies.tap,
		Fronts:        svc.proxies.fronts,
		Stages:        stages.Config{UserService: true, Unreported: s.evidence.lacksEffectSource},
		AwaitFinished: s.evidence.serialWait(),
		Dependency:    svc.sources.dependencyTarget(),
	}
	t.Service = func(name string) injector.Service {
		return faultTarget{Selection: svc.processes.Select(name), Env: s.env, service: svc, evidence: s.evidence, drain: s.drain}
	}
	t.Commits, t.CommitsUnavailable = s.evidence.commitTarget()
	if svc.producer != nil {
		t.Requests = svc.producer
		t.Producer = svc.producer
	}
	return t
}

// Assemble implements sut.System.
func (s *System) Assemble(w sut.Wiring) (sut.Consumers, error) {
	svc := s.service
	ev := s.evidence
	w.Add(&diagnoser{Env: s.env, Recorder: ev.recorder, service: svc, evidence: ev, audit: s.audit})
	ev.assemble(w)
	c := sut.Consumers{
		Workers:    workergroup.GroupOf(svc.processes),
		Pause:      svc.pause,
		AwaitGrace: svc.processes.AwaitGrace,
		Meter:      ev.configureMeter,
		Attach:     ev.attachTap,
		MaxQueued:  ev.maxQueued,
		Timer:      s.drain.timer,
	}
	w.Add(c.Workers)
	if svc.proxies.delays != nil {
		w.Add(wirePart{Observer: svc.proxies.delays})
		c.Refusal = svc.proxies.watchScale
	}
	ev.addVersions()
	if ev.vhost != nil && !s.env.Profile.EndsAtQueue() {
		c.Parked = func(ctx context.Context) int { return len(s.drain.parkedInVhost(ctx)) }
	}
	if svc.producer != nil {
		c.Recovered = svc.producer.AwaitRecovery
	}
	maySeeEffects := !s.env.Profile.Unchecked() || ev.commits != nil || ev.effects.Load() != nil
	if maySeeEffects && !s.env.Unobserved {
		c.Missing = s.drain.missing
		c.IgnoresRest = s.drain.ignoresRest
		c.LastFinished = ev.watcher.Load().LastHandled
	}
	return c, nil
}

// Observes implements sut.System. Before Start, the answer follows from the profile alone.
func (s *System) Observes() result.Observed {
	if s.evidence == nil {
		withoutObservers := &evidence{Env: s.env, service: &service{proxies: &proxies{}}}
		return withoutObservers.observed()
	}
	return s.evidence.observed()
}

// Pending implements sut.System.
func (s *System) Pending(ctx context.Context) (int, error) { return s.drain.pending(ctx) }

// Stopping implements sut.System.
func (s *System) Stopping(ctx context.Context, facts *lifecycle.Facts) { s.drain.finish(ctx, facts) }

// ReadDatabase implements sut.System. It only waits until the database responds. The profile's
// queries are run afterwards, by the Audit method of completion.Watcher.
func (s *System) ReadDatabase(ctx context.Context, _ *lifecycle.Facts, truth *account.Truth) {
	if err := s.env.AwaitDatabase(ctx); err != nil && !errors.Is(err, sut.ErrNoDatabase) {
		truth.UnreadDatabase(err.Error())
	}
}

// ReadQueues implements sut.System.
func (s *System) ReadQueues(ctx context.Context, facts *lifecycle.Facts, truth *account.Truth) {
	s.audit.readQueues(ctx, facts, truth)
}

// History implements sut.System.
func (s *System) History(facts *lifecycle.Facts) *lifecycle.History {
	if s.env.Unobserved {
		return nil
	}
	return s.evidence.watcher.Load().History(facts)
}

// Close implements sut.System.
func (s *System) Close() {
	if s.service != nil {
		s.service.close()
	}
	if s.evidence != nil && s.evidence.commits != nil {
		s.evidence.commits.Close()
	}
}
