package builtin

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/sim"
	"spillway/internal/profile"
)

// bound is one limit on the attempts per second of a queue.
type bound struct {
	name         string
	whenReached  string // what happens at the limit, for Plan.Limits; "" if the bound is not listed there
	rate         float64
	stage        sim.Stage // where messages wait at the limit
	item         int       // of topology.queues, for a limit of one
	isQuota      bool
	isMaxUnacked bool
}

// cause returns the cause of a miss at the limit.
func (b *bound) cause() cause {
	c := causeAt(b.stage, b.item)
	if b.isMaxUnacked {
		c.atMaxUnacked = 1
	}
	return c
}

// throughputBounds returns the throughput limits imposed by the settings and the servers.
func (m *model) throughputBounds() []bound {
	return append([]bound{m.workerBound()}, m.sharedBounds()...)
}

// sharedBounds returns the limits that more workers do not raise.
func (m *model) sharedBounds() (bounds []bound) {
	p := m.profile
	workers := &p.Workers
	addCalls := func(key string, value, callsPerSecond float64, b bound) {
		if value > 0 {
			b.name = key + "=" + format.Exact(value)
			b.rate = callsPerSecond * messagesPerCall(p)
			bounds = append(bounds, b)
		}
	}

	quota := workers.Service.Quota
	addCalls("workers.service.quota", quota, quota, bound{whenReached: "the dependency's quota is used up", stage: sim.AtRateLimit, isQuota: true})
	if pool := m.calibration.totalPoolSize(p); pool > 0 {
		addCalls(poolKey, float64(m.calibration.poolSize(p)), float64(pool)/m.transactionSeconds(),
			bound{whenReached: "all database connections are in use", stage: sim.AtPool})
	}

	addCalls(rateLimitKey, workers.RateLimit, workers.RateLimit, bound{whenReached: rateLimitKey + " is reached", stage: sim.AtRateLimit})
	for i, q := range p.Topology.Queues {
		if key, limit := keyOfItem(p, i, rateLimitKey), q.Workers.RateLimit; limit > 0 {
			addCalls(key, limit, limit/attemptShareOfQueue(m, i), bound{whenReached: key + " is reached", stage: sim.AtRateLimit, item: i})
		}
	}

	if slots := float64(workers.Service.Slots); slots > 0 && meanWorkTime(p) > 0 {
		addCalls("workers.service.slots", slots, slots/meanWorkTime(p), bound{whenReached: "the dependency that handlers call is saturated", stage: sim.AtSlots})
	}

	if limit := p.JetStream.MaxAckPending; limit > 0 {
		bounds = append(bounds, bound{
			name: fmt.Sprint(maxAckPendingKey, "=", limit), whenReached: maxAckPendingKey + " is reached",
			rate: float64(limit) / m.unackedSeconds(), stage: sim.InQueue, isMaxUnacked: true,
		})
	}

	if workers.Service.InTransaction {
		lockSeconds := m.transactionSeconds() - delayOutsideLock(p).Seconds()
		rate := 1 / (busiestRowShare(&p.Load) * max(lockSeconds, plan.MinCallTime.Seconds()))
		bounds = append(bounds, bound{name: "the busiest stock row", whenReached: "the busiest stock row is always locked", rate: rate, stage: sim.AtRowLock})
	}
	switch servers := m.calibration.ceilingFor(p); {
	case m.calibration.hasMeasuredCeiling():
		bounds = append(bounds, bound{name: "broker and database", whenReached: "broker or database is saturated", rate: servers, stage: sim.AtServers})
	case servers > 0:
		bounds = append(bounds, bound{name: "the highest measured rate", rate: servers, stage: sim.AtServers})
	}
	return bounds
}

// busiestRowShare returns the fraction of the messages that go to the most popular SKU.
func busiestRowShare(load *profile.Load) float64 {
	weights := float64(load.SKUs) // the sum over the SKUs, of which the first has 1
	if load.SKUDraw.Distribution == "zipf" {
		// This integral is above the sum of k^-exponent, so the share is not overestimated.
		power := 1 - load.SKUDraw.Exponent
		weights = 1 + math.Log(float64(load.SKUs))
		if power != 0 {
			weights = 1 + (math.Pow(float64(load.SKUs), power)-1)/power
		}
	}
	return max(load.SKUDraw.HotShare, (1-load.SKUDraw.HotShare)/weights)
}

// attemptShareOfQueue returns the fraction of the attempts that the i-th item of topology.queues gets.
func attemptShareOfQueue(m *model, i int) float64 {
	return m.ofQueue(i).attemptRate(shareOfQueue(m.profile, i)) / m.attemptRate(1)
}

// workerBound returns the limit that scales with the number of workers. With topology.queues, it is the rate of the whole
// load at which the workers of one item reach theirs.
func (m *model) workerBound() bound {
	if !hasQueues(m.profile) {
		return m.boundOfOneQueue("the handlers", "all handlers", prefetchKey)
	}

	var bounds []bound
	for i, q := range m.profile.Topology.Queues {
		b := m.ofQueue(i).boundOfOneQueue("the handlers of "+q.Name, "all handlers of "+q.Name, keyOfItem(m.profile, i, prefetchKey))
		b.item = i
		b.rate /= attemptShareOfQueue(m, i)
		bounds = append(bounds, b)
	}
	return tightestOf(bounds)
}

