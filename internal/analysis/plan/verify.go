package plan

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Verification compares a real run of the plan's settings with the prediction for that run.
type Verification struct {
	Directory  string       `json:"directory"` // directory of the run, relative to answer.json
	Run        string       `json:"run"`       // description of the run
	Met        bool         `json:"met"`
	Misses     []string     `json:"misses"`
	Rows       []Comparison `json:"rows"`
	Bottleneck string       `json:"bottleneck"` // the run's bottleneck, as the run prints it
}

// Comparison is the predicted and the measured value of one figure. Either may be null.
type Comparison struct {
	Name      string   `json:"name"`
	Path      string   `json:"path"` // path in result.json
	Predicted *float64 `json:"predicted"`
	Measured  *float64 `json:"measured"`
	Unsure    string   `json:"unsure"` // see Measure.Unsure
}

// Deviation returns the prediction's signed error relative to the measured value. ok is false if
// either value is missing.
func (c Comparison) Deviation() (share float64, ok bool) {
	if c.Predicted == nil || c.Measured == nil || *c.Measured == 0 {
		return 0, false
	}
	return (*c.Predicted - *c.Measured) / *c.Measured, true
}

// Cells returns name, predicted value, measured value and error as text.
func (c Comparison) Cells() []string {
	cells := []string{cmp.Or(result.NameOf(c.Path), c.Name), "-", "-", "-"}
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
	Sets []string // --set arguments that turn the plan's initial profile into this run

	req          Request
	plan         *Plan
	p            *profile.Profile
	forecast     *Forecast // nil for a user's service
	scale        float64   // factor by which the run shortens the request's outage and the plan's delays; 1 if it does not
	backlogShare float64   // fraction of one queue's backlog that the run drains
}

// Durations and sizes of a verification run. By default the load lasts checkDuration, or
// checkHandlerTimes times the handlers' mean work time if that is longer. At a low rate it is
// lengthened to offer minCheckMessages, up to maxCheckDuration.
const (
	checkDuration     = 30 * time.Second
	checkWarmup       = 2 * time.Second
	checkBeforeOutage = 10 * time.Second
	minCheckMessages  = 200
	checkHandlerTimes = 10
	maxCheckDuration  = time.Hour
)

// Verifiable reports whether the plan recommends settings that a run can confirm.
func (p *Plan) Verifiable() bool {
	return len(p.Misses) == 0 && len(p.Settings) > 0 && (p.Asked.Backlog == 0 || p.Simulated.DrainSeconds != nil)
}

// NewCheck prepares and predicts a run of one of the plan's work queues. req, p and c are as for
// Build; c is nil for a user's service. length is how long the load lasts, or 0 for a default. With
// an outage it counts from the end of the outage. With a backlog it is the intended drain time, to
// which the backlog is scaled down.
func NewCheck(plan *Plan, req Request, p *profile.Profile, c *Calibration, length time.Duration) (*Check, error) {
	if !plan.Verifiable() {
		return nil, fmt.Errorf("%w: there are no settings to verify", ErrRequest)
	}
	ch := &Check{req: req, plan: plan}
	planned, err := WithSets(p, plan.Sets())
	if err == nil {
		shortening := ch.shorten(planned)
		ch.Sets = slices.Concat(plan.Sets(), shortening, ch.loadSets(planned, length))
		ch.p, err = WithSets(p, ch.Sets)
	}
	if err != nil {
		return nil, fmt.Errorf("the verification run %w: %w", ErrRequest, err)
	}
	if c != nil {
		ch.forecast, err = Predict(ch.p, c, FinalEvents)
	}
	return ch, err
}

// Overrides returns Sets.
func (ch *Check) Overrides() []string { return ch.Sets }

// Length returns how long the load of the check lasts.
func (ch *Check) Length() time.Duration { return ch.p.Load.Warmup + ch.p.Load.Duration }

