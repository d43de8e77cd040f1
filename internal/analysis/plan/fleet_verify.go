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

// FleetCheck is a run of the scenario with fewer instances and less time, at the same utilization. It can refute the model, but
// does not show that the full fleet works.
type FleetCheck struct {
	fp      *fleetPlanner
	sets    []string
	p       *profile.Profile
	traffic Traffic
}

// Sizes of the run, in seconds. It is as long as its outage needs, up to maxFleetCheck.
const (
	fleetCheck      = 60.0
	maxFleetCheck   = 150.0
	fleetCheckSteps = 100 // the most that a profile may have
)

// NewFleetCheck prepares the run for a plan that has a Fleet. length is how long it lasts, or 0 for a default.
func NewFleetCheck(plan *Plan, length time.Duration) (*FleetCheck, error) {
	fp := plan.fleet
	ch, c, n := &FleetCheck{fp: fp}, fp.chosen.course, fp.fleet.Size().Instances
	count := fp.checkCount(n)
	from, to := fp.episodeSpan()
	scale := length.Seconds() / (to - from)
	if length == 0 && c.outage > 0 {
		scale = min(maxFleetCheck/(to-from), minCheckOutage.Seconds()/c.outage)
	}
	if length == 0 {
		scale = min(1, max(scale, fleetCheck/(to-from)))
	}
	duration, share, width := seconds(scale*(to-from)).Round(time.Millisecond), fp.capacity(count)/fp.capacity(n), (to-from)/fleetCheckSteps
	levels := make([]string, fleetCheckSteps)
	for i := range levels {
		level := math.Round(1e4*c.traffic.Between(from+float64(i)*width, from+float64(i+1)*width)/fp.peak) / 1e4
		levels[i] = format.Exact(level)
		ch.traffic.Add(level*share*fp.peak, duration.Seconds()/fleetCheckSteps)
	}
	ch.sets = []string{
		"service.count=" + strconv.Itoa(count), "load.mode=open", "load.backlog=0", "load.arrivals=constant", "load.rate=" + format.Exact(share*fp.peak),
		"load.shape=[{kind: steps, levels: [" + strings.Join(levels, ", ") + "]}]", "load.warmup=" + checkWarmup.String(), "load.duration=" + duration.String(),
		"faults=[]", "thresholds=[]", "expect.parked=any", "expect.queued=any", "drain.timeout=" + max(fp.p.Drain.Timeout, checkDuration).String(),
	}
	if c.outage > 0 {
		ch.sets = append(ch.sets, fp.req.faultSet(seconds(scale*(c.from-from)).Round(time.Millisecond), seconds(scale*c.outage)))
	}
	if delays := fp.model.retries.delays; fp.behaviour == returnsAfterDelays && len(delays) > 0 {
		usable := max(minCheckDelay, minDelayAttempts*fp.service.success).Seconds() / slices.Min(delays).Seconds()
		ch.sets = append(ch.sets, "topology.time_scale="+format.Exact(min(1, RoundedUp(max(scale, usable)))))
	}
	ch.sets = append(ch.sets, fp.current.passedTo(fp.p)...)
	var err error
	if ch.p, err = WithSets(fp.p, ch.sets); err != nil {
		return nil, fmt.Errorf("the verification run %w: %w", ErrRequest, err)
	}
	return ch, nil
}

// checkCount returns the instances of the run: the most that were measured, up to n, and with CPUs to spare if any were.
func (fp *fleetPlanner) checkCount(n int) int {
	count := fp.plan.Instances[0].Count
	for _, row := range fp.plan.Instances {
		if row.Count <= max(2, fp.fittingCount()) && !fp.cpuBound() {
			count = row.Count
		}
	}
	return min(n, count)
}

// episodeSpan returns the seconds of the scenario around its oldest message: from before the backlog began until after it is gone.
func (fp *fleetPlanner) episodeSpan() (from, to float64) {
	e := fp.chosen
	top := 0
	for i, s := range e.samples {
		if s.Age > e.samples[top].Age {
			top = i
		}
	}
	if e.samples[top].Ready+e.samples[top].Waiting <= 1 { // it never has a backlog
		return 0, fp.last
	}
	first, last := top, top
	for first > 0 && e.backlogOf(e.samples[first]) > e.lump {
		first--
	}
	for last < len(e.samples)-1 && e.backlogOf(e.samples[last]) > e.lump {
		last++
	}
	from, to = e.samples[first].At.Seconds(), e.samples[last].At.Seconds()
	if c := e.course; c.outage > 0 {
		from, to = min(from, c.from), max(to, c.from+c.outage)
	}
	const before, after = 0.03, 0.25
	return max(0, from-before*(to-from)), min(e.course.traffic.End(), to+after*(to-from))
}

