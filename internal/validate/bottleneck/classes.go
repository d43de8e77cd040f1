package bottleneck

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// FindForClasses sets the bottleneck of each item of topology.queues and of each message class: why its messages waited
// for the consumers. Call it after Find.
func FindForClasses(res *result.Result, p *profile.Profile) {
	if len(res.Classes)+len(res.Queues) == 0 || res.Stages == nil || res.Utilization == nil || res.Rates.Offered == nil {
		return
	}
	measured := newRun(res, p)
	thresholds := result.Evaluate(p.ParsedThresholds(), res)
	queues := queuesOf(measured)
	if len(queues) == 0 {
		explainClasses(measured, thresholds)
	}
	findForQueues(measured, queues)
	for _, q := range queues {
		explainClasses(q.run, thresholds)
	}
}

// explainClasses sets the bottlenecks of the classes that share a queue.
func explainClasses(measured *run, thresholds []result.ThresholdOutcome) {
	all := classesOf(measured)
	for _, c := range all {
		c.others = slices.DeleteFunc(slices.Clone(all), func(other *classRun) bool { return other == c })
		c.hasMissed = result.ClassMissed(c.name, thresholds)
		c.class.Bottleneck = c.explain()
	}
}

// classRun is a run, as one class that got messages has met it.
type classRun struct {
	*run
	class           *result.Class
	name            string
	index, priority int
	others          []*classRun
	hasMissed       bool // a threshold

	cost                       float64 // handler time of a message; 1 for a user's service, where it is unknown
	demand, served, backlogSum float64 // cost per second that was offered and applied, and that of its backlog

	queued, buffered, admission, working float64 // mean times: ready, in a prefetch buffer, at a limit, and at work
}

func classesOf(r *run) (all []*classRun) {
	for i, name := range r.profile.Load.ClassNames() {
		class := r.result.Classes[name]
		if class == nil {
			continue
		}
		c := &classRun{run: r, class: class, name: name, index: i, priority: r.profile.Load.PriorityOf(i), cost: 1}
		if !r.profile.Service.Configured() {
			c.cost = cmp.Or(finiteOrZero(latencyOrNaN(class.Latency.Service).Mean), r.profile.WorkersByClass()[i].Service.MeanTime().Seconds())
		}
		c.demand = c.cost * orZero(class.Rates.Offered)
		c.served = c.cost * orZero(class.Rates.Applied)
		if class.Backlog != nil {
			c.backlogSum = c.cost * float64(class.Backlog.Messages)
		}
		c.splitTime()
		all = append(all, c)
	}
	return all
}

// splitTime divides the class's mean time. Messages that never left the queue are in no stage, so their age counts too.
func (c *classRun) splitTime() {
	s := cmp.Or(c.class.Stages, &result.Stages{})
	c.queued = orZero(s.Ready)
	c.buffered = orZero(s.Prefetch)
	c.admission = orZero(s.Admission)
	c.working = orZero(s.Handler) + orZero(s.Database)
	m := &c.class.Messages
	if age := c.class.OldestAge.Unsettled; age != nil && m.Delivered != nil && m.Confirmed != nil && *m.Delivered < *m.Confirmed {
		c.queued = max(c.queued, age.P50)
	}
	// Under a backlog, what exceeds the time of a service's fastest message is taken for a wait, as in run.splitTime.
	if c.profile.Service.Configured() && (c.backlogged || c.profile.Load.TotalBacklog() > 0) {
		c.working = min(orZero(s.Unseen), finiteOrZero(latencyOrNaN(c.class.Latency.Sojourn).Min))
		c.buffered = orZero(s.Unseen) - c.working
	}
}

func (c *classRun) wait() float64 { return c.queued + c.buffered + c.admission }

func (c *classRun) explain() *result.Bottleneck {
	wait := c.wait()
	b := &result.Bottleneck{Name: result.BottleneckNone, Set: []string{}, Candidates: []string{}, Faults: []string{}}
	isWorthNaming := wait >= minWait || c.hasMissed && wait >= significant*orZero(cmp.Or(c.class.Stages, &result.Stages{}).Total)
	if !isWorthNaming || wait <= significant*c.working {
		return b
	}
	f := c.cause()
	b.Name = f.names[0]
	b.Evidence = fmt.Sprintf("%s waited a mean %s%s.", c.name, formatSeconds(wait), f.evidence)
	if faults := c.distortingFaults(&finding{}); len(faults) > 0 { // the cause and the settings would rest on distorted data
		b.Evidence = fmt.Sprintf("%s waited a mean %s%s.", c.name, formatSeconds(wait), c.faultText(faults))
		b.Faults = faults
		b.Candidates = f.names
		b.Name = result.BottleneckUnclear
		return b
	}
	b.Set = c.validOrNone(f.advice.set)
	b.Advice = f.advice.textWithSettings(b.Set)
	return b
}

