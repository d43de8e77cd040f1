package plan

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// The defaults of Kubernetes' autoscaler, which KEDA drives (its manual, "Horizontal Pod Autoscaling"). In each period it
// may double the instances or add scalerMinStep, and it keeps the highest number that it wanted within scalerWindow.
const (
	scalerPeriod    = 15.0 // seconds
	scalerWindow    = 300.0
	scalerTolerance = 0.1
	scalerMinStep   = 4
)

// DefaultStartTime is how long an instance is taken to need until it consumes, with its scheduling and its image.
const DefaultStartTime = time.Minute

// autoscaler simulates a Scaler.
type autoscaler struct {
	Scaler

	course           course
	wanted, replicas []int // for each period so far
}

// ready applies the rule up to now, and returns the instances that consume. One that is added during the outage is taken
// to start only after it.
func (a *autoscaler) ready(now, queued float64) int {
	for len(a.replicas) <= int(now/scalerPeriod) {
		current := a.Min
		if n := len(a.replicas); n > 0 {
			current = a.replicas[n-1]
		}
		wanted := int(min(float64(a.Max), math.Ceil(queued/float64(a.Target))))
		if math.Abs(queued/float64(a.Target*current)-1) <= scalerTolerance {
			wanted = current
		}
		a.wanted = append(a.wanted, max(a.Min, wanted))
		kept := slices.Max(a.wanted[max(0, len(a.wanted)-int(scalerWindow/scalerPeriod)):])
		a.replicas = append(a.replicas, max(min(current, kept), min(wanted, max(2*current, current+scalerMinStep))))
	}
	since := now - a.StartSeconds
	if c := &a.course; c.outage > 0 && now >= c.from && since <= c.from+c.outage {
		since = c.from - a.StartSeconds
	}
	if since < 0 {
		return a.Min
	}
	return slices.Min(a.replicas[int(since/scalerPeriod):])
}

// scaled simulates a course under a rule.
func (fp *fleetPlanner) scaled(c course, rule Scaler) (*episode, error) {
	a, full := &autoscaler{Scaler: rule, course: c}, fp.capacity(rule.Max)
	e, err := fp.simulate(c, full, func(now, queued float64) float64 { return fp.capacity(a.ready(now, queued)) / full })
	if err == nil {
		e.replicas = a.replicas
	}
	return e, err
}

// findScaler returns the cheapest rule that meets the objectives with up to n instances: the fewest at a quiet time, and then the
// largest target. The last that it tries is the fixed fleet.
func (fp *fleetPlanner) findScaler(n int) (rule Scaler, err error) {
	fewest := 1
	for fewest < n && MaxUtilisation*fp.capacity(fewest) < (1+MinMargin)*fp.lowest {
		fewest++
	}
	outage, each := fp.req.Outage.Seconds(), fp.capacity(n)/float64(n)
	courses := append(fp.courses(fp.capacity(n), outage), fp.chosen.course)
	if c := fp.chosen.course; outage > 0 { // the most harm may now be done before the instances have followed the load
		for _, c.from = range c.traffic.WorstMoments(max(fp.capacity(fewest), fp.after), outage, fp.last) {
			courses = append(courses, c)
		}
		courses = append(courses, fp.courses(fp.capacity(n), 0)...)
	}
	courses = slices.CompactFunc(courses, func(a, b course) bool { return a.from == b.from && a.outage == b.outage })
	const inProgress = 4 // the target must exceed what a busy instance holds, or the fleet never shrinks
	rule = Scaler{Max: n, StartSeconds: cmp.Or(fp.req.StartTime, DefaultStartTime).Seconds()}
	for _, rule.Min = range slices.Compact([]int{fewest, (3*fewest + n) / 4, (fewest + n) / 2, (fewest + 3*n) / 4, n}) {
		for _, share := range []float64{4, 12, 36} {
			rule.Target = int(math.Ceil(RoundedUp(each * max(inProgress*fp.model.latency, (fp.fleet.ObjectiveSeconds-outage)/share))))
			e, err := fp.worst(courses, func(c course) (*episode, error) { return fp.scaled(c, rule) })
			if err != nil {
				return rule, err
			}
			if rule.TargetSeconds, rule.OldestSeconds = float64(rule.Target)/each, *e.OldestAgeMaxSeconds; len(fp.misses(e)) == 0 {
				return rule, nil
			}
		}
	}
	return rule, nil
}

// addDeployment adds the prefetch, the scaler, the timeline and the assumptions for n instances.
func (fp *fleetPlanner) addDeployment(n int) error {
	f := fp.fleet
	var scaled *episode
	if fp.p.Broker == profile.BrokerRabbitMQ && len(fp.plan.Misses) == 0 {
		rule, err := fp.findScaler(n)
		if err == nil {
			scaled, err = fp.scaled(fp.chosen.course, rule)
		}
		if err != nil {
			return err
		}
		f.Scaler = &rule
	}
	if c := fp.chosen.course; c.outage > 0 {
		f.OutageFromSeconds = &c.from
	}
	fp.addTimeline(n, scaled)
	fp.addPrefetch(n)
	fp.addQueues()
	fp.addAssumptions(n)
	return nil
}

// timelineMoments is the resolution of Fleet.Timeline.
const timelineMoments = 240

