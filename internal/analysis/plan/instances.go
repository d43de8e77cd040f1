package plan

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// fleet is the work on a plan for a user's service. Its handlers cannot be seen, so nothing is simulated: throughput is interpolated
// between the measured numbers of instances.
type fleet struct {
	ask  Ask
	p    *profile.Profile
	runs []throughput
	plan *Plan
}

// MakeInstances plans service.count for a user's service. With runs at only one count the plan is undecided, and Plan.Measure names the
// run to make. Errors wrap ErrAsk or ErrNoRun.
func MakeInstances(ask Ask, p *profile.Profile, runs []Run) (*Plan, error) {
	if err := ask.check(); err != nil {
		return nil, err
	}
	if ask.Outage > 0 || ask.Day != nil || ask.Stacks > 1 || ask.Queues > 1 || ask.Disk > 0 || ask.Memory > 0 {
		return nil, fmt.Errorf("%w: a service of your own takes only --rate, --slo, --backlog and --within; `spillway search --for outage` tries outages", ErrAsk)
	}
	if len(p.Service.Command) == 0 {
		return nil, fmt.Errorf("%w: without service.command, spillway does not know how many instances ran; `spillway search` finds the rate that they sustain", ErrNoRun)
	}
	f := &fleet{ask: ask, p: p, plan: newPlan(ask)}
	f.plan.Asked.SizeBytes = 0 // the profile's template decides
	if err := f.read(runs); err != nil {
		return nil, err
	}
	if len(f.plan.Instances) == 1 {
		f.askForRun()
		return f.plan, nil
	}
	f.decide()
	return f.plan, nil
}

// loadKeys may differ between the runs of one service.
var loadKeys = []string{"service.count", "seed", "faults", "drain", "load.rate", "load.duration", "load.warmup", "load.arrivals", "load.shape", "load.backlog"}

// read keeps the runs of the same service on the same hardware, and the highest throughput at each count.
func (f *fleet) read(runs []Run) error {
	c := Certainty{Margin: minMargin, Reasons: []string{}, LeftOut: []string{}}
	for _, r := range runs {
		t := throughputOf(r)
		if why := f.unlike(t); why != "" {
			c.LeftOut = append(c.LeftOut, r.Result.Run.ID+": "+why)
			continue
		}
		f.runs, c.Calibration = append(f.runs, t), append(c.Calibration, r.Result.Run.ID)
		f.addRow(InstanceRow{r.Profile.Service.Count, t.rate, t.saturated(), r.Result.Run.ID})
	}
	if len(f.runs) == 0 {
		return fmt.Errorf("%w: %s", ErrNoRun, shortened(c.LeftOut))
	}
	slices.SortFunc(f.plan.Instances, func(a, b InstanceRow) int { return a.Count - b.Count })
	c.Hardware, c.Bottlenecks = hardwareOf(f.runs[0].Result), bottlenecks(f.runs)
	c.Ignored = append([]string{}, differing(f.p, f.runs[0].Profile, loadKeys...)...)
	f.plan.Certainty = c
	return nil
}

// unlike says why a run is left out; "" if it is used.
func (f *fleet) unlike(t throughput) string {
	switch {
	case !t.Profile.Service.Given():
		return "it measured the built-in workers"
	case !t.Result.Measured() || t.Result.BrokeGuarantee():
		return "it is invalid, was interrupted, or broke a guarantee"
	case t.rate == 0:
		return "it has no throughput"
	case len(f.runs) == 0:
		return ""
	case slices.ContainsFunc(f.runs, func(used throughput) bool { return used.Result.Run.ID == t.Result.Run.ID }):
		return "it is there more than once, and counts once"
	case hardwareOf(t.Result) != hardwareOf(f.runs[0].Result):
		return fmt.Sprintf("it ran on other hardware or servers (%s)", hardwareOf(t.Result))
	}
	if keys := differing(t.Profile, f.runs[0].Profile, loadKeys...); len(keys) > 0 {
		return "it differs from the first run in " + shortened(keys)
	}
	return ""
}

// keptUp is the share of the confirmed rate from which consumers count as keeping up.
const keptUp = 0.9

