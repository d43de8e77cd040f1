package drill

import (
	"cmp"
	"context"
	"slices"
	"time"

	"spillway/internal/analysis/series"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/trial"
)

// This file has the part of a Series that runs the drills of a user's service.

// Derive returns the profile of a drill, or the reason to skip it, or an error if the profile is invalid.
type Derive func(*ServiceDrill) (p *profile.Profile, skip string, err error)

// RunSuite runs the drills of a user's service on servers that the caller has prepared.
func (s *Series) RunSuite(ctx context.Context, suite *Suite, drills []ServiceDrill, persistent bool, derive Derive) {
	s.persistent = persistent
	var setDuration time.Duration // from --set, which applies to every drill; 0 if there is none
	timeOf := func(i int) time.Duration { return s.timeOfTrial(suite, &drills[i], setDuration) }
	tasks := s.tasksOf(drills)
	for i, t := range tasks {
		d := &drills[i]
		t.run = func() {
			p, notRunResult := suite.profileOf(ctx, d, drills[i+1:], derive)
			if p == nil {
				t.result = &notRunResult
				t.awaitsRepeat = false
			} else {
				if p.Load.Duration != d.plan(suite).duration {
					setDuration = p.Load.Duration
				}
				s.announceTask(tasks, t, d.Title(), timeOf)
				s.runTrial(ctx, t, suite, d, p, suite.mayBeLonger(drills[i+1:]))
			}
			if ctx.Err() != nil && !d.unnamed {
				markInterrupted(t, tasks)
			}
		}
	}
	s.runTasks(ctx, tasks)
	for i, t := range tasks {
		if d := &drills[i]; !d.unnamed {
			t.result.Title = d.Title()
			t.result.Description = d.Doc
			s.Results = append(s.Results, *t.result)
		}
	}
}

// tasksOf returns a task for each drill. steady-load runs alone, since all others adapt to its latency.
func (s *Series) tasksOf(drills []ServiceDrill) (tasks []*task) {
	for _, d := range drills {
		after := slices.DeleteFunc(slices.Clone(tasks), func(t *task) bool { return t.name != trial.SteadyLoad && !slices.Contains(d.reads, t.name) })
		tasks = append(tasks, &task{name: d.Name, after: after, alone: len(s.Lanes) == 0 || d.Name == trial.SteadyLoad, unnamed: d.unnamed})
	}
	return tasks
}

// profileOf returns the profile of a drill, or nil and the result of one that is not run.
func (s *Suite) profileOf(ctx context.Context, d *ServiceDrill, later []ServiceDrill, derive Derive) (*profile.Profile, Result) {
	if ctx.Err() != nil {
		return nil, Skip(d.Name, interrupted)
	}
	switch p, skip, err := derive(d); {
	case skip != "", d.unnamed && !s.mayRunAny(later):
		return nil, Skip(d.Name, skip)
	case s.failedSteady != nil:
		return nil, s.notRunAfter(d.Name, s.failedSteady)
	case s.cannotPassForOverflow(d):
		return nil, s.notRunForOverflow(d)
	case err != nil:
		return nil, notRun(d.Name, "the drill's profile is invalid: "+err.Error(), result.ExitInvalid)
	default:
		return p, Result{}
	}
}

// runTrial runs a drill of a service, and records what later drills learn from it. A drill that the
// user has not named counts as a reference run: its verdict stops no other drill, unless its
// messages took no effect or named no row.
func (s *Series) runTrial(ctx context.Context, t *task, suite *Suite, d *ServiceDrill, p *profile.Profile, longerFollows bool) {
	// Random failures would spoil the reference runs, so they are off even if --set asks for them.
	p.Service.Dependency.Busy = 0
	p.Service.Dependency.Down = 0
	if t.alone {
		suite.references.dropShared()
	}
	job := Job{Name: d.Name, Profile: p, IsReference: d.unnamed, Trial: &Trial{Drill: d, Profile: p, CatchUp: suite.endsWhenCaughtUp(d, p)}}
	job.Pairing = s.pairingFor(ctx, t, suite, d, p, longerFollows)
	job.FollowUps = suite.followUpsOf(d, p)
	job.Effects = s.effectsPairingFor(ctx, t, suite, d, p, longerFollows)
	// A drain.timeout from the user also limits the service's background jobs. A profile with the drill's own
	// description was saved by an earlier drill, so its timeout is not the user's.
	if !suite.DefaultDrain && suite.Profile.Description != d.Doc {
		job.JobLimit = p.Drain.Timeout
	}
	job.Outputs = suite.outputsOf(d)
	if p.SendsRequests() {
		job.Reference = &suite.requests
	}
	if d.Name == trial.SteadyLoad {
		s.runSteady(ctx, t, suite, job)
	} else {
		s.attemptJob(ctx, t, job)
	}
	if d.Name == trial.DuplicateDelivery && t.result.Status == Pass && suite.DefaultCount && !p.ServiceAlreadyRunning() {
		s.checkRaces(ctx, t, job)
	}
	switch {
	case t.awaitsRepeat: // later drills learn only from a final result
	case d.unnamed:
		suite.learnFromRun(t.result, job.Trial.Result)
	default:
		suite.Record(t.result, job.Trial.Result)
	}
}

// runSteady runs steady-load, unless a short check with the user's sample proves the message template wrong. If the
// messages of steady-load then have no effect, it looks for a template that works. See sample.go.
func (s *Series) runSteady(ctx context.Context, t *task, suite *Suite, job Job) {
	search, err := s.newSampleSearch(t, suite, job.Trial)
	if search != nil {
		if t.result = search.checkTemplate(ctx); t.result != nil {
			return
		}
	}
	s.attemptJob(ctx, t, job)
	switch mayBeTemplate := explainSteady(t.result, job.Trial); {
	case mayBeTemplate && err != nil:
		t.result.Notes = append(t.result.Notes, "the sample was not sent: "+err.Error())
	case mayBeTemplate && search != nil:
		search.explainFailure(ctx, t.result)
	}
}

// timeOfTrial estimates the time of a service's drill from its plan, since its profile is derived only when it starts.
// The overhead of earlier runs is damped, so that one slow drill does not inflate every estimate.
func (s *Series) timeOfTrial(suite *Suite, d *ServiceDrill, setDuration time.Duration) time.Duration {
	planned := d.plan(suite)
	if planned.skip != "" {
		return 0
	}
	load := cmp.Or(setDuration, planned.duration)
	hasFaults := len(planned.faults) > 0
	endsWhenCaughtUp := hasFaults && suite.referencesFitAnyLength() && setDuration == 0
	if d.UntilHealed || endsWhenCaughtUp {
		load = min(load, longestLoad)
	}
	if hasFaults {
		load += suite.sizer().warmupDuration()
	}
	return load + s.overheads.Damped(series.DefaultOverhead)
}
