package builtin

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sort"
	"strconv"

	"spillway/internal/analysis/plan/solve"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
)

// This file chooses the database pools. A plan sizes the workers with as large a pool for each as the database allows, and
// then finds the smallest with which those workers still do.

// amplePool is a Design.Connections that gives each handler a connection.
const amplePool = math.MaxInt32

// choosesOwnPools reports whether a question is about the pool of each worker, without any evidence.
func choosesOwnPools(q *question) bool {
	p := q.original
	statesDatabaseTime := slices.ContainsFunc(p.WorkersByClass(), func(w profile.Workers) bool { return w.Service.Database > 0 })
	isAsked := p.Workers.Connections > 0 || q.req.MaxConnections > 0 || (statesDatabaseTime && !q.keepsWorkers())
	return isAsked && p.Workers.PoolSize == 0 && allowsOwnPools(p) && !q.IsFixed(anyItem, model.ConnectionsKey)
}

func allowsOwnPools(p *profile.Profile) bool {
	return p.NeedsDatabase() && p.Inbox.Strategy != model.InboxBatch
}

// fitPool applies the design's pool, within the limit of the database. Without one, it gives the handlers a pool if a
// connection for each would exceed that limit.
func fitPool(c *candidate) {
	workers := &c.Profile.Workers
	limit, setting := workermodel.ConnectionLimit(c.Model)
	allowed := cmp.Or(limit, amplePool) / c.Scenario.Queues
	if c.Connections > 0 {
		setConnections(c, max(1, min(c.Connections, allowed/c.Profile.TotalWorkers())), poolReason(c))
		return
	}

	hasPool := workers.PoolSize+workers.Connections > 0 || c.question.IsFixed(anyItem, model.ConnectionsKey) || c.question.IsFixed(anyItem, model.PoolKey)
	runWouldCapPool := !c.question.isOfRun && c.Profile.PoolCap(c.Calibration.MaxConnections) > 0
	if fits := limit == 0 || workermodel.DatabaseConnections(c.Model) <= limit; hasPool || (fits && !runWouldCapPool) {
		return
	}

	// Handlers rarely wait in a pool of twice the mean use when all are busy, plus an allowance for bursts.
	const bursts, burstsOfWorker = 8, 1
	perHandler := 2 * c.TransactionSeconds() / c.HandlerSeconds()
	reason := "one connection per handler would exceed " + setting
	if own := burstsOfWorker + int(math.Ceil(perHandler*float64(mostConcurrency(c.Profile)))); own*c.Profile.TotalWorkers() <= allowed && allowsOwnPools(c.Profile) {
		setConnections(c, own, reason)
		return
	}

	needed := bursts + int(math.Ceil(perHandler*float64(c.Profile.TotalHandlers())))
	workers.PoolSize = max(1, min(needed, allowed, model.MaximumOf(model.PoolKey))/max(1, workers.Processes))
	c.set(model.PoolKey, strconv.Itoa(workers.PoolSize), "a shared pool, since "+reason)
}

func poolReason(c *candidate) string {
	switch {
	case c.Connections == amplePool:
		return "one for each handler, as far as the database allows"
	case c.question.keepsWorkers():
		return "enough for these workers"
	default:
		return "the fewest that cost no further worker"
	}
}

func mostConcurrency(p *profile.Profile) int {
	return slices.MaxFunc(p.WorkersByQueue(), func(a, b profile.Workers) int { return a.Concurrency - b.Concurrency }).Concurrency
}

// setConnections gives each worker a pool, in place of a shared one.
func setConnections(c *candidate, connections int, reason string) {
	workers := &c.Profile.Workers
	workers.Connections = min(connections, mostConcurrency(c.Profile), model.MaximumOf(model.ConnectionsKey))
	reason += fmt.Sprintf("; %d in all", workermodel.DatabaseConnections(c.Model))
	c.set(model.ConnectionsKey, strconv.Itoa(workers.Connections), reason)
	if workers.PoolSize > 0 {
		workers.PoolSize = 0
		c.set(model.PoolKey, "0", "the shared pool is replaced by "+model.ConnectionsKey)
	}
}

// connectionsInUse returns how many connections the load of one queue needs at the highest planned utilization.
func connectionsInUse(m *workermodel.Model) float64 {
	return m.AttemptRate(m.Profile.Load.Rate) / workermodel.MessagesPerCall(m.Profile) * m.TransactionSeconds() / model.MaxUtilisation
}

// workersThatFillTheLimit returns the numbers of workers after which one more makes every pool smaller. Of 40 connections,
// 20 workers can use all, but 21 only 21.
func workersThatFillTheLimit(c *candidate) (workers []int) {
	limit, _ := workermodel.ConnectionLimit(c.Model)
	for pool := min(c.Connections, mostConcurrency(c.Profile)); pool > 1; pool-- {
		workers = append(workers, limit/c.Scenario.Queues/pool)
	}
	return slices.Compact(workers)
}

// otherPool gives each worker a pool of its own. For a run, that is what the load needs with the margin, and then twice as
// much each time.
func otherPool(a *obstacle) []solve.Design {
	if !allowsOwnPools(a.Profile) {
		return nil
	}

	connections := amplePool
	if a.question.isOfRun && a.Kind != model.TooManyConnections {
		workers := float64(a.Profile.TotalWorkers())
		connections = int(math.Ceil(connectionsInUse(a.PessimisticCase()) / workers))
		if current := float64(workermodel.DatabaseConnections(a.Model)) / workers; float64(connections) <= current {
			connections = min(mostConcurrency(a.Profile), int(math.Ceil(2*current)))
		}
	}
	return a.With(func(d *solve.Design) { d.Connections = connections })
}

// withSmallestPool returns a solution with the smallest pool that keeps its margin. A plan that removes no workers
// removes no connections either.
func withSmallestPool(q *question, s *solve.Search, o *solve.Outcome) (_ *solve.Outcome, err error) {
	if o == nil || !o.IsMet || o.Connections == 0 {
		return o, nil
	}

	most := q.configure(o.Design, o.Sizes).Profile.Workers.Connections
	least := 1
	if q.keepsWorkers() && q.original.Workers.PoolSize == 0 {
		least = min(most, q.original.Workers.UsableConnections())
	}

	with := func(connections int) *solve.Outcome {
		smaller := *o
		smaller.Connections = connections
		return &smaller
	}
	least += sort.Search(most-least, func(i int) bool {
		keepsMargin, failure := s.KeepsMargin(with(least + i))
		err = cmp.Or(err, failure)
		return keepsMargin
	})

	for ; least < most && err == nil; least++ {
		var isConfirmed bool
		if isConfirmed, err = s.IsConfirmed(with(least)); isConfirmed {
			return with(least), nil
		}
	}
	return o, err
}
