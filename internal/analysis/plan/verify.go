package plan

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// Verification is a run of the plan's settings beside the prediction for that run.
type Verification struct {
	Directory  string       `json:"directory"` // of the run, relative to the answer
	Run        string       `json:"run"`       // what was run, in words
	Met        bool         `json:"met"`
	Misses     []string     `json:"misses"`
	Rows       []Comparison `json:"rows"`
	Bottleneck string       `json:"bottleneck"` // as the run prints it
}

// Comparison is one figure, predicted and measured; null is no value.
type Comparison struct {
	Name      string   `json:"name"`
	Path      string   `json:"path"` // into result.json
	Predicted *float64 `json:"predicted"`
	Measured  *float64 `json:"measured"`
	Unsure    string   `json:"unsure"` // see Measure
}

const (
	drainPath   = "backlog.drain_seconds"
	goodputPath = "rates.applied_per_second"
)

// Deviation returns the prediction's error as a signed share of the measured value, and false if either is missing.
func (c Comparison) Deviation() (share float64, ok bool) {
	if c.Predicted == nil || c.Measured == nil || *c.Measured == 0 {
		return 0, false
	}
	return (*c.Predicted - *c.Measured) / *c.Measured, true
}

// Cells returns name, predicted value, measured value and error as text.
func (c Comparison) Cells() []string {
	cells := []string{c.Name, "-", "-", "-"}
	for i, x := range []*float64{c.Predicted, c.Measured} {
		if x != nil {
			cells[1+i] = result.ValueText(c.Path, *x)
		}
	}
	if share, ok := c.Deviation(); ok {
		cells[3] = fmt.Sprintf("%+.0f %%", 100*share)
	}
	return cells
}

// Check is the run that verifies a plan.
type Check struct {
	Sets []string // arguments of --set that turn the plan's initial profile into that run

	ask      Ask
	plan     *Plan
	p        *profile.Profile
	forecast *Forecast // nil for a user's service
	part     float64   // of one queue's backlog that is run
}

// Length of a check.
const (
	checkFor          = 30 * time.Second
	checkWarmup       = 2 * time.Second
	checkBeforeOutage = 10 * time.Second
	checkMessages     = 200
	checkHandlerTimes = 10
	checkLongest      = time.Hour
)

// Verifiable reports whether the plan recommends settings that a run can confirm.
func (p *Plan) Verifiable() bool {
	return len(p.Misses) == 0 && len(p.Settings) > 0 && (p.Asked.Backlog == 0 || p.Simulated.DrainSeconds != nil)
}

// NewCheck prepares the run of one work queue of a plan, and predicts it. ask, p and c are those of Make; c is nil for a user's service.
// length is that of the load: after the outage, or until the backlog has drained. 0 chooses one.
func NewCheck(plan *Plan, ask Ask, p *profile.Profile, c *Calibration, length time.Duration) (*Check, error) {
	if !plan.Verifiable() {
		return nil, fmt.Errorf("%w: there are no settings to verify", ErrAsk)
	}
	k := &Check{ask: ask, plan: plan}
	k.Sets = append(plan.Sets(), k.load(p, length)...)
	var err error
	if k.p, err = changed(p, k.Sets); err != nil {
		return nil, fmt.Errorf("the run that verifies it %w: %w", ErrAsk, err)
	}
	if c != nil {
		k.forecast, err = Predict(k.p, c, FinalEvents)
	}
	return k, err
}

// Length returns how long the load of the check lasts.
func (k *Check) Length() time.Duration { return k.p.Load.Warmup + k.p.Load.Duration }