// cause returns a finding with one name, whose evidence continues a sentence.
func (c *classRun) cause() *finding {
	named := func(name, evidence string, a advice) *finding {
		return &finding{names: []string{name}, evidence: evidence, advice: a}
	}
	higher := c.othersWhere(func(o *classRun) bool { return o.priority > c.priority })
	rivals := c.othersWhere(func(o *classRun) bool { return o.priority >= c.priority })
	servedToHigher := sumOf(higher, func(o *classRun) float64 { return o.served }) / c.servedToAll()
	breakerOpen := orZero(c.result.Signals.BreakerOpenSeconds)
	switch {
	case c.result.Stages.Ready == nil:
		return named(result.BottleneckUnclear, " in the queue or in the service, whose deliveries were not observed", advice{})
	case breakerOpen >= dominant*c.wait():
		return named(result.BottleneckUnclear, "; the circuit breaker, which all classes share, was open for "+formatSeconds(breakerOpen), advice{})
	case c.admission > max(c.queued, c.buffered), c.whole != nil && c.whole.sharedLimit() != nil:
		return named(result.BottleneckUnclear, ", mostly at a limit that all classes share", advice{})
	case servedToHigher >= dominant && c.queued >= c.buffered:
		return named(result.BottleneckStarved,
			fmt.Sprintf(", starved by the higher priority of %s, which took %s of the work", namesOf(higher), percentText(servedToHigher)), c.adviseAgainstStarvation(higher))
	case c.waitsForItself():
		return named(result.BottleneckOwnClass, ", mostly behind its own messages", c.adviseCapacity())
	case c.buffered > c.queued:
		return named(result.BottleneckPrefetch, ", mostly "+c.bufferText()+", where no priority acts", c.adviseOvertaking(rivals))
	case len(rivals) > 0:
		return named(result.BottleneckOtherClasses, ", mostly behind "+namesOf(rivals)+" in the queue", c.adviseOvertaking(rivals))
	default:
		return named(result.BottleneckOtherClasses, " in the queue in spite of its priority, while "+namesOf(c.others)+" held the consumers", c.adviseCapacity())
	}
}

// faultText continues the sentence about a wait in a run with faults of these kinds.
func (c *classRun) faultText(kinds []string) string {
	hitOthers := c.othersWhere(func(o *classRun) bool {
		return slices.ContainsFunc(c.profile.Faults, func(f profile.Fault) bool { return f.Class == o.name })
	})
	isSpared := !slices.ContainsFunc(c.profile.Faults, func(f profile.Fault) bool { return f.Class == "" || f.Class == c.name })
	if isSpared && len(hitOthers) > 0 {
		return ", in one queue with " + namesOf(hitOthers) + ", which " + strings.Join(kinds, " and ") + " hit"
	}
	return ", in a run with " + strings.Join(kinds, " and ")
}

func (c *classRun) bufferText() string {
	if c.profile.Service.Configured() {
		return "inside the service, as in its prefetch"
	}
	return "in the prefetch of busy workers"
}

func (c *classRun) servedToAll() float64 {
	return c.served + sumOf(c.others, func(o *classRun) float64 { return o.served })
}

// waitsForItself reports whether the class has most of the backlog, or alone offers nearly all that the consumers did.
func (c *classRun) waitsForItself() bool {
	othersBacklog := sumOf(c.others, func(o *classRun) float64 { return o.backlogSum })
	fillsConsumers := c.demand >= saturated*c.servedToAll() && (c.behind || othersBacklog == 0)
	return len(c.others) == 0 || c.backlogSum > othersBacklog || fillsConsumers
}

// adviseCapacity repeats the advice for the whole run, which holds for every class.
func (c *classRun) adviseCapacity() advice {
	return advice{text: "Only more capacity helps it.", set: c.result.Bottleneck.Set}
}

func (c *classRun) adviseAgainstStarvation(higher []*classRun) advice {
	if len(c.result.Bottleneck.Set) > 0 {
		return advice{text: "More capacity helps it, and keeps the priorities.", set: c.result.Bottleneck.Set}
	}
	a := advice{text: fmt.Sprintf("With the same priority it gets its turn, and %s will wait longer.", namesOf(higher))}
	a.addSetting(c.priorityKey(), c.profile.Load.HighestPriority())
	return a
}

// adviseOvertaking advises a priority above the rivals, and a prefetch at which priorities act.
func (c *classRun) adviseOvertaking(rivals []*classRun) (a advice) {
	const lowestHigh = 5 // on RabbitMQ 4.0 to 4.2, lower ones share a level with 0
	if c.profile.Broker != profile.BrokerRabbitMQ {
		return advice{text: "This broker has no priorities, so it needs more capacity or a queue of its own.", set: c.result.Bottleneck.Set}
	}
	var steps []string
	if c.profile.Service.Configured() {
		steps = append(steps, "a prefetch near the service's number of handlers")
	} else if enough := newWorkerRun(c.run).enoughPrefetch(); c.profile.Workers.Prefetch > enough && c.profile.Workers.Ack != profile.AckAuto {
		a.set = c.itemSets(newWorkerRun(c.run).lowerPrefetch(enough).set)
		steps = append(steps, "a smaller prefetch")
	}
	if len(rivals) > 0 {
		a.addSetting(c.priorityKey(), max(lowestHigh, c.profile.Load.HighestPriority()+1))
		steps = append([]string{"a higher priority"}, steps...)
	}
	if len(steps) == 0 {
		return c.adviseCapacity()
	}
	a.text = fmt.Sprintf("With %s it overtakes %s, which will wait longer.", strings.Join(steps, " and "), namesOf(c.others))
	return a
}

func (c *classRun) priorityKey() string { return fmt.Sprintf("load.classes.%d.priority", c.index) }

func (c *classRun) othersWhere(matches func(*classRun) bool) []*classRun {
	return slices.DeleteFunc(slices.Clone(c.others), func(o *classRun) bool { return !matches(o) })
}

func sumOf(all []*classRun, value func(*classRun) float64) (sum float64) {
	for _, c := range all {
		sum += value(c)
	}
	return sum
}

// namesOf names one class or two, and counts more.
func namesOf(all []*classRun) string {
	switch len(all) {
	case 1:
		return all[0].name
	case 2:
		return all[0].name + " and " + all[1].name
	default:
		return fmt.Sprintf("%d other classes", len(all))
	}
}
