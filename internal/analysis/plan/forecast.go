package plan

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"spillway/internal/analysis/plan/sim"
	"spillway/internal/measure/storm"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Forecast is what a run of a profile is expected to leave: a result, of which Predicts says what is filled.
type Forecast struct {
	Result  *result.Result
	Outcome *sim.Outcome      // of the first of the runs that were simulated
	Missing []string          // settings and faults of the profile that the model ignores
	unsure  map[string]string // by path: why a measure cannot be known

	// Least and Greatest have the ends between which chance moves each measure. They are nil if only one run was simulated.
	Least, Greatest *result.Result
}

// predicted lists what a forecast fills of a result, by the beginnings of paths. A result has zeros where nothing was counted, and
// a zero that nobody predicted must not meet a threshold.
var predicted = []string{
	"messages.offered", "messages.applied", "messages.refused", "messages.parked", "messages.delivered", "messages.retries_scheduled",
	"messages.queued_at_end", "rates.offered_per_second", "rates.applied_per_second", "latency_seconds.sojourn.",
	"oldest_age_seconds.work.", "oldest_age_seconds.unsettled.", "retry_storm.", "signals.breaker_opens", "signals.breaker_open_seconds",
	drainPath,
}

// Predicts reports whether a forecast has the measure at a path into result.json.
func Predicts(path string) bool {
	return slices.ContainsFunc(predicted, func(known string) bool {
		return path == known || strings.HasPrefix(path, known) && (strings.HasSuffix(known, ".") || path[len(known)] == '.' || path[len(known)] == '_')
	})
}

// How many runs a forecast is made of. The least and the greatest of n hold the next one in n - 1 of n + 1 cases: 19 runs in nine of ten.
const (
	fewestRuns = 5
	mostRuns   = 19
	runsEvents = 2e6 // of all, some tenths of a second
)

// Predict plays a profile through on servers as they were measured, up to 19 times. Each measure is that of the run in the middle. A system
// with too many events for that is played once: what many messages do is hardly left to chance. events is as for Play.
func Predict(p *profile.Profile, c *Calibration, events float64) (*Forecast, error) {
	f, err := predict(p, c, events, mostRuns)
	if err != nil {
		return nil, err
	}
	f.Missing = append(f.Missing, ignored(p, c.measured)...)
	err = f.findUnsure(p, c.at(p), events)
	return f, err
}

func predict(p *profile.Profile, c *Calibration, events, most float64) (*Forecast, error) {
	first, err := Play(p, c, 0, events)
	if err != nil {
		return nil, err
	}
	n := int(min(most, runsEvents/float64(max(1, first.Outcome.Events))))
	if n < fewestRuns || first.Outcome.Slices > 1 {
		return first, nil
	}
	all := []*result.Result{first.Result}
	for turn := 1; turn < n; turn++ {
		f, err := Play(p, c, turn, events)
		if err != nil {
			return nil, err
		}
		all = append(all, f.Result)
	}
	err = first.spread(all)
	return first, err
}

// Play plays one run through: the same turn gives the same run. Runs of a profile with a seed have their messages in common, as real ones
// have. events bounds how finely it is played; see sim.RunSlice.
func Play(p *profile.Profile, c *Calibration, turn int, events float64) (*Forecast, error) {
	if p.Seed == 0 {
		own := *p
		own.Seed = uint64(turn) + 1
		p = &own
	}
	if p.Service.Given() {
		return nil, fmt.Errorf("profile %s %w: it is for %w", p.Name, ErrAsk, errOwnService)
	}
	if p.Broker != profile.BrokerRabbitMQ {
		return nil, fmt.Errorf("profile %s %w: it is for %w", p.Name, ErrAsk, errOtherBroker)
	}
	s, err := systemOf(p, c.at(p))
	if err != nil {
		return nil, err
	}
	s.Turn = uint64(turn)
	o, err := sim.RunSlice(s.Config, s.events()/events) // a part of the system if need be
	if err != nil {
		return nil, err
	}
	return &Forecast{Result: s.resultOf(p, o), Outcome: o, Missing: s.missing}, nil
}

