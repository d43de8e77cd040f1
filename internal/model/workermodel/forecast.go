package workermodel

import (
	"fmt"
	"time"

	"spillway/internal/model"
	"spillway/internal/model/sim"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/loadgen/arrival"
)

// Forecast is the predicted result of running a profile. Predicts reports which metrics are filled
// in.
type Forecast struct {
	Result    *result.Result
	FirstRun  *sim.Result       // raw outcome of the first simulated run
	Missing   []string          // settings and faults of the profile that the model ignores
	Uncertain map[string]string // why a prediction is uncertain, by metric path
	System    *System           // as simulated in the first run
	Timings   []*sim.Timing     // by class, each from the run in which its oldest age was the median
	Start     float64           // seconds into the request's varying traffic at which the simulated part begins
	how       simulator         // with which the first run was made
	profile   *profile.Profile  // of the first run, with the load and the faults as simulated

	// Min and Max hold the range of each metric over the simulated runs. They are nil if only one
	// run was simulated.
	Min, Max *result.Result
}

// Number of simulated runs in a forecast. The range of n runs contains the next one with
// probability (n-1)/(n+1), which is 90 % for 19 runs.
const (
	minRuns       = 5
	maxRuns       = 19
	allRunsEvents = 2e6 // maximum events of all runs together, which take a few tenths of a second
)

// Predict simulates a profile on the calibrated servers up to 19 times and returns the median of
// each metric. A system with too many events is simulated once, since large systems vary little
// between runs. events limits the size of each simulation, as in Simulate.
func Predict(p *profile.Profile, c *Calibration, events float64) (*Forecast, error) {
	f, err := simulator{}.repeat(p, c, events, maxRuns)
	if err != nil {
		return nil, err
	}
	f.Missing = append(f.Missing, model.IgnoredKeys(p, c.MeasuredProfile)...)
	err = f.findUncertain(p, c.ForNetwork(p), events)
	return f, err
}

// PredictBriefly is Predict with fewer events and runs. It does not say what is uncertain or ignored.
func PredictBriefly(p *profile.Profile, c *Calibration) (*Forecast, error) {
	return simulator{}.repeat(p, c, model.SearchEvents, minRuns)
}

// simulator holds the options of a simulation. The zero value simulates the profile's own load.
type simulator struct {
	coarse        bool          // one message may stand for a bundle of real ones, which is faster but spoils the percentiles
	traffic       arrival.Shape // if not nil, it replaces the profile's load
	duringBacklog bool          // latencies are those of the messages that arrive until the backlog has drained
	start         float64       // where traffic begins within the request's whole traffic, in seconds
	maxDelay      time.Duration // see sim.Config.MaxDelay
	warmup        time.Duration // latencies are those of later messages, even if the profile's warm-up is shorter
}

// repeat simulates up to the given number of runs, and aggregates them. It returns the first run alone if the system
// had to be scaled down, or if fewer than minRuns are requested or fit into allRunsEvents.
func (how simulator) repeat(p *profile.Profile, c *Calibration, events, runs float64) (*Forecast, error) {
	first, err := how.once(p, c, 0, events)
	if err != nil {
		return nil, err
	}

	affordableRuns := allRunsEvents / float64(max(1, first.FirstRun.Events))
	n := int(min(runs, affordableRuns))
	wasScaledDown := first.FirstRun.Slices > 1
	if n < minRuns || wasScaledDown {
		return first, nil
	}

	others, err := model.Map(model.Indexes(n)[1:], func(replicate int) (*Forecast, error) { return how.once(p, c, replicate, events) })
	if err != nil {
		return nil, err
	}

	results := []*result.Result{first.Result}
	timings := [][]*sim.Timing{first.Timings}
	for _, f := range others {
		results = append(results, f.Result)
		timings = append(timings, f.Timings)
	}

	first.Timings = medianTimings(timings)
	err = first.aggregateRuns(results)
	return first, err
}

// Simulate simulates one run. replicate numbers the repetitions, and the same number gives the same
// run. If the profile has a seed, all replicates have the same messages, as real runs do. A system
// that needs more than events simulation events is scaled down; see sim.RunSlice.
func Simulate(p *profile.Profile, c *Calibration, replicate int, events float64) (*Forecast, error) {
	return simulator{}.once(p, c, replicate, events)
}

