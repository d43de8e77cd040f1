package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"spillway/internal/observe/commits"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/sys/walltime"
	"spillway/internal/validate/effects"
	"spillway/internal/validate/trial"
	"spillway/internal/validate/writes"
)

// DirReferences is the directory of the reference runs that drills are compared with. It is next to
// the directories of the drills.
const DirReferences = "twins"

// referenceRuns keeps the reference runs of a suite.
type referenceRuns struct {
	writes.References // Runs has their tallies, oldest first, and Steady that of steady-load

	effects  *effects.Reference // their effects outside PostgreSQL
	names    map[string]int     // how many directories have each name
	madeLong bool               // one run has been lengthened to serve the later drills too
	making   []*writes.Request  // the reference runs that are in progress
	shared   []*writes.Tally    // the entries of Runs that were made while other lanes could be busy
	slowRate float64            // messages per second of a service that fell far behind in steady-load; otherwise 0
	maxRate  float64            // the rate of all further runs, once the queue has dropped messages of one; otherwise 0
}

// longestLoad is the load duration of the longest drill, apart from those whose load stops once the faults are healed.
const longestLoad = 10 * time.Second

// measureRate sets slowRate if the service is so slow that later drills will get a lower rate, and so fewer messages.
//
// loadSizer.sustainedRate lowers the rate if the median message waited for longer than the load lasted. But it needs
// the result of steady-load, whose audit may ask for a reference run first. So this applies that rule to the commits.
// Hence the factor 3: if a load of 4 s takes 12 s, the median message is due at 2 s and done at 6 s, and waits 4 s.
func (r *referenceRuns) measureRate(steady *writes.Tally) {
	r.slowRate = 0
	if took := steady.Duration(); took > 3*steadyDuration {
		r.slowRate = float64(len(steady.Named)) / took.Seconds()
	}
}

// longestDrill returns how many messages a drill is expected to have at most, if the profile has that rate.
func (r *referenceRuns) longestDrill(rate float64) int64 {
	drillRate := cmp.Or(r.slowRate, max(rate, usualRate)) // the drills of a fast service are sped up to usualRate
	return int64(longestLoad.Seconds() * drillRate)
}

// pairingFor returns the pairing for a drill's database writes, or nil if the drill does not need its rows.
// longerFollows means that a later drill may have more messages than steady-load.
func (s *Series) pairingFor(ctx context.Context, t *task, suite *Suite, d *ServiceDrill, p *profile.Profile, longerFollows bool) *commits.Pairing {
	// Even if a consumer's rows are not compared, they show which calls and mails still wait for a background job.
	rowsExplainEffects := p.ComparesEffects() && p.ReadsCommits() && !p.SendsRequests()
	needsRows := p.ComparesWrites() || rowsExplainEffects
	if !needsRows || d.Name == trial.Reordering { // reordered events may rightly write other rows
		return nil
	}
	runs := &suite.references
	runs.trimToMemoryLimit()
	steady := suite.results[trial.SteadyLoad]
	refusesWithoutFault := steady != nil && result.OrZero(steady.Messages.WithoutEffect) > 0
	pairing := &commits.Pairing{
		Lock:    &s.mu,
		Make:    s.referenceMaker(ctx, t, runs, p, longerFollows),
		Refuses: refusesWithoutFault,
	}
	if runs.Steady != nil {
		pairing.JobEndings = runs.Steady.JobEndings()   // how background jobs mark a row as finished
		pairing.UnnamedTypes = runs.Steady.UnnamedTypes // the types of message that no row names
	}
	if p.ComparesWrites() && !d.unnamed { // an unnamed drill is not reported, so it needs no comparison
		pairing.References = &runs.References
	}
	if d.Name == trial.SteadyLoad {
		pairing.IsSteady = p.ComparesWrites()
		pairing.Record = func(t *writes.Tally) { runs.addSteady(t, p) }
		pairing.Inspect = runs.measureRate
	}
	return pairing
}

