package bottleneck

import (
	"fmt"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file has what to change for a class that waited. classes.go finds why it did.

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

// adviseAgainstOthers advises a class that waited for other classes. ahead are those of them that a priority would pass.
func (c *classRun) adviseAgainstOthers(ahead []*classRun) advice {
	hasPriorities := c.profile.Broker == profile.BrokerRabbitMQ
	holders := heaviest(c.others)
	switch {
	case !hasPriorities && c.profile.Service.Configured():
		return advice{text: "This broker has no priorities, so it needs more capacity or a queue of its own.", set: c.result.Bottleneck.Set}
	case !hasPriorities:
		return advice{text: "This broker has no priorities, so it needs more capacity or a queue of its own; measure that as a profile of its own.", set: c.result.Bottleneck.Set}
	case slices.ContainsFunc(holders, c.isHeldUpByOneAttemptOf):
		return c.adviseAgainstLongAttempts(holders)
	default:
		return c.adviseOvertaking(ahead)
	}
}

// isHeldUpByOneAttemptOf reports whether the class would wait too long even at the head of the queue, until a handler
// ends an attempt of the other class.
func (c *classRun) isHeldUpByOneAttemptOf(other *classRun) bool {
	untilFreeHandler := other.attemptTime / newWorkerRun(c.run).totalHandlers()
	isMissed := func(t profile.Threshold) bool {
		class, path := result.SplitClass(t.Path)
		limitsTime := strings.HasPrefix(path, "latency_seconds.sojourn.") || strings.HasPrefix(path, "oldest_age_seconds.")
		isExceeded := strings.HasPrefix(t.Op, "<") && untilFreeHandler+c.working >= t.Value
		return class == c.name && limitsTime && isExceeded
	}
	return untilFreeHandler >= dominant*c.wait() || slices.ContainsFunc(c.profile.ParsedThresholds(), isMissed)
}

// adviseAgainstLongAttempts separates the classes that hold the handlers from all others. If either part would
// still overload its workers, it needs more handlers in any case. With several queues, the user chooses the layout.
func (c *classRun) adviseAgainstLongAttempts(holders []*classRun) advice {
	const reason = "No priority interrupts an attempt"
	demand := func(o *classRun) float64 { return o.demand }
	ofHolders := sumOf(holders, demand)
	ofRest := c.demand + sumOf(c.others, demand) - ofHolders
	if max(ofHolders, ofRest) >= newWorkerRun(c.run).totalHandlers() || c.whole != nil {
		return advice{text: reason + ", so it needs more handlers or a queue of its own.", set: c.result.Bottleneck.Set}
	}

	var names []string
	for _, holder := range holders {
		names = append(names, holder.name)
	}
	a := advice{text: reason + ", so give " + namesOf(holders) + " another queue, with its own workers."}
	a.addSetting("topology.queues", "[{name: slow, classes: ["+strings.Join(names, ", ")+"]}, {name: fast}]")
	return a
}

// adviseOvertaking advises a priority above the classes ahead, and a prefetch at which priorities act.
func (c *classRun) adviseOvertaking(ahead []*classRun) (a advice) {
	var steps []string
	if c.profile.Service.Configured() {
		steps = append(steps, "a prefetch near the service's number of handlers")
	} else if enough := newWorkerRun(c.run).enoughPrefetch(); c.profile.Workers.Prefetch > enough && c.profile.Workers.Ack != profile.AckAuto {
		a.set = c.itemSets(newWorkerRun(c.run).lowerPrefetch(enough).set)
		steps = append(steps, "a smaller prefetch")
	}

	overtaken := c.others
	if len(ahead) > 0 {
		overtaken = ahead
		c.raiseAbove(ahead, &a)
		steps = append([]string{"a higher priority"}, steps...)
	}
	if len(steps) == 0 {
		return c.adviseCapacity()
	}

	a.text = fmt.Sprintf("With %s it overtakes %s, which will wait longer.", strings.Join(steps, " and "), namesOf(overtaken))
	return a
}

// raiseAbove raises the class together with its equals and betters, so that it overtakes only the classes ahead.
func (c *classRun) raiseAbove(ahead []*classRun, a *advice) {
	level := 5 // on RabbitMQ 4.0 to 4.2, lower ones share a level with 0
	for _, o := range ahead {
		level = max(level, o.priority+1)
	}

	isRaised := func(o *classRun) bool {
		return o.priority >= c.priority && o.priority < level && !slices.Contains(ahead, o)
	}
	raised := append(c.othersWhere(isRaised), c)
	slices.SortFunc(raised, func(x, y *classRun) int { return x.index - y.index })
	for _, o := range raised {
		a.addSetting(o.priorityKey(), level)
	}
}

func (c *classRun) priorityKey() string { return fmt.Sprintf("load.classes.%d.priority", c.index) }
