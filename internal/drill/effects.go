package drill

import (
	"context"
	"slices"

	"spillway/internal/observe/completion"
	"spillway/internal/profile"
	"spillway/internal/sys/walltime"
	"spillway/internal/validate/effects"
	"spillway/internal/validate/trial"
	"spillway/internal/validate/writes"
)

// effectsPairingFor returns the pairing for a drill's effects outside PostgreSQL, such as HTTP calls, or nil if they
// are not compared. steady-load records its effects. A later drill reads them, and may ask for further reference runs.
// longerFollows means that a later drill may have more messages than steady-load.
func (s *Series) effectsPairingFor(ctx context.Context, t *task, suite *Suite, d *ServiceDrill, p *profile.Profile, longerFollows bool) *completion.Pairing {
	runs := &suite.references
	switch {
	case !p.ComparesEffects(), d.Name == trial.Reordering: // a service may skip an outdated event
		return nil
	case d.Name == trial.SteadyLoad:
		const reversed = false
		return s.recordingEffects(runs, reversed)
	case d.unnamed:
		return nil
	}
	extend := func(wanted *effects.Request) *effects.Reference {
		defer walltime.Suspend(ctx, walltime.Audit)()
		s.mu.Lock()
		defer s.mu.Unlock()
		n := wanted.Messages
		if longerFollows && !p.ServiceAlreadyRunning() { // make the run long enough for the later drills too
			n = max(n, int64(longestLoad.Seconds()*p.Load.Rate))
		}
		request := &writes.Request{Order: writes.FirstMessages(n), Reversed: wanted.Reversed}
		if wanted.Reversed {
			slices.Reverse(request.Order)
		}
		name := runs.newDirName(request)
		s.Logf("drill %s: running %s to compare the effects", t.name, name)
		// The run records its own effects. If it fails, the judge reports the messages that have no reference. The
		// empty Run below marks the request as served in either case, so that the judge does not repeat it.
		_, _ = s.runReference(ctx, t.lane, runs, name, p, request) // releases s.mu while the run executes
		runs.effects = runs.effects.With(&effects.Run{Sent: n, Reversed: wanted.Reversed})
		return runs.effects
	}
	current := func() *effects.Reference {
		s.mu.Lock()
		defer s.mu.Unlock()
		return runs.effects
	}
	return &completion.Pairing{Reference: current, Extend: extend}
}

// recordingEffects returns the pairing of a run without faults, which adds the run's effects to the references.
func (s *Series) recordingEffects(runs *referenceRuns, reversed bool) *completion.Pairing {
	return &completion.Pairing{Record: func(run *effects.Run) {
		s.mu.Lock()
		defer s.mu.Unlock()
		run.Reversed = reversed
		runs.effects = runs.effects.With(run)
	}}
}