// resultOf fills the measures of a result, as a run defines them.
func (s *system) resultOf(p *profile.Profile, o *sim.Outcome) *result.Result {
	r := &result.Result{}
	r.Messages = result.Messages{
		Offered: o.Offered, Applied: o.Applied, Refused: o.Refused, Parked: o.ParkedInAll(), Delivered: o.Deliveries,
		RetriesScheduled: o.Retries, QueuedAtEnd: o.Left, ParkedByReason: make(map[string]int64),
	}
	for reason, n := range o.Parked {
		r.Messages.ParkedByReason[string(reason)] = n
	}
	loadEnd := p.Load.Warmup + p.Load.Duration
	r.Rates.Offered = s.perSecond(o, p.Load.Warmup, loadEnd, func(x *sim.Step) int64 { return x.Arrived })
	r.Rates.Applied = s.perSecond(o, p.Load.Warmup, loadEnd, func(x *sim.Step) int64 { return x.Applied })
	r.Latency.Sojourn = sojournOf(o)
	r.OldestAge.Work = ageOf(o, func(x *sim.Step) time.Duration { return x.WorkAge })
	r.OldestAge.Unsettled = ageOf(o, func(x *sim.Step) time.Duration { return x.Age })
	r.Signals.BreakerOpens, r.Signals.BreakerOpenSeconds = o.BreakerOpens, result.Seconds(o.BreakerOpen)
	if s.Backlog > 0 {
		r.Backlog = &result.Backlog{Messages: s.Backlog}
		if o.Drained > 0 {
			r.Backlog.DrainSeconds = result.Seconds(o.Drained)
		}
	}
	if len(s.Outages) > 0 {
		r.RetryStorm = s.worstStorm(o, loadEnd)
	}
	return r
}

// levelsAt returns the step that ends at an instant. After the last event nothing is left, and no step either.
func levelsAt(o *sim.Outcome, at time.Duration) sim.Step {
	if i := int(at/o.Step) - 1; i < len(o.Steps) {
		return o.Steps[i]
	}
	return sim.Step{}
}

// perSecond returns the mean rate of a count over [from, until).
func (s *system) perSecond(o *sim.Outcome, from, until time.Duration, of func(*sim.Step) int64) *float64 {
	sum := int64(0)
	first, end := int(from/o.Step), min(int(until/o.Step), len(o.Steps))
	for i := first; i < end; i++ {
		sum += of(&o.Steps[i])
	}
	return result.Number(float64(sum) / (until - from).Seconds())
}

// sojournOf returns the time from due to done.
func sojournOf(o *sim.Outcome) *result.Latency {
	h := o.Sojourn
	if h.TotalCount() == 0 {
		return nil
	}
	seconds := func(ns int64) float64 { return time.Duration(ns).Seconds() }
	at := func(q float64) float64 { return seconds(h.ValueAtPercentile(q)) }
	return &result.Latency{
		Count: h.TotalCount(), Min: seconds(h.Min()), Mean: seconds(int64(h.Mean())), P50: at(50), P90: at(90), P95: at(95),
		P99: at(99), P999: at(99.9), Max: seconds(h.Max()),
	}
}

// ageOf returns the quantiles of an age over all steps until the last message was through.
func ageOf(o *sim.Outcome, of func(*sim.Step) time.Duration) *result.Age {
	n := min(int(o.End/o.Step)+1, len(o.Steps))
	ages := make([]time.Duration, n)
	for i := range ages {
		ages[i] = of(&o.Steps[i])
	}
	end := ages[n-1]
	slices.Sort(ages)
	rank := func(percent int) float64 { return ages[(n*percent+99)/100-1].Seconds() }
	return &result.Age{P50: rank(50), P99: rank(99), Max: ages[n-1].Seconds(), End: end.Seconds()}
}

