package metrics

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"spillway/internal/observe/storm"
	"spillway/internal/result"
)

// state holds the instruments that the monitor and other parts of the run set explicitly.
type state struct {
	offered       prometheus.Gauge
	outboxPending prometheus.Gauge // unconfirmed rows in the outbox
	inFlight      prometheus.Gauge
	unacked       prometheus.Gauge
	retryDebt     prometheus.Gauge
	storm         *prometheus.GaugeVec            // without labels: it has no series until it is set
	smoothedStorm *prometheus.GaugeVec            // likewise
	ready         func() family[prometheus.Gauge] // has no series before its first call
	age           family[prometheus.Gauge]
	phase         family[prometheus.Gauge]
	fault         family[prometheus.Gauge]
	pool          family[prometheus.Gauge]
	poolLimit     prometheus.Gauge
	poolWait      *durationCounter
	inboxDeleted  prometheus.Counter
	peaks         *peakLog

	// Without labels, as storm.
	brokerCores, databaseCores, brokerResident *prometheus.GaugeVec

	// PostgreSQL's own statistics.
	wal, commits   prometheus.Counter
	deadTuples     prometheus.Gauge
	lockWaits      prometheus.Gauge
	databasePolled *atomic.Bool
}

// Label values for SetOldestAge ("place") and SetDepth ("queue"), in addition to the names of the
// retry tiers. Retry covers all tiers. Unsettled covers every message, wherever it is, that is not
// yet applied, refused, ignored, parked, shed or returned.
const (
	Work      = "work"
	Retry     = "retry"
	Parking   = "parking"
	Unsettled = "unsettled"
)

// Phases returns the phases of a run in order, as a new slice.
func Phases() []string {
	return []string{"warm-up", "load", "drain", "redrive", "audit"}
}

func newState(b *builder, o Options) state {
	queues := append([]string{Work, Parking}, o.Tiers...)
	places := append([]string{Work, Retry, Parking, Unsettled}, o.Tiers...)
	ready := b.gaugeVec("queue_ready_messages", "Ready messages in a queue, as counted by the broker. Absent until it has been read.", "queue")
	return state{
		peaks: &peakLog{},
		offered: b.gauge("offered_messages_per_second",
			"Current offered rate of the profile. 0 before and after the load, NaN for a load without a schedule."),
		outboxPending: b.gauge("outbox_pending_messages", "Outbox rows that are not yet confirmed."),
		inFlight:      b.gauge("in_flight_messages", "Messages that are due and not known to be at the broker."),
		unacked:       b.gauge("unacked_messages", "Messages that workers have received and not yet settled."),
		retryDebt:     b.gauge(debtGauge, "Messages waiting in retry tiers. Peak since the previous scrape."),
		storm:         b.gaugeVec(stormGauge, "Unsmoothed rate at which retry tiers released messages. Peak since the previous scrape. Absent if not measured."),
		smoothedStorm: b.gaugeVec(smoothedStormGauge, "Smoothed rate at which retry tiers released messages. Peak since the previous scrape. Absent if not measured."),
		ready:         sync.OnceValue(func() family[prometheus.Gauge] { return familyOf(ready.WithLabelValues, queues) }),
		age: b.gauges(ageGauge,
			"Age of the oldest message in the place: since it entered, or for unsettled since it was due. Peak since the previous scrape.", "place", places),
		phase:     b.gauges("phase", "1 for the current phase of the run, 0 for the others.", "phase", Phases()),
		fault:     b.gauges("fault_active", "1 while a fault of this kind is active.", "kind", o.Faults),
		pool:      b.gauges("pool_connections", "Connections in the database pool.", "state", []string{"acquired", "idle"}),
		poolLimit: b.gauge("pool_limit_connections", "Maximum size of the database pool."),
		poolWait: &durationCounter{counter: b.counter("pool_wait_seconds_total",
			"Total time that handlers waited for a database connection.")},
		brokerCores:    b.gaugeVec("broker_cpu_cores", "CPU cores that all nodes of the broker used in the last second. Absent if not measured."),
		databaseCores:  b.gaugeVec("database_cpu_cores", "CPU cores that PostgreSQL used in the last second. Absent if not measured."),
		brokerResident: b.gaugeVec("broker_resident_bytes", "Resident size of the broker's largest node. Absent if not measured."),
		databasePolled: new(atomic.Bool),
		inboxDeleted:   b.counter("inbox_forgotten_total", "Claims deleted by the inbox's retention."),
		wal:            b.counter("postgres_wal_bytes_total", "Write-ahead log written by the entire server since the run started."),
		commits: b.counter("postgres_commits_total",
			"Commits in the entire database since the run started. Sessions report them up to 1 s late."),
		deadTuples: b.gauge("postgres_dead_tuples",
			"Dead row versions in the run's tables, from each table's latest statistics. NaN while the database is unreachable."),
		lockWaits: b.gauge("postgres_lock_waits", "Sessions of the run waiting for a lock. NaN while the database is unreachable, or without access to pg_stat_activity."),
	}
}