// saturated reports whether the consumers fell behind without a fault.
func (t throughput) saturated() bool {
	confirmed := t.Result.Rates.Confirmed
	return t.backlogged || len(t.Result.Faults) == 0 && confirmed != nil && t.rate < keptUp**confirmed
}

func (f *fleet) addRow(row InstanceRow) {
	i := slices.IndexFunc(f.plan.Instances, func(r InstanceRow) bool { return r.Count == row.Count })
	if i < 0 {
		f.plan.Instances = append(f.plan.Instances, row)
		return
	}
	switch have := &f.plan.Instances[i]; {
	case row.RatePerSecond > have.RatePerSecond:
		row.Saturated = row.Saturated || have.Saturated && row.RatePerSecond < (1+minMargin)*have.RatePerSecond
		*have = row
	case row.Saturated && have.RatePerSecond < (1+minMargin)*row.RatePerSecond:
		have.Saturated = true
	}
}

// askForRun names a run at another count, with more load than that is expected to handle.
func (f *fleet) askForRun() {
	const overload = 1.5
	only := f.plan.Instances[0]
	count := 2 * only.Count
	if count > maximum("service.count") {
		count = only.Count / 2
	}
	rate := math.Ceil(overload * only.RatePerSecond * float64(count) / float64(only.Count))
	f.plan.Measure = []string{"service.count=" + strconv.Itoa(count), "load.rate=" + plainNumber(rate), "faults=[]"}
	f.plan.Certainty.grade()
	f.plan.leaveOpen(fmt.Sprintf("all runs have service.count=%d, so it is unknown how throughput grows with instances", only.Count))
}

// capacity returns the throughput of a number of instances: interpolated between the measured counts and, beyond them, extrapolated
// with the gain of the last step.
func (f *fleet) capacity(count int) float64 {
	var low InstanceRow
	for i, high := range f.plan.Instances {
		if count > high.Count && i < len(f.plan.Instances)-1 {
			low = high
			continue
		}
		gain := (high.RatePerSecond - low.RatePerSecond) / float64(high.Count-low.Count)
		if each := high.RatePerSecond / float64(high.Count); count > high.Count {
			if gain = min(gain, each); !high.Saturated {
				gain = each
			} else if gain < minMargin*each { // within the noise of two runs
				gain = 0
			}
		}
		return high.RatePerSecond + gain*float64(count-high.Count)
	}
	return 0
}

// enough reports whether a number of instances meets the question if they are slower by the margin.
func (f *fleet) enough(count int) bool {
	capacity := f.capacity(count) / (1 + minMargin)
	return f.ask.Rate <= fullest*capacity && (f.ask.Within == 0 || *f.drain(capacity) <= f.ask.Within.Seconds())
}

// drain returns how long the backlog takes at a throughput; nil is never.
func (f *fleet) drain(capacity float64) *float64 {
	if capacity <= f.ask.Rate {
		return nil
	}
	return result.Number(float64(f.ask.Backlog) / (capacity - f.ask.Rate))
}

// count returns the instances to advise and why, and whether they are enough.
func (f *fleet) count() (n int, reason string, enough bool) {
	if f.ask.fixed("service.count") {
		n = f.p.Service.Count
		drain := f.drain(f.capacity(n))
		return n, "as given with --set", drain != nil && len(missedDrain(drain, f.ask.Within)) == 0
	}
	if n = f.p.Service.Count; f.ask.Backlog > 0 && f.ask.Within == 0 && f.enough(n) {
		return n, "as measured; --within finds the instances for a drain time", true
	}
	for n = 1; n <= maximum("service.count"); n++ {
		if !f.enough(n) {
			continue
		}
		if witness := f.witness(); witness != nil && witness.Profile.Service.Count > n {
			return witness.Profile.Service.Count, "the fewest with which a run met every objective at this rate", true
		}
		return n, fmt.Sprintf("the fewest that keep up, at up to %s utilisation, if they are %s slower", percent(fullest), percent(minMargin)), true
	}
	return f.fastest().Count, "the fastest that was measured", false
}

func (f *fleet) fastest() InstanceRow {
	return slices.MaxFunc(f.plan.Instances, func(a, b InstanceRow) int { return cmp.Compare(a.RatePerSecond, b.RatePerSecond) })
}

