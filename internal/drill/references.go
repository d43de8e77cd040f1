package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"spillway/internal/observe/commits"
	"spillway/internal/profile"
	"spillway/internal/validate/trial"
	"spillway/internal/validate/writes"
)

// DirReferences is the directory, next to those of the drills, of the reference runs that they are compared with.
const DirReferences = "twins"

// referenceRuns keeps the reference runs of a suite. The first is usually the steady-load drill.
type referenceRuns struct {
	forward  []*writes.Tally
	reversed map[*writes.Tally]*writes.Tally // by reference
}

func (c *referenceRuns) record(t *writes.Tally) { c.forward = append(c.forward, t) }

// referencesOf implements commits.References for one drill. It makes the runs that are missing.
type referencesOf struct {
	*referenceRuns
	profile *profile.Profile
	run     func(Job) Outcome
}

// longestLoad is the load of the longest drill that does not end with its faults.
const longestLoad = 10 * time.Second

// Reference implements commits.References.
func (t referencesOf) Reference(n int64) (*writes.Tally, error) {
	for _, reference := range t.forward {
		if reference.Messages == n || reference.Messages > n && reference.AllOwned() {
			return reference, nil
		}
	}
	if len(t.forward) > 0 && t.forward[len(t.forward)-1].AllOwned() { // so that it serves the later drills too
		if reference, err := t.runReference(max(n, int64(longestLoad.Seconds()*t.profile.Load.Rate))); err != nil || reference.Messages == n || reference.AllOwned() {
			return reference, err
		}
	}
	return t.runReference(n)
}

func (t referencesOf) runReference(n int64) (*writes.Tally, error) {
	reference, err := t.runWithoutFaults(fmt.Sprintf("calm-%d", n), n, 0)
	if err == nil {
		t.record(reference)
	}
	return reference, err
}

// Reversed implements commits.References.
func (t referencesOf) Reversed(reference *writes.Tally) (*writes.Tally, error) {
	if reversed := t.reversed[reference]; reversed != nil {
		return reversed, nil
	}
	reversed, err := t.runWithoutFaults(fmt.Sprintf("calm-%d-reversed", reference.Messages), reference.Messages, reference.Messages)
	if err == nil {
		t.reversed[reference] = reversed
	}
	return reversed, err
}

// runWithoutFaults offers the drill's first n messages without its faults, duplicates and invalid messages.
func (t referencesOf) runWithoutFaults(name string, n, reversed int64) (tally *writes.Tally, err error) {
	p := *t.profile
	p.Description, p.Faults, p.Thresholds, p.Publish.Replay.Share = "A reference run, whose writes a drill is compared with.", nil, nil, 0
	p.Load.Bad, p.Load.Warmup = nil, 0
	p.Load.Duration = time.Duration((float64(n) + 0.25) / p.Load.Rate * float64(time.Second)).Round(time.Microsecond)
	o := t.run(Job{Name: name, Profile: &p, Nested: true, Pairing: &commits.Pairing{Reversed: reversed, Record: func(t *writes.Tally) { tally = t }}})
	switch {
	case tally == nil:
		return nil, errors.New(cmp.Or(o.Line(), "not all of its messages and commits were seen"))
	case tally.Messages != n:
		return nil, fmt.Errorf("it has %d messages instead of %d; it needs a constant load.rate", tally.Messages, n)
	default:
		return tally, nil
	}
}

// pairing returns how the writes of a drill are compared, or nil if they are not.
func (s *Series) pairing(ctx context.Context, suite *Suite, d *ServiceDrill, p *profile.Profile) *commits.Pairing {
	if suite.references == nil {
		suite.references = &referenceRuns{reversed: map[*writes.Tally]*writes.Tally{}}
	}
	switch {
	case !p.ComparesWrites() || d.Name == trial.Reordering: // the order decides what its messages write
		return nil
	case d.Name == trial.SteadyLoad:
		return &commits.Pairing{Record: func(t *writes.Tally) { suite.references.forward = []*writes.Tally{t} }} // the last attempt counts
	}
	steady := suite.results[trial.SteadyLoad]
	refuses := steady != nil && steady.Messages.WithoutEffect != nil && *steady.Messages.WithoutEffect > 0
	return &commits.Pairing{Refuses: refuses, References: referencesOf{suite.references, p, func(job Job) Outcome {
		s.Logf("drill %s: running %s to compare the writes", d.Name, job.Name)
		return s.Runner.Run(ctx, job, filepath.Join(s.Dir, DirReferences, job.Name))
	}}}
}
