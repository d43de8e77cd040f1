package bottleneck

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// FindForClasses sets the bottleneck of each item of topology.queues and of each message class: why its messages waited
// for the consumers. Call it after Find.
func FindForClasses(res *result.Result, p *profile.Profile) {
	isMeasured := res.Stages != nil && res.Utilization != nil && res.Rates.Offered != nil
	if len(res.Classes)+len(res.Queues) == 0 || !isMeasured {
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

	attemptTime                float64 // NaN for a user's service
	cost                       float64 // handler time of a message, over all its attempts; 1 for a user's service, where it is unknown
	demand, served, backlogSum float64 // cost per second that was offered and spent, and that of its backlog

	queued, buffered, admission, working float64 // mean times: ready, in a prefetch buffer, at a limit, and at work
}

func classesOf(r *run) (all []*classRun) {
	for i, name := range r.profile.Load.ClassNames() {
		class := r.result.Classes[name]
		if class == nil {
			continue
		}
		c := &classRun{run: r, class: class, name: name, index: i, priority: r.profile.Load.PriorityOf(i)}
		c.weighWork()
		c.splitTime()
		all = append(all, c)
	}
	return all
}

// weighWork sets the handler time that the class needs and took. Attempts that failed or timed out count too.
func (c *classRun) weighWork() {
	class := c.class
	c.attemptTime = math.NaN()
	c.cost = 1
	if !c.profile.Service.Configured() {
		measured := finiteOrZero(attemptTimeOf(class.Utilization.AttemptSeconds, class.Latency.Service))
		c.attemptTime = cmp.Or(measured, c.profile.WorkersByClass()[c.index].Service.MeanTime().Seconds())

		m := &class.Messages
		finished := countOf(m.Applied) + countOf(m.Refused) + countOf(m.Ignored) + countOf(m.Parked)
		c.cost = c.attemptTime * (1 + countOf(m.RetriesScheduled)/max(1, finished)) / c.perCall()
	}

	c.demand = c.cost * orZero(class.Rates.Offered)
	c.served = c.cost * orZero(class.Rates.Applied)
	if share := class.Utilization.Handlers; share != nil {
		c.served = *share * float64(cmp.Or(c.whole, c.run).profile.TotalHandlers())
	}
	if class.Backlog != nil {
		c.backlogSum = c.cost * float64(class.Backlog.Messages)
	}
}

// splitTime divides the class's mean time. Messages that never left the queue are in no stage, so their age counts too.
func (c *classRun) splitTime() {
	s := cmp.Or(c.class.StagesOfAll(), &result.Stages{})
	c.queued = orZero(s.Ready)
	c.buffered = orZero(s.Prefetch)
	c.admission = orZero(s.Admission)
	c.working = orZero(s.Handler) + orZero(s.Database)
	m := &c.class.Messages
	hasUndelivered := m.Delivered != nil && m.Confirmed != nil && *m.Delivered < *m.Confirmed
	if age := c.class.OldestAge.Unsettled; age != nil && hasUndelivered {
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
	isWorthNaming := wait >= minWait || (c.hasMissed && wait >= significant*orZero(cmp.Or(c.class.StagesOfAll(), &result.Stages{}).Total))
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
	b.Advice = f.advice.textWithSettings(c.profile, b.Set)
	return b
}

// cause returns a finding with one name, whose evidence continues a sentence.
func (c *classRun) cause() *finding {
	named := func(name, evidence string, a advice) *finding {
		return &finding{names: []string{name}, evidence: evidence, advice: a}
	}
	higher := c.othersWhere(func(o *classRun) bool { return o.priority > c.priority })
	rivals := heaviest(c.othersWhere(func(o *classRun) bool { return o.priority >= c.priority }))
	servedToHigher := servedTo(higher) / c.servedToAll()
	breakerOpen := orZero(c.result.Signals.BreakerOpenSeconds)
	limited := c.limitedClass()
	switch {
	case c.result.Stages.Ready == nil:
		return named(result.BottleneckUnclear, " in the queue or in the service, whose deliveries were not observed", advice{})
	case breakerOpen >= dominant*c.wait():
		return named(result.BottleneckUnclear, "; a circuit breaker, which stops all classes, was open for "+formatSeconds(breakerOpen), advice{})
	case c.admission > max(c.queued, c.buffered), c.whole != nil && c.whole.sharedLimit() != nil:
		return named(result.BottleneckUnclear, ", mostly at a limit that all classes share", advice{})
	case c.isAtRateLimit(&c.profile.Load.Classes[c.index]):
		return named(result.BottleneckRateLimit, ", mostly for its own rate limit", advice{})
	case limited >= 0 && !newWorkerRun(c.run).handlersFull():
		name := c.profile.Load.Classes[limited].Name
		return named(result.BottleneckOtherClasses, ", mostly behind "+name+", which holds the prefetch while it waits for its rate limit", c.adviseOwnQueue(name))
	case servedToHigher >= dominant && c.queued >= c.buffered:
		return named(result.BottleneckStarved,
			fmt.Sprintf(", starved by the higher priority of %s, which took %s of the work", namesOf(higher), percentText(servedToHigher)), c.adviseAgainstStarvation(higher))
	case c.waitsForItself():
		return named(result.BottleneckOwnClass, ", mostly behind its own messages", c.adviseCapacity())
	case c.buffered > c.queued:
		return named(result.BottleneckPrefetch, ", mostly "+c.bufferText()+", where no priority acts", c.adviseAgainstOthers(rivals))
	case len(rivals) > 0:
		return named(result.BottleneckOtherClasses, ", mostly behind "+namesOf(rivals)+c.handlerTimeText(rivals), c.adviseAgainstOthers(rivals))
	default:
		return named(result.BottleneckOtherClasses, " in the queue in spite of its priority, while "+namesOf(heaviest(c.others))+" held the consumers", c.adviseAgainstOthers(nil))
	}
}

// heaviest returns the fewest classes that did nearly all of the work of these, in the same order.
func heaviest(all []*classRun) []*classRun {
	byWork := slices.SortedStableFunc(slices.Values(all), func(a, b *classRun) int { return cmp.Compare(b.served, a.served) })
	total := servedTo(all)
	for n := 1; n < len(all); n++ {
		// Classes that did about as much as one that is named are named too.
		isNextLighter := byWork[n].served < dominant*byWork[n-1].served
		if servedTo(byWork[:n]) >= saturated*total && isNextLighter {
			return slices.DeleteFunc(slices.Clone(all), func(c *classRun) bool { return slices.Contains(byWork[n:], c) })
		}
	}
	return all
}

// handlerTimeText returns the end of a sentence about some classes: their share of the built-in handlers' time, if that is known.
func (c *classRun) handlerTimeText(some []*classRun) string {
	if c.class.Utilization.Handlers == nil || c.servedToAll() == 0 {
		return " in the queue"
	}
	return ", which took " + percentText(servedTo(some)/c.servedToAll()) + " of the handlers' time"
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

func (c *classRun) servedToAll() float64 { return c.served + servedTo(c.others) }

func servedTo(all []*classRun) float64 {
	return sumOf(all, func(c *classRun) float64 { return c.served })
}

// waitsForItself reports whether the class has most of the backlog, or alone offers nearly all that the consumers did.
func (c *classRun) waitsForItself() bool {
	othersBacklog := sumOf(c.others, func(o *classRun) float64 { return o.backlogSum })
	fillsConsumers := c.demand >= saturated*c.servedToAll() && (c.behind || othersBacklog == 0)
	return len(c.others) == 0 || c.backlogSum > othersBacklog || fillsConsumers
}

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