// load returns the settings of the load, without those that the user has set.
func (k *Check) load(p *profile.Profile, length time.Duration) (sets []string) {
	asked := &k.plan.Asked
	queues := float64(asked.Stacks * asked.Queues)
	rate, warmup, backlog, faults := k.ask.Rate/queues, checkWarmup, 0.0, "[]"
	usual := max(checkFor, seconds(checkHandlerTimes*meanWork(p)))
	switch {
	case k.ask.Backlog > 0:
		drain := *k.plan.Simulated.DrainSeconds
		k.part = min(1, max(cmp.Or(length, usual).Seconds()/drain, checkMessages*queues/float64(k.ask.Backlog))) // a run of too few messages is invalid
		backlog, warmup = math.Ceil(k.part*float64(k.ask.Backlog)/queues), 0
		length = seconds(drainReserve*k.part*drain) + checkWarmup
		if rate > 0 { // only the load on top has confirm latencies
			length = max(length, seconds(min(checkMessages/rate, checkLongest.Seconds())))
		}
	case k.ask.Outage > 0:
		faults = fmt.Sprintf("[{kind: %s, from: %s, for: %s}]", profile.FaultPostgresStop, checkBeforeOutage, k.ask.Outage)
		length = checkBeforeOutage + k.ask.Outage + cmp.Or(length, loadAfter*k.ask.Outage+usual)
	default:
		length = cmp.Or(length, max(usual, seconds(min(checkMessages/rate, checkLongest.Seconds()))))
	}
	thresholds := make([]string, len(k.ask.SLOs))
	for i, t := range k.ask.SLOs {
		thresholds[i] = strconv.Quote(t.Text)
	}
	sets = []string{
		"load.mode=open", "load.shape=[]", "load.arrivals=" + asked.Arrivals, "load.rate=" + plainNumber(rate), "load.backlog=" + plainNumber(backlog),
		"load.warmup=" + warmup.String(), "load.duration=" + max(time.Second, length.Round(time.Second)).String(), "faults=" + faults,
		"thresholds=[" + strings.Join(thresholds, ", ") + "]", "expect.parked=any", "seed=1", // the prediction has the same messages as the run
		"drain.timeout=" + max(p.Drain.Timeout, p.Topology.LongestDelay()+usual).Round(time.Second).String(),
	}
	if k.ask.Size > 0 && k.ask.Size != p.Load.Size {
		sets = append(sets, "load.size="+strconv.Itoa(k.ask.Size))
	}
	return slices.DeleteFunc(sets, func(set string) bool {
		path, _, _ := strings.Cut(set, "=")
		return k.ask.fixed(path)
	})
}

// drainReserve is the factor by which the load outlasts the predicted drain, so that a slower one is measured, too.
const drainReserve = 1.3

// Judge compares the run with the prediction, and lets the run decide the plan.
func (k *Check) Judge(r *result.Result, directory string) {
	v := &Verification{Directory: directory, Run: k.describe(), Rows: k.rows(r), Bottleneck: r.Bottleneck.String()}
	outcomes := result.Evaluate(k.ask.SLOs, r)
	v.Misses = append(k.misses(r, v.Rows), missedObjectives(outcomes, "measured")...)
	v.Met = len(v.Misses) == 0
	plan, c := k.plan, &k.plan.Certainty
	c.Reasons = slices.DeleteFunc(c.Reasons, func(reason string) bool { return reason == plan.Undecided })
	undecided := plan.Undecided
	plan.Verification, plan.Met, plan.Undecided, plan.Misses = v, v.Met, "", v.Misses
	for i := range plan.Objectives {
		plan.Objectives[i].OK = outcomes[i].OK
	}
	if v.Met && k.ask.Queues == 1 {
		k.markTested()
	}
	for _, row := range v.Rows {
		if share, ok := row.Deviation(); ok && math.Abs(share) > told {
			c.doubt("the prediction of %s was off by %s", row.Name, percent(math.Abs(share)))
		}
	}
	switch {
	case !v.Met:
		c.Level = Poor
	case len(c.Reasons) > 0:
		c.Level = Fair
	default:
		c.Level = Good
	}
	if v.Met && undecided != "" && k.ask.Queues > 1 { // the run had only a share of the servers' load
		plan.leaveOpen(undecided)
	}
}

// markTested removes the warnings about rates that the run has reached.
func (k *Check) markTested() {
	reached, workers := k.ask.Rate, k.p.Workers.Count
	if k.p.Service.Given() {
		workers = k.p.Service.Count
	}
	for i := range k.plan.Drain {
		if row := &k.plan.Drain[i]; row.Workers <= workers {
			row.Measured, reached = true, max(reached, row.RatePerSecond)
		}
	}
	k.plan.Limits = slices.DeleteFunc(k.plan.Limits, func(l Limit) bool { return l.What == untested && l.RatePerSecond < reached })
}