// referenceMaker returns the callback with which a drill's audit asks for a reference run, with s.mu held. If another
// lane is already making a suitable run, the callback waits and returns nil, and the audit judges again.
func (s *Series) referenceMaker(ctx context.Context, t *task, runs *referenceRuns, p *profile.Profile, longerFollows bool) func(*writes.Request) (*writes.Tally, error) {
	return func(r *writes.Request) (*writes.Tally, error) {
		defer walltime.Suspend(ctx, walltime.Audit)() // this time does not count as the audit's
		if runs.isMaking(r) {
			s.changed.Wait()
			return nil, nil //nolint:nilnil // see commits.Pairing
		}
		if r.MayBeLonger && longerFollows && !runs.madeLong { // make the run long enough for the later drills too
			runs.madeLong = true
			r = &writes.Request{Order: writes.FirstMessages(max(int64(len(r.Order)), runs.longestDrill(p.Load.Rate)))}
		}
		return s.makeReference(ctx, t, runs, p, r)
	}
}

// makeReference makes a reference run on the lane of a drill, and tells the other lanes of it.
func (s *Series) makeReference(ctx context.Context, t *task, runs *referenceRuns, p *profile.Profile, r *writes.Request) (*writes.Tally, error) {
	name := runs.newDirName(r)
	s.Logf("drill %s: running %s to compare the writes", t.name, name)
	t.announceReference(loadDurationFor(len(r.Order), p.Load.Rate))
	runs.making = append(runs.making, r)
	tally, err := s.runReference(ctx, t.lane, runs, name, p, r)
	runs.making = slices.DeleteFunc(runs.making, func(other *writes.Request) bool { return other == r })
	if errors.Is(err, errTooSlow) {
		runs.TooSlowForSerial = true
		err = nil // the judgement goes on without it
	}
	if tally != nil && !t.alone {
		runs.shared = append(runs.shared, tally)
	}
	s.changed.Broadcast()
	return tally, err
}

// isMaking reports whether a lane is making a run that would serve a request. Order lists the messages of a run. If
// the request accepts a longer run, those messages only need to come first.
func (r *referenceRuns) isMaking(want *writes.Request) bool {
	return slices.ContainsFunc(r.making, func(other *writes.Request) bool {
		order := other.Order
		if want.MayBeLonger {
			order = order[:min(len(order), len(want.Order))]
		}
		return other.Invalid == want.Invalid && other.Serial == want.Serial && slices.Equal(order, want.Order)
	})
}

// dropShared drops the runs that another lane may have affected, so that no failure rests on them.
func (r *referenceRuns) dropShared() {
	r.Runs = slices.DeleteFunc(r.Runs, func(t *writes.Tally) bool { return slices.Contains(r.shared, t) })
	r.shared = nil
}

// mayBeLonger reports whether one of the drills may have more messages than steady-load.
func (s *Suite) mayBeLonger(drills []ServiceDrill) bool {
	return slices.ContainsFunc(drills, func(d ServiceDrill) bool {
		return s.sizer().warmupDuration() > 0 || d.plan(s).duration > steadyDuration
	})
}

// addSteady keeps the last attempt of steady-load. With one instance, it is a reference run too.
func (r *referenceRuns) addSteady(t *writes.Tally, p *profile.Profile) {
	r.Steady = t
	if p.Service.Count <= 1 {
		r.Runs = append(r.Runs, t)
	}
}

// trimToMemoryLimit drops the newest runs while they take more memory than one run may.
func (r *referenceRuns) trimToMemoryLimit() {
	total := 0
	r.Runs = slices.DeleteFunc(r.Runs, func(t *writes.Tally) bool {
		total += t.Bytes
		return total > writes.MaxBytes
	})
	r.shared = slices.DeleteFunc(r.shared, func(t *writes.Tally) bool { return !slices.Contains(r.Runs, t) })
}