// SetOfferedRate sets the offered rate, or NaN for a load without a schedule.
func (s *state) SetOfferedRate(perSecond float64) { s.offered.Set(perSecond) }

// OutboxRowQueued counts an outbox row as pending, once the transaction that wrote it has committed.
func (s *state) OutboxRowQueued() { s.outboxPending.Inc() }

// OutboxRowRelayed takes an outbox row off the pending count. Call it at the row's first confirm only.
func (s *state) OutboxRowRelayed() { s.outboxPending.Dec() }

// SetInFlight sets the number of messages that are due and not known to be at the broker.
func (s *state) SetInFlight(n int) { s.inFlight.Set(float64(n)) }

// SetUnacked sets the number of deliveries that the workers hold.
func (s *state) SetUnacked(n int) { s.unacked.Set(float64(n)) }

// SetRetryDebt sets the number of messages that are in tiers, delayed by the broker, or awaiting
// dead-lettering.
func (s *state) SetRetryDebt(n int) {
	s.retryDebt.Set(float64(n))
	s.peaks.add(peakSeries{metric: debtGauge}, float64(n))
}

// SetRetryStorm sets the highest rates at which messages came back from retry tiers during the last
// second.
func (s *state) SetRetryStorm(rates storm.Rates) {
	s.storm.WithLabelValues().Set(rates.Unsmoothed)
	s.peaks.add(peakSeries{metric: stormGauge}, rates.Unsmoothed)
	s.smoothedStorm.WithLabelValues().Set(rates.Smoothed)
	s.peaks.add(peakSeries{metric: smoothedStormGauge}, rates.Smoothed)
}

// SetServers sets what the servers have used.
func (s *state) SetServers(u result.ServerUsage) {
	setOrRemove(s.brokerCores, u.BrokerCores)
	setOrRemove(s.databaseCores, u.DatabaseCores)
	setOrRemove(s.brokerResident, u.BrokerResident)
}

func setOrRemove(gauge *prometheus.GaugeVec, value *float64) {
	if value == nil {
		gauge.Reset()
		return
	}
	gauge.WithLabelValues().Set(*value)
}

// SetDepth sets the number of ready messages in a queue: Work, Parking, or a retry tier, named
// after its configured delay ("30s"). The caller sums the queues of a tier.
func (s *state) SetDepth(queue string, ready int) { s.ready().get(queue).Set(float64(ready)) }

// SetOldestAge sets the age of the oldest message in a place: Work, Retry, Parking, Unsettled, or a
// retry tier, named as for SetDepth. 0 means empty. A negative age means unknown, and is exported
// as NaN.
func (s *state) SetOldestAge(place string, age time.Duration) {
	seconds := age.Seconds()
	if age < 0 {
		seconds = math.NaN()
	}
	s.age.get(place).Set(seconds)
	s.peaks.add(peakSeries{ageGauge, place}, seconds)
}

// SetPhase sets the current phase, one of Phases.
func (s *state) SetPhase(phase string) { setOneHot(s.phase, phase) }

// SetFault sets whether a fault is active.
func (s *state) SetFault(kind string, active bool) { s.fault.get(kind).Set(boolValue(active)) }

// SetPool sets the database pool's acquired, idle and maximum connections.
func (s *state) SetPool(acquired, idle, limit int) {
	s.pool.get("acquired").Set(float64(acquired))
	s.pool.get("idle").Set(float64(idle))
	s.poolLimit.Set(float64(limit))
}

// SetPoolWait sets the total time that handlers have waited for connections. A lower total than the
// last is ignored, because a counter never decreases.
func (s *state) SetPoolWait(sum time.Duration) { s.poolWait.set(sum) }

// AddDeletedClaims counts the claims (recorded message ids) that the inbox's retention has deleted.
func (s *state) AddDeletedClaims(n int) { s.inboxDeleted.Add(float64(n)) }

// AddDatabaseWrites adds the server's WAL bytes and commits since the last call.
func (s *state) AddDatabaseWrites(walBytes, commits int64) {
	s.wal.Add(float64(max(0, walBytes)))
	s.commits.Add(float64(max(0, commits)))
}

// SetDatabase sets the number of dead tuples in the run's tables, and of its sessions that wait for
// a lock. A negative lockWaits means unknown.
func (s *state) SetDatabase(deadTuples, lockWaits int64) {
	s.databasePolled.Store(true)
	s.deadTuples.Set(float64(deadTuples))
	if lockWaits < 0 {
		s.lockWaits.Set(math.NaN())
		return
	}
	s.lockWaits.Set(float64(lockWaits))
}

// DatabaseUnreachable marks the database gauges as unknown.
func (s *state) DatabaseUnreachable() {
	s.deadTuples.Set(math.NaN())
	s.lockWaits.Set(math.NaN())
}

// durationCounter is a counter that is set to a running total instead of being incremented.
type durationCounter struct {
	counter prometheus.Counter

	mu   sync.Mutex // guards last
	last time.Duration
}

func (t *durationCounter) set(sum time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if sum > t.last {
		t.counter.Add((sum - t.last).Seconds())
		t.last = sum
	}
}