// loadSets returns the --set arguments for the load, omitting keys that the user has set.
func (ch *Check) loadSets(p *profile.Profile, length time.Duration) (sets []string) {
	asked := &ch.plan.Asked
	queues := float64(asked.Stacks * asked.Queues)
	rate, warmup, backlog, faults := ch.req.Rate/queues, checkWarmup, 0.0, "[]"
	defaultLength := max(checkDuration, seconds(checkHandlerTimes*meanWorkTime(p)))
	switch {
	case ch.req.Backlog > 0:
		drain := *ch.plan.Simulated.DrainSeconds
		ch.backlogShare = min(1, max(cmp.Or(length, defaultLength).Seconds()/drain, minCheckMessages*queues/float64(ch.req.Backlog))) // a run with too few messages is invalid
		backlog, warmup = math.Ceil(ch.backlogShare*float64(ch.req.Backlog)/queues), 0
		length = seconds(drainReserve*ch.backlogShare*drain) + checkWarmup
		if rate > 0 { // offer enough new messages too: only they have confirm latencies
			length = max(length, seconds(min(minCheckMessages/rate, maxCheckDuration.Seconds())))
		}
	case ch.req.Outage > 0:
		faults = fmt.Sprintf("[{kind: %s, from: %s, for: %s}]", profile.FaultPostgresStop, checkBeforeOutage, ch.outage())
		length = checkBeforeOutage + ch.outage() + cmp.Or(length, LoadAfterFactor*ch.outage()+defaultLength)
	default:
		length = cmp.Or(length, max(defaultLength, seconds(min(minCheckMessages/rate, maxCheckDuration.Seconds()))))
	}
	thresholds := make([]string, len(ch.req.SLOs))
	for i, t := range ch.objectives() {
		thresholds[i] = strconv.Quote(t.Text)
	}
	sets = []string{
		"load.mode=open", "load.shape=[]", "load.arrivals=" + asked.Arrivals, "load.rate=" + format.Exact(rate), "load.backlog=" + format.Exact(backlog),
		"load.warmup=" + warmup.String(), "load.duration=" + max(time.Second, length.Round(time.Second)).String(), "faults=" + faults,
		"thresholds=[" + strings.Join(thresholds, ", ") + "]", "expect.parked=any", "seed=1", // a fixed seed gives the prediction the same messages as the run
		"drain.timeout=" + max(p.Drain.Timeout, seconds(ch.scale*p.Topology.LongestDelay().Seconds())+defaultLength).Round(time.Second).String(),
	}
	if ch.req.Size > 0 && ch.req.Size != p.Load.Size {
		sets = append(sets, "load.size="+strconv.Itoa(ch.req.Size))
	}
	return slices.DeleteFunc(sets, func(set string) bool {
		path, _, _ := strings.Cut(set, "=")
		return ch.req.SetByUser(path)
	})
}

// drainReserve is the factor by which the load outlasts the predicted drain time, so that a slower
// drain is still measured.
const drainReserve = 1.3

// Judge compares the run with the prediction and sets the plan's verdict from the run.
func (ch *Check) Judge(r *result.Result, directory string) {
	v := &Verification{Directory: directory, Run: ch.describe() + ch.scaleText(r), Rows: ch.rows(r), Bottleneck: r.Bottleneck.String()}
	outcomes := ch.evaluate(r)
	v.Misses = append(ch.misses(r, v.Rows), MissedObjectives(outcomes, "measured")...)
	if v.Met = len(v.Misses) == 0; v.Met && r.Bottleneck != nil { // the run's own advice would compete with the plan's settings
		v.Bottleneck = (&result.Bottleneck{Name: r.Bottleneck.Name, Evidence: r.Bottleneck.Evidence}).String()
	}
	undecided := ch.plan.Undecided
	ch.plan.conclude(v, outcomes)
	switch {
	case v.Met && ch.req.Queues == 1:
		ch.markTested()
	case v.Met && undecided != "": // the run had only one queue, so the servers' total rate is still untested
		ch.plan.MarkUndecided(undecided)
	}
}

