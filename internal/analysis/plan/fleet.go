package plan

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/result"
)

// fleetPlanner sizes a user's service for varying traffic, with an outage at the worst moment. It keeps the service's retries.
type fleetPlanner struct {
	*outagePlanner

	fleet        *Fleet
	model        fleetModel
	behaviour    behaviour
	traffic      Traffic
	after        float64 // the rate that follows the traffic
	lowest, peak float64 // rates of a minute
	last         float64 // second up to which an outage may begin, and the timeline reaches at least
	chosen       *episode
}

// ageObjective returns the lowest limit on the oldest age, in seconds, or 0.
func (r *Request) ageObjective() (limit float64) {
	for _, t := range r.SLOs {
		if t.Path == OldestPath && (t.Op == "<" || t.Op == "<=") {
			limit = min(cmp.Or(limit, t.Value), t.Value)
		}
	}
	return limit
}

func (r *Request) checkFleet() error {
	for _, t := range r.SLOs {
		if t.Path != OldestPath && t.Path != ParkedPath {
			return fmt.Errorf("%w: for varying traffic, --slo takes %s and %s, not %s", ErrRequest, OldestPath, ParkedPath, t.Path)
		}
	}
	switch objective := r.ageObjective(); {
	case objective <= 0:
		return fmt.Errorf("%w: say how long a message may wait, as in --slo '%s<15m'", ErrRequest, OldestPath)
	case objective <= r.Outage.Seconds():
		return fmt.Errorf("%w: a message that arrives as the outage begins waits %s with any number of instances, so the objective of %s must be longer",
			ErrRequest, RoundText(r.Outage.Seconds()), RoundText(objective))
	case r.Day != nil && slices.Max(r.Day) == 0:
		return fmt.Errorf("%w: --day has no interval above 0", ErrRequest)
	default:
		return nil
	}
}

// planFleet fills in the plan for varying traffic.
func (ip *instancePlanner) planFleet() error {
	op, err := ip.newOutagePlanner()
	if err != nil {
		return err
	}
	fp := newFleetPlanner(op)
	if len(ip.plan.Instances) == 1 && ip.shared == nil {
		ip.requestRun()
		return nil
	}
	doubt, err := fp.calibrate()
	if err != nil || len(ip.plan.MissingRunSets) > 0 {
		return err
	}
	if len(ip.plan.Misses) == 0 {
		err = fp.decide()
	}
	if doubt != "" { // the model may be wrong, and with it a miss
		ip.doubt, ip.plan.Assumption, ip.plan.Misses = doubt, "", []string{}
	}
	ip.conclude()
	return err
}

func newFleetPlanner(op *outagePlanner) *fleetPlanner {
	fp, req := &fleetPlanner{outagePlanner: op}, &op.req
	fp.traffic, fp.after = req.traffic()
	fp.lowest, fp.peak = fp.traffic.Extremes()
	fp.fleet = &Fleet{Name: op.p.Name, ObjectiveSeconds: req.ageObjective(), Sizes: []FleetSize{}, Timeline: []Moment{}, Assumptions: []string{}, Files: []string{}}
	switch fp.last = fp.traffic.End(); {
	case req.Peak > 0:
		fp.peak, fp.fleet.Traffic = req.Peak, fmt.Sprintf("a peak of %s for %s", format.Rate(req.Peak), RoundText(req.PeakFor.Seconds()))
	case req.Day != nil:
		fp.last, fp.fleet.Traffic = Day.Seconds(), "a day of up to "+format.Rate(fp.peak)
	default:
		fp.fleet.Traffic = fmt.Sprintf("recorded traffic of %s with up to %s", RoundText(fp.last), format.Rate(fp.peak))
	}
	fp.fleet.PeakPerSecond, op.plan.Fleet, op.plan.fleet = fp.peak, fp.fleet, fp
	return fp
}

// Bounds of the time between two samples, in seconds: scalerPeriod needs several, and each costs memory.
const (
	maxFleetStep    = 5
	maxFleetSamples = 50_000
)

