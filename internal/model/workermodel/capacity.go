package workermodel

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/model"
	"spillway/internal/model/sim"
	"spillway/internal/profile"
)

// Bound is one limit on the attempts per second of a queue.
type Bound struct {
	Name         string
	WhenReached  string // what happens at the limit, for Plan.Limits; "" if the bound is not listed there
	Rate         float64
	Stage        sim.Stage // where messages wait at the limit
	item         int       // of topology.queues, for a limit of one
	IsQuota      bool
	isMaxUnacked bool
}

// cause returns the cause of a miss at the limit.
func (b *Bound) cause() model.Cause {
	c := model.CauseAt(b.Stage, b.item)
	if b.isMaxUnacked {
		c.AtMaxUnacked = 1
	}
	return c
}

// ThroughputBounds returns the throughput limits imposed by the settings and the servers.
func ThroughputBounds(m *Model) []Bound {
	return append([]Bound{m.WorkerBound()}, m.SharedBounds()...)
}

// SharedBounds returns the limits that more workers do not raise.
func (m *Model) SharedBounds() (bounds []Bound) {
	p := m.Profile
	workers := &p.Workers
	addCalls := func(key string, value, callsPerSecond float64, b Bound) {
		if value > 0 {
			b.Name = key + "=" + format.Exact(value)
			b.Rate = callsPerSecond * MessagesPerCall(p)
			bounds = append(bounds, b)
		}
	}

	quota := workers.Service.Quota
	addCalls("workers.service.quota", quota, quota, Bound{WhenReached: "the dependency's quota is used up", Stage: sim.AtRateLimit, IsQuota: true})
	if pool := m.Calibration.totalPoolSize(p); pool > 0 {
		addCalls(model.PoolKey, float64(m.Calibration.PoolSize(p)), float64(pool)/m.TransactionSeconds(),
			Bound{WhenReached: "all connections of the shared pool are in use", Stage: sim.AtPool})
	}

	addCalls(model.RateLimitKey, workers.RateLimit, workers.RateLimit, Bound{WhenReached: model.RateLimitKey + " is reached", Stage: sim.AtRateLimit})
	for i, q := range p.Topology.Queues {
		if key, limit := KeyOfItem(p, i, model.RateLimitKey), q.Workers.RateLimit; limit > 0 {
			addCalls(key, limit, limit/attemptShareOfQueue(m, i), Bound{WhenReached: key + " is reached", Stage: sim.AtRateLimit, item: i})
		}
	}

	if slots := float64(workers.Service.Slots); slots > 0 && MeanWorkTime(p) > 0 {
		addCalls("workers.service.slots", slots, slots/MeanWorkTime(p), Bound{WhenReached: "the dependency that handlers call is saturated", Stage: sim.AtSlots})
	}

	if limit := p.JetStream.MaxAckPending; limit > 0 {
		bounds = append(bounds, Bound{
			Name: fmt.Sprint(model.MaxAckPendingKey, "=", limit), WhenReached: model.MaxAckPendingKey + " is reached",
			Rate: float64(limit) / UnackedSeconds(m), Stage: sim.InQueue, isMaxUnacked: true,
		})
	}

	if workers.Service.InTransaction {
		lockSeconds := m.TransactionSeconds() - delayOutsideLock(p).Seconds()
		rate := 1 / (busiestRowShare(&p.Load) * max(lockSeconds, model.MinCallTime.Seconds()))
		bounds = append(bounds, Bound{Name: "the busiest stock row", WhenReached: "the busiest stock row is always locked", Rate: rate, Stage: sim.AtRowLock})
	}
	switch servers := m.Calibration.ceilingFor(p); {
	case m.Calibration.HasMeasuredCeiling():
		bounds = append(bounds, Bound{Name: "broker and database", WhenReached: "broker or database is saturated", Rate: servers, Stage: sim.AtServers})
	case servers > 0:
		bounds = append(bounds, Bound{Name: "the highest measured rate", Rate: servers, Stage: sim.AtServers})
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
func attemptShareOfQueue(m *Model, i int) float64 {
	return m.OfQueue(i).AttemptRate(ShareOfQueue(m.Profile, i)) / m.AttemptRate(1)
}

// WorkerBound returns the limit that scales with the number of workers. With topology.queues, it is the rate of the whole
// load at which the workers of one item reach theirs.
func (m *Model) WorkerBound() Bound {
	m = m.withoutSpare()
	if !HasQueues(m.Profile) {
		return boundOfOneQueue(m, "the handlers", "all handlers", model.PrefetchKey)
	}

	var bounds []Bound
	for i, q := range m.Profile.Topology.Queues {
		b := boundOfOneQueue(m.OfQueue(i), "the handlers of "+q.Name, "all handlers of "+q.Name, KeyOfItem(m.Profile, i, model.PrefetchKey))
		b.item = i
		b.Rate /= attemptShareOfQueue(m, i)
		bounds = append(bounds, b)
	}
	return TightestOf(bounds)
}

// boundOfOneQueue returns the limit of an item's workers. The arguments name their handlers and their prefetch.
func boundOfOneQueue(m *Model, handlers, allHandlers, prefetchPath string) Bound {
	switch p := m.Profile; {
	case p.Load.HotKeyShare > 0:
		handlers += " with the hot key"
		allHandlers = handlers
	case p.Sharded():
		handlers += fmt.Sprint(" of order.shards=", p.Order.Shards)
	case p.IsConsumerGroup() && partitionsOf(p)%p.Workers.Count != 0:
		handlers += fmt.Sprintf(" on %d partitions", partitionsOf(p))
		allHandlers = "the handlers with the most partitions"
	}

	b := TightestOf(append(limitsOfWorker(m), handlersOfWorker(m, handlers, allHandlers, prefetchPath)))
	b.Rate *= effectiveWorkers(m)
	return b
}

// limitsOfWorker returns the bounds of one worker besides its handlers: its pool, and the rate limits of the classes.
func limitsOfWorker(m *Model) (bounds []Bound) {
	p := m.Profile
	if n := p.Workers.Connections; n > 0 && n < p.Workers.Concurrency {
		bounds = append(bounds, Bound{
			Name: fmt.Sprint(model.ConnectionsKey, "=", n), WhenReached: "all database connections of a worker are in use",
			Rate: float64(n) * MessagesPerCall(p) / m.TransactionSeconds(), Stage: sim.AtOwnPool,
		})
	}

	for i, c := range p.Load.Classes {
		if c.RateLimit > 0 && c.Share > 0 {
			share := p.Load.ClassFractions()[i] * m.attemptsPerMessage(new(p.Workers.ForClass(c))) / m.AttemptRate(1)
			name := "the rate_limit of " + c.Name
			bounds = append(bounds, Bound{Name: name, WhenReached: name + " is reached", Rate: c.RateLimit / share, Stage: sim.AtClassLimit})
		}
	}
	return bounds
}

// handlersOfWorker returns the bound of one worker's handlers, or of their prefetch if that leaves them idle.
func handlersOfWorker(m *Model, handlers, allHandlers, prefetchPath string) Bound {
	workers := &m.Profile.Workers
	if workers.Polls() {
		return Bound{
			Name: fmt.Sprintf("%s in rounds of %d", handlers, workers.Poll.Size), WhenReached: "all rounds are full",
			Rate: float64(workers.Prefetch) / roundSeconds(m), Stage: sim.InQueue,
		}
	}

	busy := m.HandlerSeconds() + m.sleepSeconds()
	handlerRate := float64(workers.Concurrency) * MessagesPerCall(m.Profile) / busy
	idle := m.RefillSeconds()
	if workers.Prefetch < workers.Batch.Size { // no batch can fill
		idle += workers.Batch.Linger.Seconds()
	}
	if prefetchRate := float64(workers.Prefetch) / (busy + idle); prefetchRate < handlerRate {
		// A negligible idle time lowers the rate too, but is not blamed on the prefetch.
		if idle > IdleShare*m.HandlerSeconds() || workers.Prefetch < workers.Concurrency*workers.Batch.Size {
			name := fmt.Sprintf("%s=%d", prefetchPath, workers.Prefetch)
			return Bound{Name: name, WhenReached: "the prefetch limit leaves handlers idle", Rate: prefetchRate, Stage: sim.InQueue}
		}
		handlerRate = prefetchRate
	}
	return Bound{Name: handlers, WhenReached: allHandlers + " are busy", Rate: handlerRate, Stage: sim.InQueue}
}

// IdleShare is the fraction of a handler's time that it may spend waiting for the next delivery
// before a larger prefetch is worthwhile.
const IdleShare = 0.05

// RefillSeconds returns the mean time from the end of a handler until its ack has made the broker
// deliver the next message.
func (m *Model) RefillSeconds() float64 {
	roundTrip := m.Calibration.AckRoundTrip(m.Profile)
	if m.Profile.Workers.AckBatch == 1 {
		return roundTrip.Seconds()
	}
	return (roundTrip + m.Profile.Workers.AckInterval/2).Seconds()
}

// TightestBound returns the lowest of the bounds.
func (m *Model) TightestBound() Bound { return TightestOf(ThroughputBounds(m)) }

// TightestOf returns the lowest of some bounds, or an infinite one if there are none.
func TightestOf(bounds []Bound) Bound {
	return slices.MinFunc(append(bounds, Bound{Rate: math.Inf(1)}), func(a, b Bound) int { return cmp.Compare(a.Rate, b.Rate) })
}

// AttemptCapacity returns the maximum attempts per second of one queue.
func (m *Model) AttemptCapacity() float64 { return m.TightestBound().Rate }

// AttemptRate returns the attempts per second, including retries, that a rate of new messages
// causes.
func (m *Model) AttemptRate(rate float64) float64 {
	return rate * meanOverClasses(m.Profile, m.attemptsPerMessage)
}

// UtilisationAt returns the share of its capacity that a rate of new messages takes from one queue.
func (m *Model) UtilisationAt(rate float64) float64 {
	return m.AttemptRate(rate) / m.AttemptCapacity()
}

// MessagesPerCall returns the most messages that one call of a handler can have.
func MessagesPerCall(p *profile.Profile) float64 {
	if p.Workers.Batch.Size == 0 {
		return 1
	}

	most := 1
	for _, w := range p.WorkersByQueue() {
		most = max(most, w.MostPerCall())
	}
	return float64(most)
}

// HandlerSeconds returns the mean service time of a call: handler work plus database time, or the time of a failure.
func (m *Model) HandlerSeconds() float64 {
	if len(m.Profile.Load.Classes) == 0 {
		return m.callSeconds(&m.Profile.Workers)
	}
	ofAllAttempts := func(class *profile.Workers) float64 { return m.attemptsPerMessage(class) * m.callSeconds(class) }
	return meanOverClasses(m.Profile, ofAllAttempts) / m.AttemptRate(1)
}

// TransactionSeconds returns the mean time for which a call holds a database connection.
func (m *Model) TransactionSeconds() float64 {
	if m.Profile.Workers.Service.InTransaction {
		return m.HandlerSeconds()
	}
	return m.Calibration.Database.Mean().Seconds() + meanDatabaseWork(m.Profile)/m.AttemptRate(1) // a failed call takes none
}

// DatabaseConnections returns how many connections the handlers of all queues open to one database.
func DatabaseConnections(m *Model) (sum int) {
	p := m.Profile
	if p.Workers.Connections == 0 {
		perProcess := cmp.Or(m.Calibration.PoolSize(p), p.HandlerConnections())
		return perProcess * max(1, p.Workers.Processes) * m.Scenario.Queues
	}

	for _, w := range p.WorkersByQueue() {
		sum += w.Count * w.UsableConnections()
	}
	return sum * m.Scenario.Queues
}

// reservedConnections are left for the superuser, monitoring and migrations.
const reservedConnections = 20

// ConnectionLimit returns the number of connections to one database that handlers may use, or 0 if that is unknown. It is
// the user's limit, or else that of the measured server, and setting names it.
func ConnectionLimit(m *Model) (limit int, setting string) {
	if given := m.Scenario.MaxConnections; given > 0 {
		return given, fmt.Sprint("--max-connections ", given)
	}
	server := m.Calibration.MaxConnections
	return max(server-reservedConnections, server/2), fmt.Sprint("max_connections=", server)
}