// newDirName returns a new directory for a run: calm-N for N messages, with a number if there are several.
func (r *referenceRuns) newDirName(request *writes.Request) string {
	name := fmt.Sprintf("calm-%d", len(request.Order))
	if request.Reversed {
		name += "-reversed"
	}
	if request.Serial {
		name += "-serial"
	}
	if r.names == nil {
		r.names = map[string]int{}
	}
	r.names[name]++
	if n := r.names[name]; n > 1 {
		return fmt.Sprintf("%s-%d", name, n)
	}
	return name
}

var errTooSlow = errors.New("the service is too slow with one message at a time")

// loadDurationFor returns the duration of a constant load with n messages. It adds a quarter of the interval between
// two messages, so that rounding does not change their number.
func loadDurationFor(n int, rate float64) time.Duration {
	return time.Duration((float64(n) + 0.25) / rate * float64(time.Second)).Round(time.Microsecond)
}

// rateWithoutDrops returns a rate at which a run whose queue has dropped messages would have kept up. Otherwise it is 0.
func rateWithoutDrops(m *result.Messages, t *writes.Tally) float64 {
	const utilization = 0.8
	hasDropped := m != nil && result.OrZero(m.Dropped)+result.OrZero(m.DroppedParked) != 0
	if !hasDropped || t == nil || t.Duration() <= 0 {
		return 0
	}
	return utilization * float64(len(t.Named)) / t.Duration().Seconds()
}

// runReference offers some messages of a drill to one instance, without the drill's faults and duplicates.
func (s *Series) runReference(ctx context.Context, lane Runner, runs *referenceRuns, name string, drill *profile.Profile, r *writes.Request) (tally *writes.Tally, err error) {
	p := *drill
	n := len(r.Order)
	p.Description = "A reference run, whose writes a drill is compared with."
	p.Faults = nil
	p.Thresholds = nil
	p.Publish.Replay.Share = 0
	p.Load.Warmup = 0
	p.Load.Rate = min(p.Load.Rate, cmp.Or(runs.maxRate, p.Load.Rate))
	p.Load.Duration = loadDurationFor(n, p.Load.Rate)
	p.Service.Count = 1
	// One instance does the work of all, so the drain grows by the length of a run for each missing instance.
	p.Drain.Timeout += time.Duration(max(0, drill.Service.Count-1)) * (p.Load.Duration + p.Drain.Timeout)
	if !r.Invalid {
		p.Load.Bad = nil
	}
	pairing := &commits.Pairing{Order: r.Order, Record: func(t *writes.Tally) { tally = t }}
	if runs.Steady != nil {
		pairing.UnnamedTypes = runs.Steady.UnnamedTypes
	}
	if r.Serial {
		p.Load.Publishers = 1
		pairing.Serial = &commits.Serial{Committed: r.Committed}
	}
	job := Job{Name: name, Profile: &p, Nested: true, Pairing: pairing, Effects: s.recordingEffects(runs, r.Reversed)}
	o := s.runOn(ctx, lane, job, filepath.Join(s.Dir, DirReferences, name))
	switch rate := rateWithoutDrops(o.Messages, tally); {
	case rate > 0 && p.Load.Rate > runs.maxRate:
		runs.maxRate = cmp.Or(runs.maxRate, rate)
		return s.runReference(ctx, lane, runs, runs.newDirName(r), drill, r)
	case r.Serial && pairing.Serial.GaveUp:
		return nil, errTooSlow
	case tally == nil: // the run calls Record only with a complete tally
		return nil, errors.New(cmp.Or(o.Line(), "not all of its messages and commits were seen"))
	case o.violatedConstraints():
		return nil, errors.New(o.constraintViolations)
	case len(tally.Order) != n:
		return nil, fmt.Errorf("it has %d messages instead of %d; it needs a constant load.rate", len(tally.Order), n)
	default:
		return tally, nil
	}
}
