package bottleneck

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"spillway/internal/result"
)

// This file explains the waits of a user's service that takes its classes from several queues. Its database sessions and
// its CPU time cannot be divided among them, so only the rules for a limit that all queues share see those.

// sharedServiceRules are the serviceRules for such limits.
var sharedServiceRules = []rule[*serviceRun]{serviceLock, interruptedService, serviceTimeout, serviceDependency}

// serviceQueuesOf returns the part of a run that each queue has, or nil if the service has only one. A class that came
// through several queues belongs to the first.
func serviceQueuesOf(whole *run) (all []*queueRun) {
	names := whole.profile.Load.ClassNames()
	var taken []int
	for _, consumer := range whole.result.Service.ClassQueues() {
		var classes []int
		for i, name := range names {
			if slices.Contains(consumer.Classes, name) && !slices.Contains(taken, i) {
				classes = append(classes, i)
			}
		}
		if len(classes) > 0 {
			taken = append(taken, classes...)
			all = append(all, &queueRun{run: whole.ofServiceQueue(consumer, classes), name: consumer.Queue})
		}
	}
	return all
}

func (r *run) ofServiceQueue(consumer result.ServiceConsumer, classes []int) *run {
	part := *r
	part.whole = r
	part.consumer = &consumer
	part.result = new(*r.result)
	part.sessions = result.Sessions{}
	part.keepClasses(classes)

	// The run has sampled only service.queue, so Little's law gives the mean numbers of messages.
	stages := part.result.Stages
	part.meanReady = part.finishedRate * orZero(stages.Ready)
	part.util = &result.Utilization{UnackedMean: new(part.finishedRate * orZero(stages.Unseen)), BrokerBlocked: r.util.BrokerBlocked}
	part.result.Utilization = part.util
	part.splitTime()
	return &part
}

// explainServiceQueue returns the finding for the wait of the messages in one of a service's queues, or nil.
func (q *queueRun) explainServiceQueue() *finding {
	if f := q.whole.sharedLimit(); f != nil {
		f.evidence = joinSentences(f.evidence, "All queues share this limit.")
		return f
	}

	r := newServiceRun(q.run)
	if !r.saturatesService() && r.wait.consume < r.work {
		return nil
	}

	factor := max(1, finiteOrZero(r.offeredRate/r.finishedRate)) / targetUtilization
	f := &finding{
		names: []string{result.BottleneckConcurrency}, fastestWasSlow: r.split.fastest >= slowSeconds,
		evidence: fmt.Sprintf("It gets %s msg/s, and %s handles %s.", numberText(r.offeredRate), q.consumer.ProcessesText(), numberText(r.finishedRate)),
		advice:   advice{text: fmt.Sprintf("Shorten that work, or give the queue about %.1f times the handlers.", factor)},
	}
	switch noneWaitsForHandler := r.split.unacked-r.split.working < dominant; {
	case q.whole.result.DatabaseContended():
		f.names = append(f.names, result.BottleneckDatabase)
		f.advice.text = "The database may be saturated. Reduce its work before you add handlers or instances."
		return f
	case noneWaitsForHandler && r.servicePrefetch() > 0:
		f.names = append(f.names, result.BottleneckPrefetch)
	}

	f.evidence = joinSentences(f.evidence, r.prefetchText(), q.othersBehindText())
	r.sizeInstances(f, int(math.Ceil(factor*r.instances())))
	return f
}

// othersBehindText names the other queues of a service whose unfinished work has grown, or returns "".
func (q *queueRun) othersBehindText() string {
	var names []string
	for _, other := range serviceQueuesOf(q.whole) {
		if other.name != q.name && len(other.result.ClassesBehind()) > 0 {
			names = append(names, other.name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "Also behind: " + strings.Join(names, ", ") + "."
}
