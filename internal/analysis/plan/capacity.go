package plan

import (
	"cmp"
	"fmt"
	"slices"

	"spillway/internal/analysis/plan/queueing"
)

// bound is one limit on the attempts per second of a queue.
type bound struct {
	name    string
	reached string // what happens at the limit, for Plan.Limits; "" if the bound is not listed there
	rate    float64
}

// bounds returns the throughput limits imposed by the settings and the servers.
func (pl *planner) bounds() []bound {
	p := &pl.p.Workers
	all := []bound{pl.workerBound()}
	if pool := poolOf(pl.p); pool > 0 {
		all = append(all, bound{fmt.Sprintf("workers.pool_size=%d", p.PoolSize), "all database connections are in use", float64(pool) / pl.c.Database.Mean().Seconds()})
	}
	if p.RateLimit > 0 {
		all = append(all, bound{fmt.Sprintf("workers.rate_limit=%g", p.RateLimit), "workers.rate_limit is reached", p.RateLimit})
	}
	if slots := p.Service.Slots; slots > 0 && meanWorkTime(pl.p) > 0 {
		all = append(all, bound{fmt.Sprintf("workers.service.slots=%d", slots), "the dependency that handlers call is saturated", float64(slots) / meanWorkTime(pl.p)})
	}
	switch servers := pl.c.ceiling(pl.handlers(), meanWorkTime(pl.p)); {
	case pl.c.saturated():
		all = append(all, bound{"broker and database", "broker or database is saturated", servers})
	case servers > 0:
		all = append(all, bound{"the highest measured rate", "", servers})
	}
	return all
}

// workerBound returns the limit that scales with the number of workers: their handlers, or their
// prefetch if that leaves handlers idle.
func (pl *planner) workerBound() bound {
	p := &pl.p.Workers
	handlers := float64(pl.handlers()) / pl.handlerSeconds()
	if window := float64(p.Count*p.Prefetch) / (pl.handlerSeconds() + pl.refillSeconds()); window < handlers {
		if pl.refillSeconds() > idleShare*pl.handlerSeconds() {
			return bound{fmt.Sprintf("workers.prefetch=%d", p.Prefetch), "the prefetch limit leaves handlers idle", window}
		}
		handlers = window
	}
	return bound{"the handlers", "all handlers are busy", handlers}
}

// idleShare is the fraction of a handler's time that it may spend waiting for the next delivery
// before a larger prefetch is worthwhile.
const idleShare = 0.05

// refillSeconds returns the mean time from the end of a handler until its ack has made the broker
// deliver the next message.
func (pl *planner) refillSeconds() float64 {
	if pl.p.Workers.AckBatch == 1 {
		return pl.c.Confirm.Seconds()
	}
	return (pl.c.Confirm + pl.p.Workers.AckInterval/2).Seconds()
}

// tightestBound returns the lowest of the bounds.
func (pl *planner) tightestBound() bound {
	return slices.MinFunc(pl.bounds(), func(a, b bound) int { return cmp.Compare(a.rate, b.rate) })
}

// capacity returns the maximum attempts per second of one queue.
func (pl *planner) capacity() float64 { return pl.tightestBound().rate }

// attemptRate returns the attempts per second, including retries, that a rate of new messages
// causes.
func (pl *planner) attemptRate(rate float64) float64 {
	return rate * queueing.Amplification(pl.p.Workers.Fail.Transient, pl.p.Retry.Attempts)
}

func (pl *planner) utilisation(rate float64) float64 { return pl.attemptRate(rate) / pl.capacity() }

func (pl *planner) handlers() int { return pl.p.Workers.Count * pl.p.Workers.Concurrency }

// handlerSeconds returns the mean service time: handler work plus database time.
func (pl *planner) handlerSeconds() float64 {
	return meanWorkTime(pl.p) + pl.c.Database.Mean().Seconds()
}

// connections returns how many connections the handlers of all queues open to one database.
func (pl *planner) connections() int {
	n := pl.handlers()
	if pl.p.Inbox.Strategy == inboxBatch {
		n = pl.p.Inbox.Batch.Lanes * max(1, pl.p.Workers.Processes)
	}
	if pool := pl.p.Workers.PoolSize * max(1, pl.p.Workers.Processes); pool > 0 {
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
