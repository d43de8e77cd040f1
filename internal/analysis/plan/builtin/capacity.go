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
func (m *model) throughputBounds() []bound {
	workers := &m.profile.Workers
	bounds := []bound{m.workerBound()}
	if pool := poolSizeOf(m.profile); pool > 0 {
		rate := float64(pool) / m.calibration.Database.Mean().Seconds()
		bounds = append(bounds, bound{fmt.Sprintf("workers.pool_size=%d", workers.PoolSize), "all database connections are in use", rate})
	}
	if workers.RateLimit > 0 {
		bounds = append(bounds, bound{fmt.Sprintf("workers.rate_limit=%g", workers.RateLimit), "workers.rate_limit is reached", workers.RateLimit})
	}
	if slots := workers.Service.Slots; slots > 0 && meanWorkTime(m.profile) > 0 {
		rate := float64(slots) / meanWorkTime(m.profile)
		bounds = append(bounds, bound{fmt.Sprintf("workers.service.slots=%d", slots), "the dependency that handlers call is saturated", rate})
	}
	switch servers := m.calibration.ceilingFor(m.handlerCount(), meanWorkTime(m.profile)); {
	case m.calibration.hasMeasuredCeiling():
		bounds = append(bounds, bound{"broker and database", "broker or database is saturated", servers})
	case servers > 0:
		bounds = append(bounds, bound{"the highest measured rate", "", servers})
	}
	return bounds
}

// workerBound returns the limit that scales with the number of workers: their handlers, or their
// prefetch if that leaves handlers idle.
func (m *model) workerBound() bound {
	workers := &m.profile.Workers
	handlerRate := float64(m.handlerCount()) / m.handlerSeconds()
	if prefetchRate := float64(workers.Count*workers.Prefetch) / (m.handlerSeconds() + m.refillSeconds()); prefetchRate < handlerRate {
		// A negligible idle time lowers the rate too, but is not blamed on the prefetch.
		if m.refillSeconds() > idleShare*m.handlerSeconds() {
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
func (m *model) refillSeconds() float64 {
	if m.profile.Workers.AckBatch == 1 {
		return m.calibration.Confirm.Seconds()
	}
	return (m.calibration.Confirm + m.profile.Workers.AckInterval/2).Seconds()
}

// tightestBound returns the lowest of the bounds.
func (m *model) tightestBound() bound {
	return slices.MinFunc(m.throughputBounds(), func(a, b bound) int { return cmp.Compare(a.rate, b.rate) })
}

// attemptCapacity returns the maximum attempts per second of one queue.
func (m *model) attemptCapacity() float64 { return m.tightestBound().rate }

// attemptRate returns the attempts per second, including retries, that a rate of new messages
// causes.
func (m *model) attemptRate(rate float64) float64 {
	return rate * queueing.Amplification(m.profile.Workers.Fail.Transient, m.profile.Retry.Attempts)
}

func (m *model) utilisationAt(rate float64) float64 {
	return m.attemptRate(rate) / m.attemptCapacity()
}

func (m *model) handlerCount() int {
	return m.profile.Workers.Count * m.profile.Workers.Concurrency
}

// handlerSeconds returns the mean service time: handler work plus database time, or the time of a failure.
func (m *model) handlerSeconds() float64 {
	usual := meanWorkTime(m.profile) + m.calibration.Database.Mean().Seconds()
	fail := &m.profile.Workers.Fail
	if fail.Time == 0 {
		return usual
	}
	share := fail.Transient + fail.Unknown + fail.Permanent
	return (1-share)*usual + share*min(fail.Time, m.profile.Workers.HandlerTimeout).Seconds()
}

// databaseConnections returns how many connections the handlers of all queues open to one database.
func (m *model) databaseConnections() int {
	n := m.handlerCount()
	if m.profile.Inbox.Strategy == plan.InboxBatch {
		n = m.profile.Inbox.Batch.Lanes * max(1, m.profile.Workers.Processes)
	}
	if pool := m.profile.Workers.PoolSize * max(1, m.profile.Workers.Processes); pool > 0 {
		n = min(n, pool)
	}
	return n * m.req.Queues
}

// reservedConnections are left for the superuser, monitoring and migrations.
const reservedConnections = 20

// freeConnections returns the number of connections to the measured database that handlers may use,
// or 0 if unknown.
func (c *Calibration) freeConnections() int {
	return max(c.maxConnections-reservedConnections, c.maxConnections/2)
}