// witness returns the run with the fewest instances that met every objective at the rate or above, with such arrivals; nil for none.
func (f *fleet) witness() (best *throughput) {
	for i, t := range f.runs {
		alike := t.Profile.Load.Arrivals == "poisson" || f.plan.Asked.Arrivals != "poisson"
		if len(f.ask.SLOs) == 0 || !alike || t.saturated() || seenTolerance*t.rate < f.ask.Rate || !met(result.Evaluate(f.ask.SLOs, t.Result)) {
			continue
		}
		if best == nil || t.Profile.Service.Count < best.Profile.Service.Count {
			best = &f.runs[i]
		}
	}
	return best
}

// decide fills the plan from two or more counts.
func (f *fleet) decide() {
	plan := f.plan
	n, reason, enough := f.count()
	plan.Settings = append(plan.Settings, Setting{"service.count", strconv.Itoa(n), reason})
	plan.Simulated, plan.Pessimistic = f.figures(f.capacity(n)), f.figures(f.capacity(n)/(1+minMargin))
	f.drainTable(n)
	plan.Objectives = f.objectives(n)
	saturated := !slices.ContainsFunc(plan.Instances, func(r InstanceRow) bool { return !r.Saturated })
	if !saturated {
		plan.Certainty.doubt("not every count was saturated, so fewer instances may be enough")
	}
	if len(f.runs) == len(plan.Instances) {
		plan.Certainty.doubt("there is only one run at each count, so the variation between runs is unknown")
	}
	plan.Certainty.doubtMachine(f.runs)
	plan.Certainty.grade()
	plan.Met = enough
	need := f.ask.Rate
	if f.ask.Backlog > 0 {
		need = f.capacity(n)
	}
	switch fastest := f.fastest(); {
	case !enough && plan.Instances[len(plan.Instances)-1].Saturated:
		plan.Misses = []string{f.shortfall(n)}
	case !enough || need > seenTolerance*fastest.RatePerSecond:
		plan.leaveOpen(fmt.Sprintf("the plan needs more than %s, the most that any run reached (service.count=%d)", perSecond(fastest.RatePerSecond), fastest.Count))
	case !met(plan.Objectives):
		plan.leaveOpen("the objectives of your service cannot be predicted, and no run at this rate and with such arrivals has met them")
	}
}

// objectives returns what a run with at most n instances showed, or outcomes without a value.
func (f *fleet) objectives(n int) []result.ThresholdOutcome {
	if witness := f.witness(); witness != nil && witness.Profile.Service.Count <= n {
		return result.Evaluate(f.ask.SLOs, witness.Result)
	}
	out := make([]result.ThresholdOutcome, len(f.ask.SLOs))
	for i, t := range f.ask.SLOs {
		out[i].Expression = t.Text
	}
	return out
}

// shortfall says why no number of instances is enough.
func (f *fleet) shortfall(n int) string {
	most := maximum("service.count")
	if f.ask.fixed("service.count") {
		return fmt.Sprintf("service.count=%d handles %s, which is not enough", n, perSecond(f.capacity(n)))
	}
	if last := f.plan.Instances[len(f.plan.Instances)-2:]; f.capacity(most) <= last[1].RatePerSecond {
		return fmt.Sprintf("more instances do not help: %d handled %s, and %d handled %s",
			last[0].Count, perSecond(last[0].RatePerSecond), last[1].Count, perSecond(last[1].RatePerSecond))
	}
	return fmt.Sprintf("%d instances, the most that a profile can have, would handle %s, which is not enough", most, perSecond(f.capacity(most)))
}

func (f *fleet) figures(capacity float64) Figures {
	out := Figures{Utilisation: result.Number(f.ask.Rate / capacity)}
	if f.ask.Backlog > 0 {
		out.DrainSeconds = f.drain(capacity)
	}
	return out
}

func (f *fleet) drainTable(planned int) {
	if f.ask.Backlog == 0 {
		return
	}
	for _, n := range ladder(f.plan.Instances[0].Count, planned, maximum("service.count")) {
		rate := f.capacity(n)
		measured := n <= f.plan.Instances[len(f.plan.Instances)-1].Count
		f.plan.Drain = append(f.plan.Drain, DrainRow{Workers: n, Seconds: f.drain(rate), RatePerSecond: rate, Measured: measured})
	}
}