// courses returns the traffic with an outage at each of its worst moments, followed by enough normal load to drain.
func (fp *fleetPlanner) courses(capacity, outage float64) (all []course) {
	drain := (fp.traffic.BacklogAtEnd(capacity) + (outage+fp.model.resume)*fp.peak) / (capacity - fp.after)
	if r := fp.model.retries; outage > 0 && len(r.delays) > 0 {
		drain += 2 * slices.Max(r.delays).Seconds()
	}
	c := course{traffic: fp.traffic.Then(fp.after, outage+drain+fp.last/8), outage: outage}
	c.step = max(c.traffic.End()/maxFleetSamples, min(maxFleetStep, fp.fleet.ObjectiveSeconds/500))
	if outage == 0 {
		return []course{c}
	}
	for _, c.from = range c.traffic.WorstMoments(capacity, outage, fp.last) {
		all = append(all, c)
	}
	return all
}

// worst simulates each course, and returns the one that misses the most objectives, or else has the oldest message.
func (fp *fleetPlanner) worst(courses []course, simulate func(course) (*episode, error)) (worst *episode, err error) {
	for _, c := range courses {
		e, err := simulate(c)
		if err != nil {
			return nil, err
		}
		if worst == nil || cmp.Or(len(fp.misses(e))-len(fp.misses(worst)), cmp.Compare(*e.OldestAgeMaxSeconds, *worst.OldestAgeMaxSeconds+c.step)) > 0 {
			worst = e
		}
	}
	return worst, nil
}

// at returns the worst episode at a fixed capacity, which must exceed the normal rate.
func (fp *fleetPlanner) at(capacity, outage float64) (*episode, error) {
	return fp.worst(fp.courses(capacity, outage), func(c course) (*episode, error) { return fp.simulate(c, capacity, nil) })
}

// simulate runs a course, and adds the wait that random arrivals cause.
func (fp *fleetPlanner) simulate(c course, capacity float64, speed func(now, queued float64) float64) (*episode, error) {
	e, err := fp.model.simulate(c, capacity, speed)
	if err == nil && fp.plan.Asked.Arrivals == "poisson" && fp.req.Traffic == nil { // a recording has its own bursts
		*e.OldestAgeMaxSeconds += chanceWait(fp.traffic.Before(fp.last), fp.peak, capacity)
	}
	return e, err
}

// outcomes judges an episode by the objectives.
func (fp *fleetPlanner) outcomes(e *episode) []result.ThresholdOutcome {
	f := e.Figures
	f.Parked = cmp.Or(f.Parked, new(0.0))
	if r := fp.model.retries; r.attempts > 0 {
		f.ParkedPerDay = result.Number(ParkedIn(Day, fp.after, fp.model.failShare, r.attempts))
	}
	return result.Evaluate(fp.req.SLOs, f.asResult())
}

// misses returns why an episode is not good enough. Without an objective on parked messages, the outage must park none.
func (fp *fleetPlanner) misses(e *episode) []string {
	out := MissedObjectives(fp.outcomes(e), "expected")
	if n := result.OrZero(e.Parked); n > 0 && !fp.req.LimitsParked() {
		out = append(out, format.Count(n)+" messages are parked after their last retry")
	}
	if e.course.outage > 0 && fp.req.Within > 0 {
		out = append(out, MissedDrain(e.DrainSeconds, fp.req.Within)...)
	}
	return out
}

// needed returns the lowest capacity that meets the objectives, or the misses that remain with a hundred times the peak.
func (fp *fleetPlanner) needed(outage float64) (capacity float64, misses []string, err error) {
	const plenty, precision = 100, 1.002
	low, high := fp.after/MaxUtilisation, plenty*max(fp.peak, 1)
	e, err := fp.at(high, outage)
	if err != nil || len(fp.misses(e)) > 0 {
		return 0, fp.missesOrNil(e), err
	}
	for high > precision*low {
		middle := math.Sqrt(low * high)
		if e, err = fp.at(middle, outage); err != nil {
			return 0, nil, err
		}
		if len(fp.misses(e)) == 0 {
			high = middle
		} else {
			low = middle
		}
	}
	return high, nil, nil
}

