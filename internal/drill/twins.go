package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"spillway/internal/profile"
	"spillway/internal/validate/writes"
)

// DirTwins is the directory, next to those of the drills, of the calm runs that they are compared with.
const DirTwins = "twins"

// calmRuns keeps the calm runs of a suite. The first is usually the steady-load drill.
type calmRuns struct {
	twins    []*writes.Tally
	controls map[*writes.Tally]*writes.Tally // by twin
}

func (c *calmRuns) record(t *writes.Tally) { c.twins = append(c.twins, t) }

// twinsOf implements writes.Twins for one drill. It makes the runs that are missing.
type twinsOf struct {
	*calmRuns
	profile *profile.Profile
	run     func(Job) Outcome
}

// longestLoad is the load of the longest drill that does not end with its faults.
const longestLoad = 10 * time.Second

// Twin implements writes.Twins.
func (t twinsOf) Twin(n int64) (*writes.Tally, error) {
	for _, twin := range t.twins {
		if twin.Messages == n || twin.Messages > n && twin.AllOwned() {
			return twin, nil
		}
	}
	if len(t.twins) > 0 && t.twins[len(t.twins)-1].AllOwned() { // so that it serves the later drills too
		if twin, err := t.runTwin(max(n, int64(longestLoad.Seconds()*t.profile.Load.Rate))); err != nil || twin.Messages == n || twin.AllOwned() {
			return twin, err
		}
	}
	return t.runTwin(n)
}

func (t twinsOf) runTwin(n int64) (*writes.Tally, error) {
	twin, err := t.runCalm(fmt.Sprintf("calm-%d", n), n, 0)
	if err == nil {
		t.record(twin)
	}
	return twin, err
}

// Control implements writes.Twins.
func (t twinsOf) Control(twin *writes.Tally) (*writes.Tally, error) {
	if control := t.controls[twin]; control != nil {
		return control, nil
	}
	control, err := t.runCalm(fmt.Sprintf("calm-%d-reversed", twin.Messages), twin.Messages, twin.Messages)
	if err == nil {
		t.controls[twin] = control
	}
	return control, err
}

// runCalm offers the drill's first n messages without its faults, duplicates and invalid messages.
func (t twinsOf) runCalm(name string, n, reversed int64) (tally *writes.Tally, err error) {
	p := *t.profile
	p.Description, p.Faults, p.Thresholds, p.Publish.Replay.Share = "A calm run, whose writes a drill is compared with.", nil, nil, 0
	p.Load.Bad, p.Load.Warmup = nil, 0
	p.Load.Duration = time.Duration((float64(n) + 0.25) / p.Load.Rate * float64(time.Second)).Round(time.Microsecond)
	o := t.run(Job{Name: name, Profile: &p, Nested: true, Pairing: &writes.Pairing{Reversed: reversed, Record: func(t *writes.Tally) { tally = t }}})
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
func (s *Series) pairing(ctx context.Context, suite *Suite, d *ServiceDrill, p *profile.Profile) *writes.Pairing {
	if suite.calm == nil {
		suite.calm = &calmRuns{controls: map[*writes.Tally]*writes.Tally{}}
	}
	switch {
	case !p.ComparesWrites() || d.Name == reordering: // the order decides what its messages write
		return nil
	case d.Name == steadyLoad:
		return &writes.Pairing{Record: func(t *writes.Tally) { suite.calm.twins = []*writes.Tally{t} }} // the last attempt counts
	}
	steady := suite.results[steadyLoad]
	refuses := steady != nil && steady.Messages.WithoutEffect != nil && *steady.Messages.WithoutEffect > 0
	return &writes.Pairing{Refuses: refuses, Twins: twinsOf{suite.calm, p, func(job Job) Outcome {
		s.Logf("drill %s: running %s to compare the writes", d.Name, job.Name)
		return s.Runner.Run(ctx, job, filepath.Join(s.Dir, DirTwins, job.Name))
	}}}
}
