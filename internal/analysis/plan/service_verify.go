package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// OutageCheck is the shortened run that verifies the retry settings of a user's service.
type OutageCheck struct {
	op    *outagePlanner
	sets  []string
	p     *profile.Profile
	scale float64
}

// An outage and its drain are shortened to checkOutageLength, unless the outage or a delay would then be too short to measure.
const (
	checkOutageLength = 45 * time.Second
	minCheckOutage    = 15 * time.Second
	minCheckDelay     = 10 * returnTime
	minDelayAttempts  = 10 // a delay lasts at least as long as so many attempts
)

// ExceedsRun reports whether the plan has more instances than a run can start.
func (p *Plan) ExceedsRun() bool {
	return p.instances != nil && p.instances.plannedCount() > MaxRunInstances()
}

// WhyNotRun says why no run can verify the plan, or returns "".
func (p *Plan) WhyNotRun() string {
	if !p.Verifiable() {
		return "the plan recommends no settings"
	}
	if p.ExceedsRun() && p.fleet == nil {
		return fmt.Sprintf("a run starts at most %d instances", MaxRunInstances())
	}
	if p.outage == nil {
		return ""
	}
	op, needs := p.outage, "the %s would not reach the service without {{%s}} in service.env or service.files"
	switch passed := passedRetries(op.p); {
	case passed.delays == nil && !slices.Equal(op.chosen.retries.delays, op.current.delays):
		return fmt.Sprintf(needs, "delays", profile.PlaceholderDelays)
	case passed.attempts == 0 && op.chosen.retries.attempts != op.current.attempts:
		return fmt.Sprintf(needs, "attempts", profile.PlaceholderAttempts)
	default:
		return ""
	}
}

// NewOutageCheck prepares the run for a plan that has Retries. after is how long the load lasts after the outage, or 0 for as
// long as the drain takes.
func NewOutageCheck(plan *Plan, after time.Duration) (*OutageCheck, error) {
	if why := plan.WhyNotRun(); why != "" {
		return nil, fmt.Errorf("%w: %s", ErrRequest, why)
	}
	op := plan.outage
	c, req := &op.chosen, &op.req
	ch := &OutageCheck{op: op, scale: op.checkScale()}
	shortened := func(d time.Duration) time.Duration { return seconds(ch.scale * d.Seconds()) }
	length := checkWarmup + shortened(req.Outage) + cmp.Or(after, shortened(op.drainTime())+checkWarmup)
	ch.sets = []string{
		"service.count=" + strconv.Itoa(c.count), "topology.time_scale=" + format.Exact(ch.scale), req.faultSet(checkWarmup, shortened(req.Outage)),
		"load.mode=open", "load.shape=[]", "load.arrivals=" + plan.Asked.Arrivals, "load.rate=" + format.Exact(req.Rate), "load.backlog=0",
		"load.warmup=" + checkWarmup.String(), "load.duration=" + length.Round(time.Second).String(), "thresholds=[]", "expect.parked=any",
		"drain.timeout=" + max(op.p.Drain.Timeout, shortened(c.retries.survives())+checkDuration).Round(time.Second).String(),
	}
	ch.sets = append(ch.sets, c.retries.passedTo(op.p)...)
	var err error
	if ch.p, err = WithSets(op.p, ch.sets); err != nil {
		return nil, fmt.Errorf("the verification run %w: %w", ErrRequest, err)
	}
	return ch, nil
}

func (op *outagePlanner) drainTime() time.Duration {
	return seconds(*cmp.Or(op.chosen.median.DrainSeconds, new(LoadAfterFactor*op.req.Outage.Seconds())))
}

// checkScale returns the time scale of the verification run.
func (op *outagePlanner) checkScale() float64 {
	if op.req.SetByUser("topology.time_scale") {
		return op.p.Topology.TimeScale
	}
	outage := op.req.Outage.Seconds()
	scale := max(checkOutageLength.Seconds()/(outage+op.drainTime().Seconds()), minCheckOutage.Seconds()/outage)
	if delays := op.chosen.retries.delays; len(delays) > 0 {
		scale = max(scale, max(minCheckDelay, minDelayAttempts*op.service.success).Seconds()/slices.Min(delays).Seconds())
	}
	return min(1, RoundedUp(scale))
}

// Overrides returns the --set arguments that turn the plan's initial profile into this run.
func (ch *OutageCheck) Overrides() []string { return ch.sets }

// Length returns how long the load of the check lasts.
func (ch *OutageCheck) Length() time.Duration { return ch.p.Load.Warmup + ch.p.Load.Duration }

// Judge sets the plan's verdict from the run, in production time. The run has fewer messages than production, and so fewer
// that fail again by chance. It is therefore compared with a prediction of its own.
func (ch *OutageCheck) Judge(r *result.Result, directory string) {
	op, plan := ch.op, ch.op.plan
	s, ok := scenarioOfRun(Run{r, ch.p}, op.chosen.retries)
	if scale, _ := r.TimeScale(); !ok || scale != ch.scale {
		plan.MarkUndecided("the verification run could not shorten the service's delays; add --set topology.time_scale=1")
		return
	}
	p, _ := op.modelOf(op.chosen.count).predict(s) // the plan has simulated this model; without a prediction, the rows have none
	measured := figuresOf(r).inProduction(ch.scale)
	v := &Verification{Directory: directory, Run: ch.describe(s), Rows: ch.rows(&p, &measured), Bottleneck: r.Bottleneck.String()}
	v.Misses = append([]string{}, op.misses(&measured, "measured")...)
	if n := r.Messages.Shed + r.Messages.QueuedAtEnd; n > 0 {
		v.Misses = append(v.Misses, format.Count(n)+" messages were never sent, or still queued at the end")
	}
	v.Met = len(v.Misses) == 0
	plan.conclude(v, result.Evaluate(op.req.SLOs, measured.asResult()))
}

func (ch *OutageCheck) describe(s scenario) string {
	text := fmt.Sprintf("%s with an outage of %s", format.Rate(s.rate), result.DurationText(s.outage.Seconds()/ch.scale))
	if ch.scale < 1 {
		text += fmt.Sprintf(", shortened to %s; in production time", result.DurationText(s.outage.Seconds()))
	}
	return text
}

func (ch *OutageCheck) rows(p *prediction, measured *Figures) (rows []Comparison) {
	median, least, greatest := p.median.inProduction(ch.scale), p.least.inProduction(ch.scale), p.greatest.inProduction(ch.scale)
	for _, row := range []struct {
		name, path string
		of         func(*Figures) *float64
	}{
		{"oldest message", OldestPath, func(f *Figures) *float64 { return f.OldestAgeMaxSeconds }},
		{"storm peak", StormPath, func(f *Figures) *float64 { return f.PeakReturnsPerSecond }},
		{"parked", ParkedPath, func(f *Figures) *float64 { return f.Parked }},
	} {
		c := Comparison{Name: row.name, Path: row.path, Predicted: row.of(&median), Measured: row.of(measured)}
		if from, to := ReportedRange(*cmp.Or(c.Predicted, new(0.0)), row.of(&least), row.of(&greatest)); from != to {
			c.Unsure = "it varies from run to run"
		}
		rows = append(rows, c)
	}
	return rows
}