func (fp *fleetPlanner) missesOrNil(e *episode) []string {
	if e == nil {
		return nil
	}
	return fp.misses(e)
}

// count returns the instances for an outage, which may be 0 s, or why no number is enough.
func (fp *fleetPlanner) count(outage float64) (n int, why string, err error) {
	if n = fp.givenCount(); n > 0 && fp.capacity(n) <= fp.after {
		return 0, fp.shortfall(n), nil
	} else if n > 0 {
		return n, "", nil
	}
	need, misses, err := fp.needed(outage)
	if len(misses) > 0 {
		why = "more instances do not help: even with plenty, " + format.Clauses(misses...)
		if r := fp.model.retries; len(r.delays) > 0 && fp.behaviour == returnsAfterDelays {
			why += fmt.Sprintf(". The service has %s; plan finds better ones for --rate %s and --outage alone", r, format.Exact(math.Ceil(fp.peak)))
		}
	}
	if err != nil || why != "" {
		return 0, why, err
	}
	for n = 1; n <= maxInstances; n++ {
		if fp.capacity(n) >= (1+MinMargin)*need {
			return n, "", nil
		}
	}
	return 0, fmt.Sprintf("it takes %s, and %s", format.Rate((1+MinMargin)*need), fp.shortfall(maxInstances)), nil
}

// decide sizes the fleet without the outage and with it.
func (fp *fleetPlanner) decide() error {
	plan := fp.plan
	for _, outage := range slices.Compact([]float64{0, fp.req.Outage.Seconds()}) {
		n, why, err := fp.count(outage)
		if err == nil && n > 0 {
			err = fp.addSize(n, outage)
		}
		if err != nil {
			return err
		}
		if n == 0 {
			if size := fp.fleet.Size(); size != nil {
				plan.Notes = append(plan.Notes, "without the outage, "+InstancesText(size.Instances)+" would be enough")
			}
			plan.Misses, fp.fleet.Sizes = []string{why}, []FleetSize{}
			return nil
		}
	}
	size := fp.fleet.Size()
	plan.Simulated, plan.Least, plan.Greatest = size.Simulated, size.Least, size.Greatest
	plan.Objectives, plan.Misses = fp.outcomes(fp.chosen), append([]string{}, fp.misses(fp.chosen)...)
	reason := fmt.Sprintf("the minimum that meets every objective, even if instances are %s slower", format.Percent(MinMargin))
	if fp.givenCount() > 0 {
		reason = "as given with --set"
	}
	plan.Settings = append(plan.Settings, Setting{"service.count", format.Exact(float64(size.Instances)), reason})
	fp.addDemand(size.Instances, fp.peak, size.Simulated.BacklogMessages, fp.traffic.Before(fp.last))
	plan.Met = len(plan.Misses) == 0
	if size.Extrapolated && plan.Met {
		fp.extrapolate(size.Instances)
	}
	return fp.addDeployment(size.Instances)
}

// capacityNoise is how much the capacity of a service differs between two quiet runs. Near full utilization, that moves a drain time a lot.
const capacityNoise = 0.04

// addSize simulates a number of instances, and makes them the chosen ones.
func (fp *fleetPlanner) addSize(n int, outage float64) (err error) {
	capacity := fp.capacity(n)
	if fp.chosen, err = fp.at(capacity, outage); err != nil {
		return err
	}
	fp.chosen.Utilisation = result.Number(fp.peak / capacity)
	size := FleetSize{Outage: outage > 0, Instances: n, Extrapolated: fp.untested(capacity), Connections: fp.connections(n), Simulated: fp.chosen.Figures}
	for factor, figures := range map[float64]*Figures{1 + capacityNoise: &size.Least, 1 - capacityNoise: &size.Greatest} {
		e, err := fp.simulate(fp.chosen.course, factor*capacity, nil)
		if err != nil {
			return err
		}
		*figures = e.Figures
	}
	fp.fleet.Sizes = append(fp.fleet.Sizes, size)
	return nil
}
