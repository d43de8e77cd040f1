package bottleneck

import (
	"cmp"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// With topology.queues, the rules for the workers see each item as a run of its own. Those for what all items share see
// the whole run, and come first.

// queueRun is a run, as one item of topology.queues, or one of a service's queues, has met it.
type queueRun struct {
	*run
	name string
}

// sharedRules are the workerRules for the resources that all items share.
var sharedRules = []rule[*workerRun]{func(r *workerRun) *finding { return quota(r.run) }, sharedRateLimit, rowLock, databaseServer, sharedPool, serviceSlots}

// ownRules are those for an item's own workers.
var ownRules = []rule[*workerRun]{
	orRetries(rateLimit), orRetries(ownPools), openBreaker, classRateLimit, sleepingRetries, orRetries(smallBatches), orRetries(prefetchTooLow),
	orRetries(distantDatabase), orRetries(handlerConcurrency), awaitingAdmission, prefetchTooHigh,
}

// itemKeys are the keys of the workers that an item may have for itself.
var itemKeys = []string{"workers.count", "workers.prefetch", "workers.concurrency", "workers.rate_limit"}

func queuesOf(whole *run) (all []*queueRun) {
	if isPart := whole.whole != nil; isPart {
		return nil
	}
	if whole.profile.Service.Configured() {
		return serviceQueuesOf(whole)
	}

	for i, q := range whole.profile.Topology.Queues {
		if measured := whole.result.Queues[q.Name]; measured != nil {
			all = append(all, &queueRun{run: whole.ofQueue(i, measured), name: q.Name})
		}
	}
	return all
}

func (r *run) ofQueue(i int, q *result.Queue) *run {
	part := *r
	part.whole = r
	part.item = i
	part.profile = r.profile.OfQueue(i)
	part.util = new(*r.util)
	part.util.Handlers = q.Utilization.Handlers
	part.util.Admission = q.Utilization.Admission
	part.util.AttemptSeconds = q.Utilization.AttemptSeconds
	part.util.WhileWaiting = q.Utilization.WhileWaiting
	if q.Depth != nil {
		part.meanReady = q.Depth.Mean
	}
	part.result = new(*r.result)
	part.result.Utilization = part.util
	open := 0.0 // the run knows only how long any breaker was open
	if part.profile.Workers.Breaker.Enabled {
		open = min(orZero(r.result.Signals.BreakerOpenSeconds), orZero(q.Utilization.Admission)*r.loadSeconds)
	}
	part.result.Signals.BreakerOpenSeconds = &open
	if len(r.profile.Load.Classes) > 0 {
		part.keepClasses(r.profile.ClassesOfQueue(i))
	}
	part.splitTime()
	return &part
}

// keepClasses narrows the run's rates and times to some of its classes.
func (r *run) keepClasses(indexes []int) {
	all := r.result.Classes
	r.result.Classes = map[string]*result.Class{}
	r.offeredRate = 0
	r.finishedRate = 0
	var finished, retries float64
	var stages []*result.Stages
	var times []*result.Latency
	for _, i := range indexes {
		name := r.profile.Load.Classes[i].Name
		c := all[name]
		if c == nil {
			continue
		}
		r.result.Classes[name] = c
		m := &c.Messages
		unapplied := countOf(m.Refused) + countOf(m.Ignored) + countOf(m.Parked)
		r.offeredRate += orZero(c.Rates.Offered)
		r.finishedRate += orZero(c.Rates.Applied) + unapplied/r.loadSeconds
		finished += countOf(m.Applied) + unapplied
		retries += countOf(m.RetriesScheduled)
		stages = append(stages, c.StagesOfAll())
		times = append(times, c.Latency.Service)
	}
	r.retriedShare = retries / (retries + max(1, finished))
	r.attemptRate = r.finishedRate / (1 - r.retriedShare)
	r.behind = r.behind && r.finishedRate < r.offeredRate && !r.onlyOthersGrew()
	r.backlogged = r.backlogged && r.behind
	r.result.Stages = result.MeanStages(stages)
	r.result.Latency.Service = meanLatency(times)
}

// onlyOthersGrew reports whether the unfinished work has grown in some classes of the whole run, but in none of this part.
func (r *run) onlyOthersGrew() bool {
	return len(r.whole.result.ClassesBehind()) > 0 && len(r.result.ClassesBehind()) == 0
}

func countOf(n *int64) float64 { return float64(result.OrZero(n)) }

// meanLatency combines the minimums and means of several latencies, or returns nil without a sample.
func meanLatency(all []*result.Latency) (sum *result.Latency) {
	for _, l := range all {
		if l == nil {
			continue
		}
		sum = cmp.Or(sum, &result.Latency{Min: l.Min})
		sum.Count += l.Count
		sum.Mean += (l.Mean - sum.Mean) * float64(l.Count) / float64(sum.Count)
		sum.Min = min(sum.Min, l.Min)
	}
	return sum
}

// sufferingQueue returns the item whose messages waited longest for its workers, among those whose wait matters. It
// returns nil if the run has one queue.
func (r *run) sufferingQueue() *queueRun {
	all := queuesOf(r)
	if len(all) == 0 {
		return nil
	}
	weight := func(q *queueRun) float64 {
		if !q.consumersMatter(0) {
			return 0
		}
		return q.wait.consume
	}
	return slices.MaxFunc(all, func(a, b *queueRun) int { return cmp.Compare(weight(a), weight(b)) })
}

// explain returns the finding for the wait of the item's messages, or nil.
func (q *queueRun) explain() *finding {
	var f *finding
	if q.consumer != nil {
		f = q.explainServiceQueue()
	} else {
		f = q.orWhileWaiting(explainItem)
	}

	if f != nil {
		f.queue = q.name
	}
	return f
}

func explainItem(q *run) *finding {
	whole := q.whole
	if q.isWhileWaiting {
		whole = cmp.Or(whole.whileWaiting(), whole)
	}

	f := whole.sharedLimit()
	if f != nil {
		f.evidence = joinSentences(f.evidence, "All queues share this limit.")
		f.advice.set = slices.DeleteFunc(f.advice.set, func(set string) bool { return isSetOf(set, "workers.prefetch", "workers.concurrency") })
	} else if f = firstFinding(newWorkerRun(q), ownRules); f != nil {
		f.advice.set = q.itemSets(f.advice.set)
	}
	return f
}

func (q *queueRun) unexplained() *finding {
	f := q.run.unexplained()
	f.queue = q.name
	return f
}

// sharedLimit returns the finding about a resource that all items share, or nil.
func (r *run) sharedLimit() *finding {
	if r.profile.Service.Configured() {
		return firstFinding(newServiceRun(r), sharedServiceRules)
	}

	all := *r // with one worker for each handler of any item
	all.profile = new(*r.profile)
	all.profile.Workers.Count = r.profile.TotalHandlers()
	all.profile.Workers.Concurrency = 1
	return firstFinding(newWorkerRun(&all), sharedRules)
}

// sharedRateLimit is rateLimit for a run whose handlers may also wait for the limits of their items.
func sharedRateLimit(r *workerRun) *finding {
	if r.callRate() < saturated*r.profile.Workers.RateLimit {
		return nil
	}
	return rateLimit(r)
}

func sharedPool(r *workerRun) *finding {
	if r.profile.Workers.Connections > 0 {
		return nil
	}
	return connectionPool(r)
}

// ownPools is connectionPool for an item whose workers have their own. Only the stages tell how it used them.
func ownPools(r *workerRun) *finding {
	w := &r.profile.Workers
	s := r.result.Stages
	if w.Connections == 0 || s == nil {
		return nil
	}

	item := *r.run
	item.util = new(*r.util)
	attempt := orNaN(s.Handler) + orNaN(s.Pool) + orNaN(s.Database)
	item.util.PoolWait = result.Number(orNaN(s.Pool) / attempt)
	item.util.Database = result.Number(orNaN(s.Database) / attempt)
	item.util.Pool = result.Number(min(1, r.callRate()*r.serviceTime*orNaN(item.util.Database)/float64(w.Count*w.UsableConnections())))
	return connectionPool(newWorkerRun(&item))
}

// itemSets turns advice for the workers into advice for those of the run's item, if it has one.
func (r *run) itemSets(all []string) (sets []string) {
	if r.whole == nil {
		return all
	}
	for _, set := range all {
		switch {
		case isSetOf(set, itemKeys...):
			sets = append(sets, profile.QueuePath(r.item)+"."+set)
		case !isSetOf(set, "workers.ack_batch", "workers.pool_size"): // the first follows the item's prefetch, and the second was sized for it alone
			sets = append(sets, set)
		}
	}
	return sets
}

func isSetOf(set string, keys ...string) bool {
	key, _, _ := strings.Cut(set, "=")
	return slices.Contains(keys, key)
}

// findForQueues sets the bottleneck of each queue's part of the run, and of each item.
func findForQueues(whole *run, queues []*queueRun) {
	for _, q := range queues {
		b := &result.Bottleneck{Name: result.BottleneckNone, Set: []string{}, Candidates: []string{}, Faults: []string{}}
		if q.consumersMatter(0) {
			b = whole.toBottleneck(cmp.Or(q.explain(), q.unexplained()), "")
		}
		q.result.Bottleneck = b
		if item := whole.result.Queues[q.name]; item != nil {
			item.Bottleneck = b
		}
	}
}
