package builtin

import (
	"cmp"
	"fmt"
	"slices"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/queueing"
)

// bound is one limit on the attempts per second of a queue.
type bound struct {
	name        string
	whenReached string // what happens at the limit, for Plan.Limits; "" if the bound is not listed there
	rate        float64
}

// throughputBounds returns the throughput limits imposed by the settings and the servers.
func (pl *planner) throughputBounds() []bound {
	workers := &pl.planned.Workers
	bounds := []bound{pl.workerBound()}
	if pool := poolSizeOf(pl.planned); pool > 0 {
		rate := float64(pool) / pl.calibration.Database.Mean().Seconds()
		bounds = append(bounds, bound{fmt.Sprintf("workers.pool_size=%d", workers.PoolSize), "all database connections are in use", rate})
	}
	if workers.RateLimit > 0 {
		bounds = append(bounds, bound{fmt.Sprintf("workers.rate_limit=%g", workers.RateLimit), "workers.rate_limit is reached", workers.RateLimit})
	}
	if slots := workers.Service.Slots; slots > 0 && meanWorkTime(pl.planned) > 0 {
		rate := float64(slots) / meanWorkTime(pl.planned)
		bounds = append(bounds, bound{fmt.Sprintf("workers.service.slots=%d", slots), "the dependency that handlers call is saturated", rate})
	}
	switch servers := pl.calibration.ceilingFor(pl.handlerCount(), meanWorkTime(pl.planned)); {
	case pl.calibration.hasMeasuredCeiling():
		bounds = append(bounds, bound{"broker and database", "broker or database is saturated", servers})
	case servers > 0:
		bounds = append(bounds, bound{"the highest measured rate", "", servers})
	}
	return bounds
}

// workerBound returns the limit that scales with the number of workers: their handlers, or their
// prefetch if that leaves handlers idle.
func (pl *planner) workerBound() bound {
	workers := &pl.planned.Workers
	handlerRate := float64(pl.handlerCount()) / pl.handlerSeconds()
	if prefetchRate := float64(workers.Count*workers.Prefetch) / (pl.handlerSeconds() + pl.refillSeconds()); prefetchRate < handlerRate {
		if pl.refillSeconds() > idleShare*pl.handlerSeconds() {
			return bound{fmt.Sprintf("workers.prefetch=%d", workers.Prefetch), "the prefetch limit leaves handlers idle", prefetchRate}
		}
		handlerRate = prefetchRate
	}
	return bound{"the handlers", "all handlers are busy", handlerRate}
}

// idleShare is the fraction of a handler's time that it may spend waiting for the next delivery
// before a larger prefetch is worthwhile.
const idleShare = 0.05

// refillSeconds returns the mean time from the end of a handler until its ack has made the broker
// deliver the next message.
func (pl *planner) refillSeconds() float64 {
	if pl.planned.Workers.AckBatch == 1 {
		return pl.calibration.Confirm.Seconds()
	}
	return (pl.calibration.Confirm + pl.planned.Workers.AckInterval/2).Seconds()
}

// tightestBound returns the lowest of the bounds.
func (pl *planner) tightestBound() bound {
	return slices.MinFunc(pl.throughputBounds(), func(a, b bound) int { return cmp.Compare(a.rate, b.rate) })
}

// attemptCapacity returns the maximum attempts per second of one queue.
func (pl *planner) attemptCapacity() float64 { return pl.tightestBound().rate }

// attemptRate returns the attempts per second, including retries, that a rate of new messages
// causes.
func (pl *planner) attemptRate(rate float64) float64 {
	return rate * queueing.Amplification(pl.planned.Workers.Fail.Transient, pl.planned.Retry.Attempts)
}

func (pl *planner) utilisationAt(rate float64) float64 {
	return pl.attemptRate(rate) / pl.attemptCapacity()
}

func (pl *planner) handlerCount() int {
	return pl.planned.Workers.Count * pl.planned.Workers.Concurrency
}

// handlerSeconds returns the mean service time: handler work plus database time, or the time of a failure.
func (pl *planner) handlerSeconds() float64 {
	usual := meanWorkTime(pl.planned) + pl.calibration.Database.Mean().Seconds()
	fail := &pl.planned.Workers.Fail
	if fail.Time == 0 {
		return usual
	}
	share := fail.Transient + fail.Unknown + fail.Permanent
	return (1-share)*usual + share*min(fail.Time, pl.planned.Workers.HandlerTimeout).Seconds()
}

// databaseConnections returns how many connections the handlers of all queues open to one database.
func (pl *planner) databaseConnections() int {
	n := pl.handlerCount()
	if pl.planned.Inbox.Strategy == plan.InboxBatch {
		n = pl.planned.Inbox.Batch.Lanes * max(1, pl.planned.Workers.Processes)
	}
	if pool := pl.planned.Workers.PoolSize * max(1, pl.planned.Workers.Processes); pool > 0 {
		n = min(n, pool)
	}
	return n * pl.req.Queues
}

// reservedConnections are left for the superuser, monitoring and migrations.
const reservedConnections = 20

// freeConnections returns the number of connections to the measured database that handlers may use,
// or 0 if unknown.
func (c *Calibration) freeConnections() int {
	return max(c.maxConnections-reservedConnections, c.maxConnections/2)
}
