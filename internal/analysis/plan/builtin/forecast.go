package builtin

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/sim"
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
	uncertain map[string]string // why a prediction is uncertain, by metric path
	system    *system           // as simulated in the first run
	timings   []*sim.Timing     // by class, each from the run in which its oldest age was the median
	start     float64           // seconds into the request's varying traffic at which the simulated part begins
	how       simulator         // with which the first run was made
	profile   *profile.Profile  // of the first run, with the load and the faults as simulated

	// Min and Max hold the range of each metric over the simulated runs. They are nil if only one
	// run was simulated.
	Min, Max *result.Result
}

// predictedPrefixes lists the path prefixes that a forecast fills in. All other counters are zero,
// and such a zero must not satisfy a threshold.
var predictedPrefixes = []string{
	"messages.offered", "messages.applied", "messages.refused", "messages.parked", "messages.delivered", "messages.retries_scheduled",
	"messages.queued_at_end", "rates.offered_per_second", "rates.applied_per_second", "latency_seconds.sojourn.",
	"oldest_age_seconds.work.", "oldest_age_seconds.unsettled.", "retry_storm.", "signals.breaker_opens", "signals.breaker_open_seconds",
	plan.DrainPath,
}

// Predicts reports whether forecasts include the metric at a path in result.json. A prefix must match whole words:
// "messages.parked" covers "messages.parked_by_reason", but would not cover "messages.parkedx". A class has
// those of the metrics that a run measures for it.
func Predicts(path string) bool {
	_, path = result.SplitClass(path)
	return slices.ContainsFunc(predictedPrefixes, func(prefix string) bool {
		rest, hasPrefix := strings.CutPrefix(path, prefix)
		if !hasPrefix {
			return false
		}
		if isWholeSection := strings.HasSuffix(prefix, "."); isWholeSection {
			return true
		}
		return rest == "" || rest[0] == '.' || rest[0] == '_'
	})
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
	f.Missing = append(f.Missing, plan.IgnoredKeys(p, c.measuredProfile)...)
	err = f.findUncertain(p, c.forNetwork(p), events)
	return f, err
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

	results := []*result.Result{first.Result}
	timings := [][]*sim.Timing{first.timings}
	for replicate := 1; replicate < n; replicate++ {
		f, err := how.once(p, c, replicate, events)
		if err != nil {
			return nil, err
		}
		results = append(results, f.Result)
		timings = append(timings, f.timings)
	}

	first.timings = medianTimings(timings)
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
		return nil, fmt.Errorf("profile %s %w: it is for %w", p.Name, plan.ErrRequest, errOwnService)
	}
	if err := c.checkBroker(p); err != nil {
		return nil, err
	}

	s, err := systemOf(p, c.forNetwork(p))
	if err != nil {
		return nil, err
	}

	s.Replicate = uint64(replicate)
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
	return &Forecast{Result: r, FirstRun: o, Missing: s.ignoredFaults, system: s, timings: o.Timings, start: how.start, how: how, profile: p}, nil
}

// Measures returns the predicted metrics that have a value, in the order of result.json.
func (f *Forecast) Measures() []plan.Measure {
	out := []plan.Measure{}
	for _, path := range withClassPaths(result.Paths(), f.system.Classes) {
		if !Predicts(path) {
			continue
		}

		if x := plan.NumberAt(f.Result, path); x != nil {
			out = append(out, plan.Measure{
				Path:     path,
				Value:    *x,
				Least:    plan.NumberAt(f.Min, path),
				Greatest: plan.NumberAt(f.Max, path),
				Unsure:   f.uncertain[path],
			})
		}
	}

	return out
}

// evaluatePredicted judges thresholds by a predicted result. One whose metric has no value is missed: the simulation
// runs to its end, so what it has not seen, such as a recovery, does not happen.
func evaluatePredicted(slos []profile.Threshold, r *result.Result) []result.ThresholdOutcome {
	out := result.Evaluate(slos, plan.WithAllowedParked(r, slos))
	for i, t := range slos {
		lacksValue := out[i].Undecided && out[i].UndecidedBy != result.ByRecovery
		if lacksValue || !Predicts(t.Path) {
			out[i] = result.ThresholdOutcome{Expression: t.Text, Word: out[i].Word}
		}
	}
	return out
}