func (k *Check) describe() string {
	l := &k.p.Load
	text := fmt.Sprintf("%s for %s", perSecond(l.Rate), span(l.Duration.Seconds()))
	if l.Backlog > 0 {
		text = fmt.Sprintf("a backlog of %s messages, and %s", count(float64(l.Backlog)), text)
	}
	if n := k.plan.Asked.Stacks * k.plan.Asked.Queues; n > 1 {
		text += fmt.Sprintf(", on one of the %d work queues", n)
	}
	return text
}

// rows returns the figures to compare: the usual ones, and that of each objective.
func (k *Check) rows(r *result.Result) []Comparison {
	if k.ask.Backlog > 0 {
		row := Comparison{Name: "drain time", Path: drainPath, Measured: numberAt(r, drainPath)}
		if k.forecast != nil {
			row.Predicted, row.Unsure = numberAt(k.forecast.Result, drainPath), k.forecast.unsure[drainPath]
		} else if whole := k.plan.Simulated.DrainSeconds; whole != nil {
			row.Predicted = result.Number(k.part * *whole)
		}
		return []Comparison{row}
	}
	rows := []Comparison{
		{Name: "goodput/s", Path: goodputPath},
		{Name: "sojourn p50", Path: "latency_seconds.sojourn.p50"},
		{Name: "sojourn p99", Path: "latency_seconds.sojourn.p99"},
	}
	if k.ask.Outage > 0 {
		rows = append(rows, Comparison{Name: "oldest message", Path: "oldest_age_seconds.unsettled.max"}, Comparison{Name: "recovery", Path: "retry_storm.recovery_seconds"})
	}
	for _, t := range k.ask.SLOs {
		if !slices.ContainsFunc(rows, func(row Comparison) bool { return row.Path == t.Path }) && t.Word == "" {
			rows = append(rows, Comparison{Name: t.Path, Path: t.Path})
		}
	}
	for i := range rows {
		row := &rows[i]
		if row.Measured = numberAt(r, row.Path); k.forecast != nil {
			row.Predicted, row.Unsure = numberAt(k.forecast.Result, row.Path), k.forecast.unsure[row.Path]
		}
	}
	if k.forecast == nil {
		rows[0].Predicted, rows[0].Measured = r.Rates.Offered, cmp.Or(r.Rates.Applied, r.Rates.Settled)
	}
	return rows
}

// keepsUp is the share of the predicted goodput below which the run did not keep up.
const keepsUp = 0.95

// misses returns what the run missed of that which goes without saying. The first row is the drain time or the goodput.
func (k *Check) misses(r *result.Result, rows []Comparison) []string {
	out := []string{}
	switch first := rows[0]; {
	case k.ask.Backlog > 0:
		out = append(out, missedDrain(k.wholeDrain(r, first), k.ask.Within)...)
	case first.Predicted != nil && (first.Measured == nil || *first.Measured < keepsUp**first.Predicted):
		out = append(out, fmt.Sprintf("the run did not keep up: goodput was %s/s, not %s/s", first.Cells()[2], first.Cells()[1]))
	}
	for _, n := range []struct {
		messages int64
		what     string
	}{{r.Messages.Shed, "were never sent"}, {r.Messages.QueuedAtEnd, "were still queued at the end"}, {exhausted(r), "were parked after their last retry"}} {
		if n.messages > 0 {
			out = append(out, count(float64(n.messages))+" messages "+n.what)
		}
	}
	return out
}

// wholeDrain returns how long the whole backlog takes, by the part that was run; nil if that did not drain under load.
func (k *Check) wholeDrain(r *result.Result, row Comparison) *float64 {
	if row.Measured == nil || row.Predicted == nil || r.Backlog.OutlastedLoad && *row.Measured > drainReserve**row.Predicted {
		return nil
	}
	if k.part == 1 {
		return row.Measured
	}
	return result.Number(*k.plan.Simulated.DrainSeconds * *row.Measured / *row.Predicted)
}

func plainNumber(x float64) string { return strconv.FormatFloat(x, 'f', -1, 64) }
