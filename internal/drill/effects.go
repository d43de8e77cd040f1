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

// effectsPairingFor is like pairingFor, for the effects outside PostgreSQL.
func (s *Series) effectsPairingFor(ctx context.Context, t *task, suite *Suite, d *ServiceDrill, p *profile.Profile, longerFollows bool) *completion.Pairing {
	runs := &suite.references
	switch {
	case !p.ComparesEffects(), d.Name == trial.Reordering: // a service may skip an outdated event
		return nil
	case d.Name == trial.SteadyLoad:
		return s.recordingEffects(runs, false)
	case d.unnamed:
		return nil
	}
	extend := func(r *effects.Request) *effects.Reference {
		defer walltime.Suspend(ctx, walltime.Audit)()
		s.mu.Lock()
		defer s.mu.Unlock()
		n := r.Messages
		if longerFollows && !p.ServiceAlreadyRunning() { // so that it serves the later drills too
			n = max(n, int64(longestLoad.Seconds()*p.Load.Rate))
		}
		request := &writes.Request{Order: writes.FirstMessages(n), Reversed: r.Reversed}
		if r.Reversed {
			slices.Reverse(request.Order)
		}
		name := runs.newDirName(request)
		s.Logf("drill %s: running %s to compare the effects", t.name, name)
		_, _ = s.runReference(ctx, t.lane, runs, name, p, request) // the judge names the messages that it has not recorded
		runs.effects = runs.effects.With(&effects.Run{Sent: n, Reversed: r.Reversed})
		return runs.effects
	}
	current := func() *effects.Reference {
		s.mu.Lock()
		defer s.mu.Unlock()
		return runs.effects
	}
	return &completion.Pairing{Reference: current, Extend: extend}
}

// recordingEffects returns the pairing of a run without faults.
func (s *Series) recordingEffects(runs *referenceRuns, reversed bool) *completion.Pairing {
	return &completion.Pairing{Record: func(run *effects.Run) {
		s.mu.Lock()
		defer s.mu.Unlock()
		run.Reversed = reversed
		runs.effects = runs.effects.With(run)
	}}
}
