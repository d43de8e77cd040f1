package bottleneck

import (
	"fmt"
	"slices"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file has the rules for a class with a rate limit of its own. That limit is never advised against.

// limitedClass returns the index of a class whose calls start about as fast as its rate limit allows, or -1.
func (r *run) limitedClass() int {
	return slices.IndexFunc(r.profile.Load.Classes, func(c profile.Class) bool { return r.isAtRateLimit(&c) })
}

func (r *run) isAtRateLimit(c *profile.Class) bool {
	measured := r.result.Classes[c.Name]
	if c.RateLimit == 0 || measured == nil || measured.Stages == nil {
		return false
	}

	allowed := c.RateLimit * newWorkerRun(r).activeWorkers()
	m := &measured.Messages
	attemptsPerMessage := 1 + countOf(m.RetriesScheduled)/max(1, countOf(m.Applied)+countOf(m.Parked))
	isAtLimit := orZero(measured.Rates.Applied)*attemptsPerMessage >= saturated*allowed
	// A backlog of the class may be over before the load is.
	hasDrainedAtLimit := measured.Backlog != nil && float64(measured.Backlog.Messages)*attemptsPerMessage/orNaN(measured.Backlog.DrainSeconds) >= saturated*allowed
	return (isAtLimit || hasDrainedAtLimit) && orZero(measured.StagesOfAll().Prefetch) >= minWait
}

// classRateLimit applies if the messages of a class wait for its rate limit, while handlers are idle.
func classRateLimit(r *workerRun) *finding {
	i := r.limitedClass()
	if areIdle := r.handlerOccupiedShare() < saturated; i < 0 || !areIdle {
		return nil
	}
	c := &r.profile.Load.Classes[i]
	return &finding{
		names: []string{result.BottleneckRateLimit}, advice: r.adviseOwnQueue(c.Name), causedByProfile: true, isChosen: true,
		evidence: fmt.Sprintf("Each worker starts at most %s calls/s of %s, whose waiting messages hold its prefetch. Handlers are idle %s of the time.",
			numberText(c.RateLimit), c.Name, percentText(1-r.handlerOccupiedShare())),
	}
}

// adviseOwnQueue separates a class with a rate limit from the others. It keeps as many workers, and so its rate in all.
func (r *run) adviseOwnQueue(class string) (a advice) {
	if len(r.result.Classes) < 2 {
		return a
	}
	a.text = "Give " + class + " a queue of its own, and keep its limit."
	if r.profile.Broker == profile.BrokerRabbitMQ && r.whole == nil { // with several queues, the user chooses the layout
		a.addSetting("topology.queues", "[{name: limited, classes: ["+class+"]}, {name: other}]")
	}
	return a
}
