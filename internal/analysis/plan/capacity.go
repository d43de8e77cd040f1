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
	reached string // what happens at that rate
	rate    float64
}

// bounds returns the limits that the settings and the servers have.
func (w *planner) bounds() []bound {
	p := &w.p.Workers
	all := []bound{w.workerBound()}
	if pool := poolOf(w.p); pool > 0 {
		all = append(all, bound{fmt.Sprintf("workers.pool_size=%d", p.PoolSize), "all database connections are in use", float64(pool) / w.c.Database.Mean().Seconds()})
	}
	if p.RateLimit > 0 {
		all = append(all, bound{fmt.Sprintf("workers.rate_limit=%g", p.RateLimit), "workers.rate_limit is reached", p.RateLimit})
	}
	if slots := p.Service.Slots; slots > 0 && meanWork(w.p) > 0 {
		all = append(all, bound{fmt.Sprintf("workers.service.slots=%d", slots), "the service that handlers call is saturated", float64(slots) / meanWork(w.p)})
	}
	switch servers := w.c.ceiling(w.handlers(), meanWork(w.p)); {
	case w.c.metLimit():
		all = append(all, bound{"broker and database", "broker or database is saturated", servers})
	case servers > 0:
		all = append(all, bound{"the highest measured rate", "", servers})
	}
	return all
}

// workerBound returns the limit that grows with the number of workers: their handlers, or their prefetch if that leaves handlers idle.
func (w *planner) workerBound() bound {
	p := &w.p.Workers
	handlers := float64(w.handlers()) / w.handlerSeconds()
	if window := float64(p.Count*p.Prefetch) / (w.handlerSeconds() + w.refill()); window < handlers {
		if w.refill() > idleShare*w.handlerSeconds() {
			return bound{fmt.Sprintf("workers.prefetch=%d", p.Prefetch), "the prefetch limit leaves handlers idle", window}
		}
		handlers = window
	}
	return bound{"the handlers", "all handlers are busy", handlers}
}

// idleShare is the share of a handler's time that waiting for the next delivery may cost without being worth a larger prefetch.
const idleShare = 0.05

// refill returns the mean time from the end of a handler to the delivery that its ack allows, in seconds.
func (w *planner) refill() float64 {
	if w.p.Workers.AckBatch == 1 {
		return w.c.Confirm.Seconds()
	}
	return (w.c.Confirm + w.p.Workers.AckInterval/2).Seconds()
}

// tightest returns the lowest of the bounds.
func (w *planner) tightest() bound {
	return slices.MinFunc(w.bounds(), func(a, b bound) int { return cmp.Compare(a.rate, b.rate) })
}

// capacity returns the most attempts per second of one queue.
func (w *planner) capacity() float64 { return w.tightest().rate }

// work returns the attempts per second that a rate of new messages causes.
func (w *planner) work(rate float64) float64 {
	return rate * queueing.Amplification(w.p.Workers.Fail.Transient, w.p.Retry.Attempts)
}

func (w *planner) utilisation(rate float64) float64 { return w.work(rate) / w.capacity() }

func (w *planner) handlers() int { return w.p.Workers.Count * w.p.Workers.Concurrency }

// handlerSeconds is the mean time of a handler.
func (w *planner) handlerSeconds() float64 { return meanWork(w.p) + w.c.Database.Mean().Seconds() }

// connections returns how many connections the handlers of all queues open to one database.
func (w *planner) connections() int {
	n := w.handlers()
	if w.p.Inbox.Strategy == inboxBatch {
		n = w.p.Inbox.Batch.Lanes * max(1, w.p.Workers.Processes)
	}
	if pool := w.p.Workers.PoolSize * max(1, w.p.Workers.Processes); pool > 0 {
		n = min(n, pool)
	}
	return n * w.ask.Queues
}

// reservedConnections are left for the superuser, monitoring and migrations.
const reservedConnections = 20

// freeConnections returns how many connections handlers may take of the measured database; 0 is unknown.
func (c *Calibration) freeConnections() int {
	return max(c.maxConnections-reservedConnections, c.maxConnections/2)
}