// conclude sets the verdict and the confidence from a verification run.
func (p *Plan) conclude(v *Verification, outcomes []result.ThresholdOutcome) {
	c := &p.Certainty
	c.Reasons = slices.DeleteFunc(c.Reasons, func(reason string) bool { return reason == p.Undecided })
	p.Verification, p.Met, p.Undecided, p.Assumption, p.Misses = v, v.Met, "", "", v.Misses
	for i := range p.Objectives {
		p.Objectives[i].OK = outcomes[i].OK
	}
	for _, row := range v.Rows {
		if share, ok := row.Deviation(); ok && math.Abs(share) > PredictionTolerance {
			cells := row.Cells()
			c.AddCaveat("%s was predicted as %s, but the run measured %s", row.Name, cells[1], cells[2])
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
}

// markTested removes the warnings about rates that the run has reached.
func (ch *Check) markTested() {
	reached, workers := ch.req.Rate, ch.p.Workers.Count
	if ch.p.Service.Configured() {
		workers = ch.p.Service.Count
	}
	for i := range ch.plan.Drain {
		if row := &ch.plan.Drain[i]; row.Workers <= workers {
			row.Measured, reached = true, max(reached, row.RatePerSecond)
		}
	}
	ch.plan.Limits = slices.DeleteFunc(ch.plan.Limits, func(l Limit) bool { return l.What == untestedLimit && l.RatePerSecond < reached })
}

func (ch *Check) describe() string {
	l := &ch.p.Load
	text := fmt.Sprintf("%s for %s", format.Rate(l.Rate), result.DurationText(l.Duration.Seconds()))
	if l.Backlog > 0 {
		text = fmt.Sprintf("a backlog of %s messages, and %s", format.Count(l.Backlog), text)
	}
	if n := ch.plan.Asked.Stacks * ch.plan.Asked.Queues; n > 1 {
		text += fmt.Sprintf(", on one of the %d work queues", n)
	}
	return text
}

// rows returns the figures to compare: the default ones, and the metric of each objective.
func (ch *Check) rows(r *result.Result) []Comparison {
	if ch.req.Backlog > 0 {
		row := Comparison{Name: "drain time", Path: DrainPath, Measured: NumberAt(r, DrainPath)}
		if ch.forecast != nil {
			row.Predicted, row.Unsure = NumberAt(ch.forecast.Result, DrainPath), ch.forecast.uncertain[DrainPath]
		} else if total := ch.plan.Simulated.DrainSeconds; total != nil {
			row.Predicted = result.Number(ch.backlogShare * *total)
		}
		return []Comparison{row}
	}
	rows := []Comparison{
		{Name: "goodput/s", Path: GoodputPath},
		{Name: "sojourn p50", Path: "latency_seconds.sojourn.p50"},
		{Name: "sojourn p99", Path: "latency_seconds.sojourn.p99"},
	}
	if ch.scale < 1 { // a percentile mixes times that were shortened with others that were not
		rows = rows[:1]
	}
	if ch.req.Outage > 0 {
		rows = append(rows, Comparison{Name: "oldest message", Path: "oldest_age_seconds.unsettled.max"}, Comparison{Name: "recovery", Path: "retry_storm.recovery_seconds"})
	}
	for _, t := range ch.req.SLOs {
		if !slices.ContainsFunc(rows, func(row Comparison) bool { return row.Path == t.Path }) && t.Word == "" {
			rows = append(rows, Comparison{Name: t.Path, Path: t.Path})
		}
	}
	for i := range rows {
		row := &rows[i]
		if row.Measured = NumberAt(r, row.Path); ch.forecast != nil {
			row.Predicted, row.Unsure = NumberAt(ch.forecast.Result, row.Path), ch.forecast.uncertain[row.Path]
		}
		row.Predicted, row.Measured = ch.inProduction(row.Path, row.Predicted), ch.inProduction(row.Path, row.Measured)
	}
	if ch.forecast == nil {
		rows[0].Predicted, rows[0].Measured = r.Rates.Offered, r.Handled()
	}
	return rows
}

// minGoodputRatio is the fraction of the predicted goodput below which the run did not keep up.
const minGoodputRatio = 0.95

// misses returns the implicit objectives that the run missed: to drain in time or keep up, and to
// leave no message unsent, queued, or parked for lack of retries. rows[0] must be the drain time or
// the goodput.
func (ch *Check) misses(r *result.Result, rows []Comparison) []string {
	out := []string{}
	switch first := rows[0]; {
	case ch.req.Backlog > 0:
		out = append(out, MissedDrain(ch.fullDrain(r, first), ch.req.Within)...)
	case first.Predicted != nil && (first.Measured == nil || *first.Measured < minGoodputRatio**first.Predicted):
		out = append(out, fmt.Sprintf("the run did not keep up: goodput was %s/s, not %s/s", first.Cells()[2], first.Cells()[1]))
	}
	for _, n := range []struct {
		messages int64
		what     string
	}{
		{r.Messages.Shed, "were never sent"}, {r.Messages.QueuedAtEnd, "were still queued at the end"},
		{Exhausted(r), result.Joined(": ", "were parked after their last retry", r.ParkedProblem().Text())},
	} {
		if n.messages > 0 {
			out = append(out, format.Count(n.messages)+" messages "+n.what)
		}
	}
	return out
}

// fullDrain extrapolates the drain time of the full backlog from the part that was run. It returns
// nil if that part did not drain under load.
func (ch *Check) fullDrain(r *result.Result, row Comparison) *float64 {
	if row.Measured == nil || row.Predicted == nil || r.Backlog.OutlastedLoad && *row.Measured > drainReserve**row.Predicted {
		return nil
	}
	if ch.backlogShare == 1 {
		return row.Measured
	}
	return result.Number(*ch.plan.Simulated.DrainSeconds * *row.Measured / *row.Predicted)
}