func (fp *fleetPlanner) addTimeline(n int, scaled *episode) {
	c, f := fp.chosen.course, fp.fleet
	end := max(fp.last, c.from+c.outage+result.OrZero(fp.chosen.DrainSeconds))
	if fp.req.Peak > 0 {
		end = min(c.traffic.End(), end+fp.last/8)
	}
	width := end / timelineMoments
	states := func(e *episode) []State {
		all := make([]State, timelineMoments)
		for _, s := range e.samples {
			for i := int((s.At.Seconds() - c.step) / width); i <= min(timelineMoments-1, int(s.At.Seconds()/width)); i++ {
				x := &all[max(0, i)]
				x.Instances, x.Backlog, x.OldestSeconds = n, max(x.Backlog, math.Round(e.backlogOf(s))), max(x.OldestSeconds, s.Age.Round(time.Millisecond).Seconds())
				if e.replicas != nil {
					x.Instances = e.replicas[min(len(e.replicas)-1, int(s.At.Seconds()/scalerPeriod))]
				}
			}
		}
		return all
	}
	for i, state := range states(fp.chosen) {
		from := float64(i) * width
		f.Timeline = append(f.Timeline, Moment{Seconds: from, RatePerSecond: c.traffic.Between(from, from+width), Fixed: state})
	}
	if scaled == nil {
		return
	}
	for i, state := range states(scaled) {
		f.Timeline[i].Scaled = &state
		f.Scaler.MeanInstances += float64(state.Instances) / timelineMoments
	}
}

// addPrefetch keeps the measured prefetch, unless an instance would hold so much that new ones get nothing.
func (fp *fleetPlanner) addPrefetch(n int) {
	c, f := consumerOf(fp.runs[0].Run), fp.fleet
	if c == nil {
		return
	}
	const share = 10
	each := fp.capacity(n) / float64(n)
	most := int(math.Ceil(RoundedUp(each * max(2*fp.model.latency, (f.ObjectiveSeconds-fp.req.Outage.Seconds())/share))))
	f.Prefetch, f.PrefetchReason = &c.Prefetch, "as measured"
	switch b := fp.runs[0].Result.Bottleneck; {
	case c.AutoAck:
		f.Prefetch, f.PrefetchReason = &most, "with manual acks: under auto-ack, neither an autoscaler nor an alert sees the backlog"
	case c.Prefetch == 0 || c.Prefetch > most:
		f.Prefetch, f.PrefetchReason = &most, "less than now, so that a few instances cannot hold the whole backlog"
	case b.Identified() && b.Name == result.BottleneckPrefetch && fp.runs[0].saturated():
		f.PrefetchReason = "as measured, and the limit of each instance: with more, fewer instances may be enough"
	}
}

func (fp *fleetPlanner) addQueues() {
	q := Queues{Work: fp.p.Service.Queue, Retry: append([]string{}, fp.p.Service.Retry...), Parking: fp.p.Service.Parking}
	for _, t := range fp.runs {
		if s := t.Result.Service; s != nil && s.Path != nil {
			q.Retry, q.Parking = append(q.Retry, s.Path.Retry...), cmp.Or(q.Parking, s.Path.Parking)
		}
		if s := t.Result.Service; s != nil && s.Shortened != nil { // these include the queues that a service declares on its first retry
			for _, delay := range s.Shortened.Queues {
				q.Retry = append(q.Retry, delay.Name)
			}
		}
		if c := consumerOf(t.Run); c != nil && c.AutoAck {
			q.AutoAck = true
		}
	}
	q.Retry = append([]string{}, slices.Compact(slices.Sorted(slices.Values(q.Retry)))...)
	if r := fp.model.retries; len(r.delays) > 0 {
		for failures := 1; failures < min(r.attempts, len(r.delays)+1); failures++ {
			q.Retrying += fp.peak * math.Pow(fp.model.failShare, float64(failures)) * r.delay(failures).Seconds() // Little's law
		}
	}
	fp.fleet.Queues = q
}

func (fp *fleetPlanner) addAssumptions(n int) {
	f := fp.fleet
	first := []string{
		fmt.Sprintf("An instance handles %s in production, as on the test machine, and the plan still holds if it is %s slower.", format.Rate(fp.capacity(n)/float64(n)), format.Percent(MinMargin)),
		"The production broker and database can take the demand below, and the messages cost as much as those of the runs.",
	}
	if fp.givenCount() > 0 {
		first[0] = fmt.Sprintf("An instance handles %s in production, as on the test machine.", format.Rate(fp.capacity(n)/float64(n)))
	}
	if f.OutageFromSeconds != nil {
		first = append(first, "The outage comes at the worst moment, "+result.DurationText(*f.OutageFromSeconds)+" into the chart.")
	}
	f.Assumptions = append(first, f.Assumptions...)
	if fp.p.Broker == profile.BrokerKafka {
		f.Assumptions = append(f.Assumptions, "The topic has a partition for each consumer, and the keys are spread evenly.")
	}
	if s := f.Scaler; s != nil {
		f.Assumptions = append(f.Assumptions, "A new instance consumes "+RoundText(s.StartSeconds)+" after the autoscaler adds it (--start-time), and none starts during an outage.")
	}
}