// worstStorm measures each outage as a run does, and returns the one that took longest; see internal/measure/storm.
func (s *system) worstStorm(o *sim.Outcome, loadEnd time.Duration) result.Storm {
	series := seriesOf(o)
	var worst result.Storm
	windows := make([]storm.Window, len(s.Outages))
	for i, outage := range s.Outages {
		windows[i] = storm.Window{Start: outage.From, End: outage.From + outage.For, LoadEnd: loadEnd, RunEnd: o.End, Drained: o.Left == 0}
	}
	for _, m := range storm.AnalyseAll(series, windows) {
		found := result.Storm{
			Amplification:     result.Number(float64(o.Deliveries) / float64(max(1, o.Offered))),
			BaselinePerSecond: result.Number(m.BaselinePerSecond), PeakReturnsPerSecond: result.Number(m.PeakReturnsPerSecond),
			Synchronisation: result.Number(m.Synchronisation), DebtMax: result.Number(float64(m.DebtMax)),
			AreaMessages: result.Number(m.AreaMessages), Outcome: string(m.Outcome),
		}
		if m.Back() {
			found.RecoverySeconds = result.Seconds(m.Recovery)
		}
		if worst.Outcome == "" || worst.RecoverySeconds != nil && (found.RecoverySeconds == nil || *found.RecoverySeconds > *worst.RecoverySeconds) {
			worst = found
		}
	}
	return worst
}

// seriesOf turns an outcome into the bins and samples of a run.
func seriesOf(o *sim.Outcome) storm.Series {
	out := storm.Series{Width: o.Bin, Arrivals: o.Arrived, Returns: o.Returned, Goodput: make([]int, len(o.Steps)*int(o.Step)/int(time.Second)+1)}
	for i := range o.Steps {
		step := &o.Steps[i]
		out.Goodput[time.Duration(i)*o.Step/time.Second] += int(step.Applied)
		out.Samples = append(out.Samples, storm.Sample{At: step.At, Age: step.Age, Debt: int(step.Waiting)})
	}
	return out
}

// Measure is one number of a forecast. Least and Greatest are the ends between which chance moves it: null where only one run was
// simulated, or for what may never come.
type Measure struct {
	Path     string   `json:"path"` // into result.json
	Value    float64  `json:"value"`
	Least    *float64 `json:"least"`
	Greatest *float64 `json:"greatest"`
	Unsure   string   `json:"unsure"` // why a run may differ from Value by more than 15 %; "" if the model knows no reason
}

// Between returns what a plan says of a measure: twice the value or, where chance moves that by more than 15 %, the ends. What may never
// come has an infinite one.
func (m Measure) Between() (from, to float64) { return between(m.Value, m.Least, m.Greatest) }

// Text writes that.
func (m Measure) Text() string {
	from, to := m.Between()
	return betweenText(from, to, func(x float64) string { return result.ValueText(m.Path, x) })
}

// Measures returns what a forecast says, as far as it says something, in the order of result.json.
func (f *Forecast) Measures() []Measure {
	out := []Measure{}
	for _, path := range result.Paths() {
		if x := numberAt(f.Result, path); x != nil && Predicts(path) {
			out = append(out, Measure{path, *x, numberAt(f.Least, path), numberAt(f.Greatest, path), f.unsure[path]})
		}
	}
	return out
}

// judge holds thresholds against a forecast.
func (f *Forecast) judge(slos []profile.Threshold) []result.ThresholdOutcome {
	return judge(slos, f.Result)
}

// judge holds thresholds against a predicted result. One on a measure that is not predicted has no samples, and so does not hold.
func judge(slos []profile.Threshold, r *result.Result) []result.ThresholdOutcome {
	out := result.Evaluate(slos, r)
	for i, t := range slos {
		if !Predicts(t.Path) {
			out[i].Observed, out[i].OK = nil, false
		}
	}
	return out
}

func met(outcomes []result.ThresholdOutcome) bool {
	return !slices.ContainsFunc(outcomes, func(o result.ThresholdOutcome) bool { return !o.OK })
}
