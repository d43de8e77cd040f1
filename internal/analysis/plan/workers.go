package plan

import (
	"fmt"
	"math"
	"strconv"
)

// staffing is what the search for workers varies.
type staffing struct {
	workers     int
	concurrency int
	spare       int // see planner.spare
}

// workers finds the fewest workers that meet every objective on a bad day, or else as measured, and the prefetch for them.
func (w *planner) workers() error {
	asMeasured := func(w *planner) *planner { return w }
	reason := fmt.Sprintf("the fewest that meet every objective, at up to %s utilisation, if handlers and servers are %s slower", percent(fullest), percent(w.c.margin()))
	best, found, err := w.search((*planner).badDay)
	if err == nil && !found {
		reason = fmt.Sprintf("the fewest that meet every objective as measured, at up to %s utilisation", percent(fullest))
		best, found, err = w.search(asMeasured)
		if found {
			w.plan.Certainty.Reasons = []string{fmt.Sprintf("there is no margin: an objective is missed if handlers and servers are %s slower", percent(w.c.margin()))}
		}
	}
	if err != nil {
		return err
	}
	if !found {
		reason = "more workers do not help"
	}
	w.staff(best)
	w.tellWorkers(reason)
	w.batches()
	w.shards()
	w.found, err = predict(w.p, w.c, FinalEvents, mostRuns)
	return err
}

// maxFactor bounds the search: whoever needs more than this many times the workers of the load alone needs something else.
const maxFactor = 16

// search returns the staffing with the fewest workers that meets every objective on such a day. If there is none, it returns one that
// keeps up if it can. Only where a profile cannot have enough workers do they get more handlers.
func (w *planner) search(day func(*planner) *planner) (best staffing, found bool, err error) {
	best = staffing{1, w.given.Workers.Concurrency, 1}
	w.staff(best)
	limit := maximum("workers.count")
	needed := day(w).fewest() * best.concurrency
	best.concurrency = max(best.concurrency, min(w.maxConcurrency(), (needed+limit-1)/limit))
	for c := best.concurrency; c <= w.maxConcurrency(); c *= 2 {
		if s, ok, err := w.searchPrefetch(day, c); ok || err != nil {
			return s, ok, err
		}
		if c*limit >= maxFactor*needed {
			break
		}
	}
	best.spare = w.spares(best.concurrency)[0]
	w.staff(best)
	best.workers = w.clip(max(w.badDay().fewest(), w.given.Workers.Count))
	return best, false, nil
}

// maxConcurrency returns the most handlers that the plan may give a worker.
func (w *planner) maxConcurrency() int {
	given := &w.given.Workers
	switch {
	case w.ask.fixed("workers.concurrency"), w.ask.fixed("workers.count"), w.given.Sharded():
		return given.Concurrency
	case w.ask.fixed("workers.prefetch"):
		return given.Prefetch
	default:
		return maximum("workers.concurrency")
	}
}

// searchPrefetch tries each prefetch in turn. A later one wins only if it needs fewer workers.
func (w *planner) searchPrefetch(day func(*planner) *planner, concurrency int) (best staffing, found bool, err error) {
	for _, spare := range w.spares(concurrency) {
		s, most := staffing{1, concurrency, spare}, maximum("workers.count")
		if found {
			most = best.workers - 1
		}
		if s.workers, err = w.searchCount(day, s, most); err != nil {
			return best, false, err
		}
		if s.workers > 0 {
			best, found = s, true
		}
	}
	return best, found, nil
}

// spares returns the values of planner.spare to try, the preferred one first. A larger prefetch keeps fast handlers busy. With slow ones
// it only makes messages wait behind a slow job while other workers are idle.
func (w *planner) spares(concurrency int) []int {
	w.staff(staffing{1, concurrency, 0})
	switch {
	case w.ask.fixed("workers.prefetch"):
		return []int{0}
	case w.refill() <= idleShare*w.handlerSeconds():
		return []int{0}
	default:
		return []int{2, 0}
	}
}

// searchCount returns the fewest workers, up to most, that are enough; 0 if none are. It doubles them, and then bisects.
func (w *planner) searchCount(day func(*planner) *planner, s staffing, most int) (n int, err error) {
	enough := func(workers int) bool {
		var misses []string
		if s.workers = workers; err == nil {
			w.staff(s)
			misses, err = day(w).try()
		}
		return err == nil && len(misses) == 0
	}
	w.staff(s)
	least := w.clip(day(w).fewest())
	most = min(most, w.clip(maxFactor*least))
	tooFew := least - 1
	for n = least; n <= most && !enough(n); n = min(2*n, most) {
		if tooFew = n; n == most {
			return 0, err
		}
	}
	if n > most {
		return 0, err
	}
	for n-tooFew > 1 {
		if middle := (tooFew + n) / 2; enough(middle) {
			n = middle
		} else {
			tooFew = middle
		}
	}
	return n, err
}

// fewest returns the number of workers below which none is tried.
func (w *planner) fewest() int {
	if w.ask.Within > 0 {
		draining := float64(w.ask.Backlog) / w.parts() / w.ask.Within.Seconds()
		return max(w.fewestFor(w.p.Load.Rate), w.fewestFor(fullest*(w.p.Load.Rate+draining)))
	}
	if w.ask.Backlog > 0 { // without an objective, the question is how long the present workers take
		return max(w.fewestFor(w.p.Load.Rate), w.given.Workers.Count)
	}
	return w.fewestFor(w.p.Load.Rate)
}