// Overrides returns the --set arguments that turn the plan's initial profile into this run.
func (ch *FleetCheck) Overrides() []string { return ch.sets }

// Length returns how long the load of the check lasts.
func (ch *FleetCheck) Length() time.Duration { return ch.p.Load.Warmup + ch.p.Load.Duration }

// Judge compares the run with a simulation of itself. If that misses a figure which it did not flag, the plan is undecided.
func (ch *FleetCheck) Judge(r *result.Result, directory string) {
	plan, c := ch.fp.plan, course{traffic: ch.traffic, step: SamplingInterval.Seconds()}
	if len(r.Faults) == 1 {
		c.from, c.outage = ch.p.Faults[0].From.Seconds(), r.Faults[0].EndSeconds-r.Faults[0].StartSeconds
	}
	v := &Verification{
		Directory: directory, Misses: []string{}, Bottleneck: r.Bottleneck.String(), Rows: ch.rows(r, c),
		Run: fmt.Sprintf("the scenario scaled down to %s, %s and %s", InstancesText(ch.p.Service.Count), format.Rate(ch.p.Load.Rate), result.DurationText(ch.p.Load.Duration.Seconds())),
	}
	for _, row := range v.Rows {
		cells := row.Cells()
		switch {
		case row.Predicted == nil || row.Measured == nil:
			v.Misses = append(v.Misses, "it has no "+row.Name+" to compare")
		case math.Abs(*row.Predicted-*row.Measured) <= max(PredictionTolerance**row.Measured, outageBlur.Seconds()+ch.fp.model.latency):
		case row.Unsure == "":
			v.Misses = append(v.Misses, fmt.Sprintf("its %s was %s, not %s", row.Name, cells[2], cells[1]))
		default:
			plan.Certainty.AddCaveat("the %s of the scaled-down run was %s, not %s; %s", row.Name, cells[2], cells[1], row.Unsure)
		}
	}
	if n := ParkedValid(r); n > 0 && result.OrZero(plan.Simulated.Parked) == 0 {
		v.Misses = append(v.Misses, "it parked "+format.Count(n)+" valid messages")
	}
	if plan.Verification, v.Met = v, len(v.Misses) == 0; !v.Met {
		plan.Assumption = ""
		plan.MarkUndecided("the simulation does not explain the scaled-down run: " + format.Clauses(v.Misses...))
	}
}

// rows compares the oldest age and the drain time. Both drains end when the oldest age is down to a twentieth of its peak.
func (ch *FleetCheck) rows(r *result.Result, c course) []Comparison {
	const drained = 20
	m := ch.fp.model
	scale, _ := r.TimeScale()
	if ch.fp.behaviour == returnsAfterDelays {
		m.retries = m.retries.scaled(scale)
	}
	var figures [3]Figures // as measured, faster and slower
	for i, factor := range []float64{1, 1 + capacityNoise, 1 - capacityNoise} {
		if e, err := m.simulate(c, factor*ch.fp.capacity(ch.p.Service.Count), nil); err == nil { // otherwise the rows have no prediction
			figures[i] = Figures{OldestAgeMaxSeconds: e.OldestAgeMaxSeconds, DrainSeconds: e.drainTime(*e.OldestAgeMaxSeconds / drained)}
		}
	}
	row := func(name, path string, measured *float64, of func(*Figures) *float64) Comparison {
		out := Comparison{Name: name, Path: path, Predicted: of(&figures[0]), Measured: measured}
		if from, to := ReportedRange(result.OrZero(out.Predicted), of(&figures[1]), of(&figures[2])); from != to {
			out.Unsure = fmt.Sprintf("a change of %s in the capacity moves it by more than %s", format.Percent(capacityNoise), format.Percent(PredictionTolerance))
		}
		return out
	}
	oldest := NumberAt(r, OldestPath)
	rows := []Comparison{row("oldest age", OldestPath, oldest, func(f *Figures) *float64 { return f.OldestAgeMaxSeconds })}
	if c.outage > 0 {
		young := result.OrZero(oldest)/drained + cmp.Or(ch.fp.service.success.Seconds(), m.latency)
		rows = append(rows, row("drain time", DrainPath, measuredDrain(r, young), func(f *Figures) *float64 { return f.DrainSeconds }))
	}
	return rows
}

// measuredDrain returns the seconds from the end of a run's fault until no message was older than young, or nil.
func measuredDrain(r *result.Result, young float64) *float64 {
	s, err := result.ReadSeries(r.Dir)
	if err != nil {
		return nil
	}
	end, at, ages := r.Faults[0].EndSeconds, s.Numbers[result.ElapsedColumn], s.Numbers["oldest_unsettled_seconds"]
	for i := 1; i < len(ages); i++ {
		if at[i] > end && ages[i] <= young {
			return result.Number(max(0, (at[i-1]+at[i])/2-end))
		}
	}
	return nil
}
