package drill

import (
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
	// A load.duration from --set applies to every drill, and so to the estimate of the time left. It shows only when a
	// derived profile differs from its drill's plan, and is 0 until then.
	var setDuration time.Duration
	timeOf := func(i int) time.Duration { return s.timeOfTrial(suite, &drills[i], setDuration) }
	tasks := s.tasksOf(drills)
	for i, t := range tasks {
		d := &drills[i]
		later := drills[i+1:]
		t.run = func() { // called a second time if the drill does not pass beside others, and so awaits a repeat alone
			p, notRunResult := suite.profileOf(ctx, d, later, derive)
			if p == nil {
				t.result = &notRunResult
				t.awaitsRepeat = false
			} else {
				if p.Load.Duration != d.plan(suite).duration {
					setDuration = p.Load.Duration
				}
				s.announceTask(tasks, t, d.Title(), timeOf)
				t.announceReference = func(load time.Duration) {
					s.announceTask(tasks, t, d.Title()+", reference run", func(other int) time.Duration {
						if other == i {
							return load + s.overheads.Damped(series.DefaultOverhead)
						}
						return timeOf(other)
					})
				}
				s.runTrial(ctx, t, suite, d, p, suite.mayBeLonger(later))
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
		t := &task{name: d.Name, alone: len(s.Lanes) == 0 || d.Name == trial.SteadyLoad, unnamed: d.unnamed}
		for _, earlier := range tasks {
			if earlier.name == trial.SteadyLoad || slices.Contains(d.reads, earlier.name) {
				t.after = append(t.after, earlier)
			}
		}
		tasks = append(tasks, t)
	}
	return tasks
}

// profileOf returns the profile of a drill, or nil and the result of one that is not run.
func (s *Suite) profileOf(ctx context.Context, d *ServiceDrill, later []ServiceDrill, derive Derive) (*profile.Profile, Result) {
	if ctx.Err() != nil {
		return nil, Skip(d.Name, interrupted)
	}
	p, skip, err := derive(d)
	switch {
	case skip != "":
		return nil, Skip(d.Name, skip)
	case d.unnamed && !s.mayRunAny(later): // no drill would learn from it; it is not reported, so it needs no reason
		return nil, Skip(d.Name, "")
	case s.failedSteady != nil:
		return nil, s.notRunAfter(d.Name, s.failedSteady)
	case s.cannotPassForOverflow(d): // steady-load has already changed more rows than can be compared
		return nil, s.notRunForOverflow(d)
	case err != nil:
		return nil, notRun(d.Name, "the drill's profile is invalid: "+err.Error(), result.ExitInvalid)
	default:
		return p, Result{}
	}
}

// runTrial runs a drill of a service, and records what later drills learn from it. longerFollows means that a later
// drill may have more messages than steady-load.
func (s *Series) runTrial(ctx context.Context, t *task, suite *Suite, d *ServiceDrill, p *profile.Profile, longerFollows bool) {
	// Random failures of the stand-in would spoil the reference runs, so they are off even if --set asks for them.
	p.Service.Dependency.Busy = 0
	p.Service.Dependency.Down = 0
	if t.alone { // its result is final, so it must not rest on reference runs that other lanes may have disturbed
		suite.references.dropShared()
	}
	job := Job{Name: d.Name, Profile: p, IsReference: d.unnamed, Trial: &Trial{Drill: d, Profile: p, CatchUp: suite.endsWhenCaughtUp(d, p)}}
	job.timeAfterLoad = s.timeAfterLoad(suite, d, p.Load.Duration)
	if d.Name == trial.PoisonMessage {
		job.Trial.Unspoiled = suite.unspoiledTexts(p, int64(p.Load.Rate*series.LoadTime(p).Seconds()))
	}
	job.Pairing = s.pairingFor(ctx, t, suite, d, p, longerFollows)
	job.FollowUps = suite.followUpsOf(d, p)
	job.Effects = s.effectsPairingFor(ctx, t, suite, d, p, longerFollows)
	if suite.userSetDrainTimeout(d) { // that timeout also limits the service's background jobs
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
	// One instance may be unable to race with itself, so a passed duplicate-delivery is repeated with two.
	mayAddInstance := suite.DefaultCount && !p.ServiceAlreadyRunning()
	if d.Name == trial.DuplicateDelivery && t.result.Status == Pass && mayAddInstance {
		s.checkRaces(ctx, t, job)
	}
	switch {
	case t.awaitsRepeat: // later drills learn only from a final result
	case d.unnamed: // unlike Record, this does not stop the suite just because steady-load did not pass
		suite.learnFromRun(t.result, job.Trial.Result)
	default:
		suite.Record(t.result, job.Trial.Result)
		s.recordQuestion(suite, t.result, job)
	}
}

// userSetDrainTimeout reports whether the profile's drain.timeout comes from the user. It does not if the profile is
// one that an earlier run of this drill has saved, which shows in its description.
func (s *Suite) userSetDrainTimeout(d *ServiceDrill) bool {
	wasSavedByDrill := s.Profile.Description == d.Doc
	return !s.DefaultDrain && !wasSavedByDrill
}

// runSteady runs steady-load, unless a short check with the user's sample proves the message template wrong. If the
// messages of steady-load then have no effect, it looks for a template that works. See sample.go.
func (s *Series) runSteady(ctx context.Context, t *task, suite *Suite, job Job) {
	search, sampleErr := s.newSampleSearch(t, suite, job.Trial) // search is nil without a readable sample
	if search != nil {
		if t.result = search.checkTemplate(ctx); t.result != nil {
			return
		}
	}
	s.attemptJob(ctx, t, job)
	t.result.noteMessageProblem(job.Trial)
	if !job.Trial.suspectsTemplate() {
		return
	}
	switch {
	case sampleErr != nil:
		t.result.Notes = append(t.result.Notes, "the sample was not sent: "+sampleErr.Error())
	case search != nil:
		search.explainFailure(ctx, t.result)
	}
}