// fewestFor returns how many workers a rate needs at the highest utilisation.
func (w *planner) fewestFor(rate float64) int {
	each := w.workerBound().rate / float64(w.p.Workers.Count)
	return max(1, int(math.Ceil(min(w.work(rate)/(fullest*each), math.MaxInt32))))
}

// minWorkers returns the fewest workers that the profile's other keys allow.
func (w *planner) minWorkers() int {
	if w.p.Sharded() {
		return max(w.p.Order.Shards, w.p.Workers.Processes)
	}
	return max(1, w.p.Workers.Processes)
}

// clip returns the nearest number of workers that the plan may advise.
func (w *planner) clip(workers int) int {
	if w.ask.fixed("workers.count") {
		return w.given.Workers.Count
	}
	return min(max(workers, w.minWorkers()), maximum("workers.count"))
}

// fewEvents is the size of a simulation below which chance matters, so that the median of several decides.
const fewEvents = 30_000

// try simulates the settings, and returns why they are not enough.
func (w *planner) try() ([]string, error) {
	if u := w.work(w.p.Load.Rate) / w.workerBound().rate; u > fullest {
		return []string{fmt.Sprintf("utilisation is %s, above %s", percent(u), percent(fullest))}, nil
	}
	if misses := w.missesByFormula(); len(misses) > 0 {
		return misses, nil
	}
	f, err := Play(w.p, w.c, 0, searchEvents)
	if err == nil && f.Outcome.Events < fewEvents && len(w.ask.SLOs) > 0 {
		f, err = predict(w.p, w.c, searchEvents, fewestRuns)
	}
	if err != nil {
		return nil, err
	}
	return w.misses(f), nil
}

// staff sets the workers and what follows from them.
func (w *planner) staff(s staffing) {
	p, given := &w.p.Workers, &w.given.Workers
	p.Count, p.Concurrency, w.spare = s.workers, s.concurrency, s.spare
	if !w.ask.fixed("workers.prefetch") {
		// What a worker finishes while an ack waits and travels must be in its buffer already.
		inFlight := float64(p.Concurrency) / w.handlerSeconds() * (w.c.Confirm + p.AckInterval).Seconds()
		p.Prefetch = min(maximum("workers.prefetch"), p.Concurrency+int(math.Ceil(float64(s.spare)*inFlight)))
		if w.ask.fixed("workers.ack_batch") {
			p.Prefetch = max(p.Prefetch, given.AckBatch)
		}
	}
	p.AckBatch, p.PoolSize = min(given.AckBatch, p.Prefetch), given.PoolSize
	if free := w.c.freeConnections(); p.PoolSize == 0 && free > 0 && w.connections() > free && !w.ask.fixed("workers.pool_size") {
		p.PoolSize = max(1, min(free/w.ask.Queues, w.poolNeeded())/max(1, p.Processes))
	}
	if w.ask.Backlog > 0 {
		w.fitBacklog()
	}
}

// poolNeeded returns a number of connections for which handlers hardly wait: twice what they use when all are busy, and some for bursts.
func (w *planner) poolNeeded() int {
	const bursts = 8
	return bursts + int(math.Ceil(2*float64(w.handlers())*w.c.Database.Mean().Seconds()/w.handlerSeconds()))
}

// tellWorkers adds the settings of the workers to the plan.
func (w *planner) tellWorkers(reason string) {
	p, given := &w.p.Workers, &w.given.Workers
	tell := func(path string, value int, reason string) {
		if w.ask.fixed(path) {
			reason = "as given with --set"
		}
		w.set(path, strconv.Itoa(value), reason)
	}
	if w.ask.Backlog > 0 && w.ask.Within == 0 && p.Count == given.Count {
		reason = "as measured; --within finds the workers for a drain time"
	}
	if w.parts() > 1 {
		reason = "for each work queue: " + reason
	}
	tell("workers.count", p.Count, reason)
	if p.Concurrency == given.Concurrency {
		tell("workers.concurrency", p.Concurrency, "handlers in each worker, as measured")
	} else {
		tell("workers.concurrency", p.Concurrency, fmt.Sprintf("raised from %d, since a profile has at most %d workers", given.Concurrency, maximum("workers.count")))
	}
	if w.spare == 0 {
		tell("workers.prefetch", p.Prefetch, "one message for each handler, so that none waits behind a slow one")
	} else {
		tell("workers.prefetch", p.Prefetch, "one message for each handler, and enough to cover the round trip of an ack")
	}
	if p.AckBatch != given.AckBatch || w.c.measured != nil && p.AckBatch < w.c.measured.Workers.AckBatch {
		tell("workers.ack_batch", p.AckBatch, "must not exceed the prefetch")
	}
	if p.PoolSize != given.PoolSize {
		tell("workers.pool_size", p.PoolSize, fmt.Sprintf("one connection for each handler does not fit max_connections=%d", w.c.maxConnections))
	}
	if limit := given.Scale.Max; limit > 0 && limit < p.Count && !w.ask.fixed("workers.scale.most") {
		tell("workers.scale.most", p.Count, "must not be below workers.count")
	}
}
