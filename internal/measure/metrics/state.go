package metrics

import (
	"math"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// state is the instruments that are told what to show: by the probe, by other parts of the run, and by its protocol.
type state struct {
	offered   prometheus.Gauge
	pending   prometheus.Gauge // in the outbox
	inFlight  prometheus.Gauge
	unacked   prometheus.Gauge
	debt      prometheus.Gauge
	storm     *prometheus.GaugeVec // without labels: it has no series until it is set
	ready     family[prometheus.Gauge]
	age       family[prometheus.Gauge]
	phase     family[prometheus.Gauge]
	fault     family[prometheus.Gauge]
	pool      family[prometheus.Gauge]
	poolLimit prometheus.Gauge
	poolWait  *total
	forgotten prometheus.Counter

	// What PostgreSQL says of itself.
	wal, commits prometheus.Counter
	dead         prometheus.Gauge
	waiting      prometheus.Gauge
}

// Places of SetOldestAge and queues of SetDepth, beside the tiers.
const (
	Work      = "work"
	Retry     = "retry"
	Parking   = "parking"
	Unsettled = "unsettled"
)

// Phases returns the phases of a run in their order. The slice is the caller's.
func Phases() []string {
	return []string{"warm-up", "load", "drain", "redrive", "audit"}
}

func newState(b *builder, o Options) state {
	queues := append([]string{Work, Parking}, o.Tiers...)
	places := append([]string{Work, Retry, Parking, Unsettled}, o.Tiers...)
	return state{
		offered: b.gauge("offered_messages_per_second",
			"Rate that the profile asks for now. 0 before and after the load, NaN for a load without a schedule."),
		pending:  b.gauge("outbox_pending_messages", "Outbox rows that are not yet confirmed."),
		inFlight: b.gauge("in_flight_messages", "Messages that are due and not known to be at the broker."),
		unacked:  b.gauge("unacked_messages", "Messages that workers have received and not yet settled."),
		debt:     b.gauge("retry_debt_messages", "Messages that wait in retry tiers."),
		storm:    b.optionalGauge("retry_storm_per_second", "Highest rate at which retry tiers released messages during the last second. Absent if not measured."),
		ready:    b.gauges("queue_ready_messages", "Ready messages in a queue, as the broker counts them.", "queue", queues),
		age: b.gauges("oldest_age_seconds",
			"Time since the oldest message entered the place; for unsettled, since it was due.", "place", places),
		phase:     b.gauges("phase", "1 for the phase that the run is in, 0 for the others.", "phase", Phases()),
		fault:     b.gauges("fault_active", "1 while a fault of this kind is active.", "kind", o.Faults),
		pool:      b.gauges("pool_connections", "Connections of the database pool.", "state", []string{"acquired", "idle"}),
		poolLimit: b.gauge("pool_limit_connections", "Connections that the database pool may have."),
		poolWait: &total{counter: b.counter("pool_wait_seconds_total",
			"Time that handlers waited for a database connection, summed.")},
		forgotten: b.counter("inbox_forgotten_total", "Claims that the inbox's retention has removed."),
		wal:       b.counter("postgres_wal_bytes_total", "Write-ahead log of the whole server since the run began."),
		commits: b.counter("postgres_commits_total",
			"Commits in the whole database since the run began. A session reports its own up to 1 s late."),
		dead: b.gauge("postgres_dead_tuples",
			"Dead row versions in the run's tables, by each table's last report. NaN while the database does not answer."),
		waiting: b.gauge("postgres_lock_waits", "Sessions of the run that wait for a lock. NaN while the database does not answer, or without access to pg_stat_activity."),
	}
}

// SetOfferedRate says how many messages a second the shape of the load asks for; NaN when there is no schedule.
func (s *state) SetOfferedRate(perSecond float64) { s.offered.Set(perSecond) }

// Queued notes an event committed with its order, to be relayed.
func (s *state) Queued() { s.pending.Inc() }

// Relayed notes an outbox row's first confirm.
func (s *state) Relayed() { s.pending.Dec() }

// SetInFlight says how many publishes of the producer are unsettled.
func (s *state) SetInFlight(n int) { s.inFlight.Set(float64(n)) }

// SetUnacked says how many deliveries the workers hold.
func (s *state) SetUnacked(n int) { s.unacked.Set(float64(n)) }

// SetRetryDebt says how many messages lie in tiers, are delayed by the broker, or wait for dead-lettering.
func (s *state) SetRetryDebt(n int) { s.debt.Set(float64(n)) }

// SetRetryStorm sets the highest rate of returns from retry tiers during the last second.
func (s *state) SetRetryStorm(perSecond float64) { s.storm.WithLabelValues().Set(perSecond) }

// SetDepth says how many messages are ready in a queue: Work, Parking, or a tier by its nominal name, whose sub-tiers
// the caller adds up.
func (s *state) SetDepth(queue string, ready int) { s.ready.at(queue).Set(float64(ready)) }

// SetOldestAge says how old the oldest message of a place is: Work, Retry, Parking, Unsettled, or a tier by its nominal
// name. 0 is an empty place; less is one of which nobody can tell, and is shown as NaN.
func (s *state) SetOldestAge(place string, age time.Duration) {
	seconds := age.Seconds()
	if age < 0 {
		seconds = math.NaN()
	}
	s.age.at(place).Set(seconds)
}

// SetPhase says which of Phases the run is in.
func (s *state) SetPhase(phase string) { only(s.phase, phase) }

// SetFault says whether a fault acts.
func (s *state) SetFault(kind string, active bool) { s.fault.at(kind).Set(truth(active)) }

// SetPool says how many connections the database pool has in use and idle, and how many it may have.
func (s *state) SetPool(acquired, idle, limit int) {
	s.pool.at("acquired").Set(float64(acquired))
	s.pool.at("idle").Set(float64(idle))
	s.poolLimit.Set(float64(limit))
}

// SetPoolWait says how long handlers have waited for connections in all, since the pool was made. A lower total than
// the last is ignored: a counter never falls.
func (s *state) SetPoolWait(sum time.Duration) { s.poolWait.set(sum) }

// Forgotten counts claims that the inbox has let go.
func (s *state) Forgotten(n int) { s.forgotten.Add(float64(n)) }

// Wrote adds what the server has written and committed since the last call.
func (s *state) Wrote(walBytes, commits int64) {
	s.wal.Add(float64(max(0, walBytes)))
	s.commits.Add(float64(max(0, commits)))
}

// SetDatabase says how many row versions of the run are dead, and how many of its sessions wait for a lock.
func (s *state) SetDatabase(deadTuples, lockWaits int64) {
	s.dead.Set(float64(deadTuples))
	if lockWaits < 0 { // unknown
		s.waiting.Set(math.NaN())
		return
	}
	s.waiting.Set(float64(lockWaits))
}

// DatabaseSilent says that the database does not answer, so that none of its levels is known.
func (s *state) DatabaseSilent() {
	s.dead.Set(math.NaN())
	s.waiting.Set(math.NaN())
}

// total is a counter that is told its sum rather than its steps.
type total struct {
	counter prometheus.Counter

	mu   sync.Mutex // guards last
	last time.Duration
}

func (t *total) set(sum time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if sum > t.last {
		t.counter.Add((sum - t.last).Seconds())
		t.last = sum
	}
}