func (how simulator) once(p *profile.Profile, c *Calibration, replicate int, events float64) (*Forecast, error) {
	if p.Seed == 0 { // the profile has no seed, so each replicate gets other messages
		seeded := *p
		seeded.Seed = uint64(replicate) + 1
		p = &seeded
	}

	if p.Service.Configured() {
		return nil, fmt.Errorf("profile %s %w: it is for %w", p.Name, model.ErrRequest, errOwnService)
	}
	if err := c.CheckBroker(p); err != nil {
		return nil, err
	}

	s, err := systemOf(p, c.ForNetwork(p))
	if err != nil {
		return nil, err
	}

	s.Replicate = uint64(replicate)
	if events <= model.FluidEvents { // more samples would cost as much as its messages
		const fluidSteps = 4000
		s.Step = max(s.Step, p.Load.Duration/fluidSteps)
	}
	s.MaxDelay = how.maxDelay
	s.Warmup = max(s.Warmup, how.warmup)
	s.MeasuresBacklogOnly = how.duringBacklog

	if how.traffic != nil {
		s.Load = how.traffic
		s.HasConstantRate = false
	}

	run := sim.RunSlice
	if how.coarse {
		run = sim.RunCoarse
	}

	scaleDownBy := s.estimateEvents(p) / events // 4 simulates a quarter of the workers and the load; 1 or less, all
	if s.RowOf != nil {                         // each attempt has a further event, for its lock
		scaleDownBy *= 1.5
	}

	o, err := run(s.Config, scaleDownBy)
	if err != nil {
		return nil, err
	}

	r := s.resultOf(p, o)
	s.addClassResults(r, p, o)
	s.addUnhandled(r, p, o)
	return &Forecast{Result: r, FirstRun: o, Missing: s.ignoredFaults, System: s, Timings: o.Timings, Start: how.start, how: how, profile: p}, nil
}

// Measures returns the predicted metrics that have a value, in the order of result.json.
func (f *Forecast) Measures() []model.Measure {
	out := []model.Measure{}
	for _, path := range withClassPaths(result.Paths(), f.System.Classes) {
		if !model.Predicts(path) {
			continue
		}

		if x := model.NumberAt(f.Result, path); x != nil {
			out = append(out, model.Measure{
				Path:     path,
				Value:    *x,
				Least:    model.NumberAt(f.Min, path),
				Greatest: model.NumberAt(f.Max, path),
				Unsure:   f.Uncertain[path],
			})
		}
	}

	return out
}

// LoadEnd returns when the simulated load ends.
func (f *Forecast) LoadEnd() time.Duration {
	if f.System.Load == nil { // a backlog without new messages
		return f.FirstRun.End
	}
	return f.System.Load.Span()
}

// SimulationEnd returns the end of the load or of the drain after it, whichever is later.
func (f *Forecast) SimulationEnd() time.Duration { return max(f.LoadEnd(), f.FirstRun.End) }

// OutageEnd returns when the request's outage ends, which is the only one that a plan simulates.
func (f *Forecast) OutageEnd() time.Duration {
	return f.System.Outages[0].From + f.System.Outages[0].For
}

// SharesMomentsWith reports whether another forecast, which may be nil, begins at the same moment of the traffic and has the
// same outage. Each has chosen those that are worst for its own settings.
func (f *Forecast) SharesMomentsWith(other *Forecast) bool {
	if other == nil || other.Start != f.Start {
		return false
	}
	return len(f.System.Outages) == 0 || other.OutageEnd() == f.OutageEnd()
}

// RepeatWith simulates the load and the outage of the forecast once more, with the settings of another model.
func (f *Forecast) RepeatWith(m *Model) (*Forecast, error) {
	p := *m.withoutSpare().Profile
	p.Load.Warmup = f.profile.Load.Warmup
	p.Load.Duration = f.profile.Load.Duration
	p.Faults = f.profile.Faults
	return f.how.once(&p, m.Calibration, 0, model.SearchEvents)
}