// boundOfOneQueue returns the limit of the handlers, or of their prefetch if that leaves them idle. The arguments name them.
func (m *model) boundOfOneQueue(handlers, allHandlers, prefetchPath string) bound {
	workers := &m.profile.Workers
	busy := m.handlerSeconds() + m.sleepSeconds()
	count := effectiveWorkers(m.profile)
	if count < float64(workers.Count) {
		handlers += fmt.Sprintf(" on %d partitions", partitionsOf(m.profile))
		allHandlers = "the handlers with the most partitions"
	}
	if workers.Polls() {
		return bound{
			name: fmt.Sprintf("%s in rounds of %d", handlers, workers.Poll.Size), whenReached: "all rounds are full",
			rate: count * float64(workers.Prefetch) / m.roundSeconds(), stage: sim.InQueue,
		}
	}

	handlerRate := count * float64(workers.Concurrency) * messagesPerCall(m.profile) / busy
	idle := m.refillSeconds()
	if workers.Prefetch < workers.Batch.Size { // no batch can fill
		idle += workers.Batch.Linger.Seconds()
	}
	if prefetchRate := count * float64(workers.Prefetch) / (busy + idle); prefetchRate < handlerRate {
		// A negligible idle time lowers the rate too, but is not blamed on the prefetch.
		if idle > idleShare*m.handlerSeconds() || workers.Prefetch < workers.Concurrency*workers.Batch.Size {
			name := fmt.Sprintf("%s=%d", prefetchPath, workers.Prefetch)
			return bound{name: name, whenReached: "the prefetch limit leaves handlers idle", rate: prefetchRate, stage: sim.InQueue}
		}
		handlerRate = prefetchRate
	}
	return bound{name: handlers, whenReached: allHandlers + " are busy", rate: handlerRate, stage: sim.InQueue}
}

// idleShare is the fraction of a handler's time that it may spend waiting for the next delivery
// before a larger prefetch is worthwhile.
const idleShare = 0.05

// refillSeconds returns the mean time from the end of a handler until its ack has made the broker
// deliver the next message.
func (m *model) refillSeconds() float64 {
	roundTrip := m.calibration.ackRoundTrip(m.profile)
	if m.profile.Workers.AckBatch == 1 {
		return roundTrip.Seconds()
	}
	return (roundTrip + m.profile.Workers.AckInterval/2).Seconds()
}

// tightestBound returns the lowest of the bounds.
func (m *model) tightestBound() bound { return tightestOf(m.throughputBounds()) }

// tightestOf returns the lowest of some bounds, or an infinite one if there are none.
func tightestOf(bounds []bound) bound {
	return slices.MinFunc(append(bounds, bound{rate: math.Inf(1)}), func(a, b bound) int { return cmp.Compare(a.rate, b.rate) })
}

// attemptCapacity returns the maximum attempts per second of one queue.
func (m *model) attemptCapacity() float64 { return m.tightestBound().rate }

// attemptRate returns the attempts per second, including retries, that a rate of new messages
// causes.
func (m *model) attemptRate(rate float64) float64 {
	return rate * meanOverClasses(m.profile, m.attemptsPerMessage)
}

func (m *model) utilisationAt(rate float64) float64 {
	return m.attemptRate(rate) / m.attemptCapacity()
}

// messagesPerCall returns the most messages that one call of a handler can have.
func messagesPerCall(p *profile.Profile) float64 {
	if p.Workers.Batch.Size == 0 {
		return 1
	}

	most := 1
	for _, w := range p.WorkersByQueue() {
		most = max(most, w.MostPerCall())
	}
	return float64(most)
}

// handlerSeconds returns the mean service time of a call: handler work plus database time, or the time of a failure.
func (m *model) handlerSeconds() float64 {
	if len(m.profile.Load.Classes) == 0 {
		return m.callSeconds(&m.profile.Workers)
	}
	ofAllAttempts := func(class *profile.Workers) float64 { return m.attemptsPerMessage(class) * m.callSeconds(class) }
	return meanOverClasses(m.profile, ofAllAttempts) / m.attemptRate(1)
}

// transactionSeconds returns the mean time for which a call holds a database connection.
func (m *model) transactionSeconds() float64 {
	if m.profile.Workers.Service.InTransaction {
		return m.handlerSeconds()
	}
	return m.calibration.Database.Mean().Seconds()
}

// databaseConnections returns how many connections the handlers of all queues open to one database.
func (m *model) databaseConnections() int {
	p := m.profile
	perProcess := cmp.Or(m.calibration.poolSize(p), p.HandlerConnections())
	return perProcess * max(1, p.Workers.Processes) * m.req.Queues
}

// reservedConnections are left for the superuser, monitoring and migrations.
const reservedConnections = 20

// freeConnections returns the number of connections to the measured database that handlers may use,
// or 0 if unknown.
func (c *Calibration) freeConnections() int {
	return max(c.maxConnections-reservedConnections, c.maxConnections/2)
}
