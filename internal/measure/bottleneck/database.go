package bottleneck

import (
	"cmp"
	"fmt"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// rowLock applies if most sessions wait for a row lock.
func rowLock(m *run) *finding {
	if !m.rowsContended() {
		return nil
	}
	// With inbox.strategy "transaction", the row lock is held across one round trip to the
	// database. That alone keeps a row locked for a share of the time equal to demand x round trip
	// (the utilization law).
	demand, acrossTrip := max(m.offered, m.attempts), m.p.Inbox.Strategy == strategyTransaction
	f := &finding{
		names: []string{result.BottleneckRowLock}, evidence: m.lockEvidence(), byProfile: acrossTrip && demand*m.delay(profile.TargetDatabase) >= dominant,
		advice: advice{text: "More handlers or connections do not help. Spread the writes over more rows."},
	}
	trip := m.databaseDistance()
	switch {
	case acrossTrip && demand*trip >= dominant:
		f.advice = m.size(m.service - m.databaseTime() - m.poolTime() + trip)
		f.advice.text = "More handlers alone do not help. Avoid holding the lock across a round trip, or spread the writes over more rows."
		f.advice.put("inbox.strategy", strategyStatement)
	case m.p.Inbox.Strategy != strategyBatch:
		f.advice.text = "More handlers or connections do not help. Batch the updates of the row, or spread the writes over more rows."
		f.advice.put("inbox.strategy", strategyBatch)
	}
	if orZero(m.u.Database)+orZero(m.u.PoolWait) < dominant && m.handlersFull() { // the handlers' own work fills them as well
		f.names = append(f.names, result.BottleneckConcurrency)
	}
	return f
}

// rowsContended reports whether, on average, at least one session and most busy sessions wait for a
// row lock.
func (r *run) rowsContended() bool {
	return r.sessions.locked >= 1 && r.sessions.locked >= dominant*r.sessions.all
}

func (r *run) lockEvidence() string {
	return fmt.Sprintf("On average %s of %s busy database sessions wait for a row lock.", number(r.sessions.locked), number(r.sessions.all))
}

// inflated is the ratio of mean to fastest attempt time that indicates queueing. A server reaches
// it at 75 % utilization (M/M/1: 1/(1-ρ)).
const inflated = 4

// databaseServer applies if handlers spend their time in the database, and more sessions are active
// than it can run, so they slow each other down.
func databaseServer(m *run) *finding {
	if value(m.u.Database) >= dominant && m.serverContended() && m.databaseTime() >= inflated*latency(m.r.Latency.Service).Min {
		f := &finding{
			names: []string{result.BottleneckDatabase},
			evidence: fmt.Sprintf("Handlers spend %s of their time in the database, with %s sessions active (%s). An attempt takes %s there, and the fastest took %s.",
				percent(*m.u.Database), number(m.sessions.active), m.topWait(), formatSeconds(m.databaseTime()), formatSeconds(m.r.Latency.Service.Min)),
			advice: advice{text: "More handlers do not help. Commit less often, or give the database more CPU and faster disks."},
		}
		if m.p.Inbox.Strategy != strategyBatch {
			f.advice.put("inbox.strategy", strategyBatch)
		}
		return f
	}
	return nil
}

// serverContended reports whether most sessions are active, and at least one per CPU. A remote
// server's number of CPUs is unknown, so a typical one is assumed.
func (r *run) serverContended() bool {
	const assumedCPUs = 8
	cpus := assumedCPUs
	if e := &r.r.Environment; e.Colocated {
		cpus = max(2, e.Host.CPUs)
	}
	return r.sessions.active >= float64(cpus) && r.sessions.active >= dominant*r.sessions.all
}

// topWait returns the most frequent wait event. There must be at least one.
func (r *run) topWait() string {
	w := r.u.DatabaseWaits[0]
	return "mostly " + strings.TrimSuffix(w.Type+":"+w.Event, ":")
}

// pool applies if all connections are in use, and handlers wait for one.
func pool(m *run) *finding {
	if value(m.u.Pool) >= saturated && value(m.u.PoolWait) >= material && m.service > 0 && m.poolLimits() {
		f := &finding{
			names: []string{result.BottleneckPool}, advice: m.size(m.service - m.poolTime()),
			byProfile: m.databaseTrips()*m.delay(profile.TargetDatabase) >= dominant*m.databaseTime(),
			evidence: fmt.Sprintf("The database connections are in use %s of the time, for %s per attempt, and handlers spend %s of their time waiting for one.",
				percent(*m.u.Pool), formatSeconds(m.databaseTime()), percent(*m.u.PoolWait)),
		}
		if b := &m.p.Inbox.Batch; m.p.Inbox.Strategy == strategyBatch {
			f.advice.raise("inbox.batch.lanes", b.Lanes, m.targetAttempts()*m.databaseTime()/float64(b.Size))
		}
		m.doubtDatabase(f)
		return f
	}
	return nil
}

// poolLimits reports whether more connections would raise throughput. With inbox.strategy "batch",
// the lanes (batches written concurrently) are always busy under load, so they are a limit only if
// the batches are full.
func (r *run) poolLimits() bool {
	if b := &r.p.Inbox.Batch; r.p.Inbox.Strategy == strategyBatch {
		return r.attempts*r.databaseTime() >= saturated*float64(b.Lanes*b.Size)
	}
	return true
}

func (r *run) poolTime() float64 { return r.service * orZero(r.u.PoolWait) }

// databaseDistance returns the round-trip time to a remote database, or 0 for a nearby one. A
// database on the same machine as spillway counts as nearby unless a delay is injected: a long
// round trip to it is a wait for a CPU.
func (r *run) databaseDistance() float64 {
	const nearby = 0.001 // seconds
	trip := orZero(r.u.DatabaseRoundTripSeconds)
	if trip < nearby || r.r.Environment.Colocated && r.delay(profile.TargetDatabase) < material*trip {
		return 0
	}
	return trip
}

// distantDatabase applies if all handlers are busy, mostly with round trips to the database.
func distantDatabase(m *run) *finding {
	trip, trips := m.databaseDistance(), m.databaseTrips()
	if trip > 0 && m.handlersFull() && trips*trip >= dominant*(m.service-m.poolTime()) {
		a := m.size(m.service - (trips-1)*trip)
		a.text = "Move the workers closer to the database, or overlap more round trips."
		if trips > 1 {
			a.text = "Move the workers closer to the database, or make fewer round trips."
			a.put("inbox.strategy", strategyStatement)
		}
		return &finding{
			names: []string{result.BottleneckDatabaseDistance}, advice: a, byProfile: m.delay(profile.TargetDatabase) >= dominant*trip,
			evidence: fmt.Sprintf("Handlers are busy %s of the time, mostly with database round trips: each takes %s, and an attempt of %s makes %s of them.",
				percent(m.busy()), formatSeconds(trip), formatSeconds(m.service), number(trips)),
		}
	}
	return nil
}

// doubtDatabase adds the database as a candidate to a finding whose advice would increase the
// database's load, unless the database is known to have spare capacity.
func (r *run) doubtDatabase(f *finding) {
	const caveat = "More concurrency helps only if the database has spare capacity."
	switch {
	case r.databaseTrips()*r.databaseDistance() > dominant*r.databaseTime(): // the time is network latency
	case r.u.DatabaseWaits == nil:
		f.names = append(f.names, result.BottleneckRowLock, result.BottleneckDatabase)
		f.evidence, f.advice.text = sentences(f.evidence, r.waitsUnknown()), caveat
	case r.sessions.all > 1 && r.databaseTime() >= inflated*latency(r.r.Latency.Service).Min:
		f.names, f.advice.text = append(f.names, result.BottleneckDatabase), caveat
		f.evidence += fmt.Sprintf(" An attempt takes %s in the database (%s), and the fastest took %s.", formatSeconds(r.databaseTime()), r.topWait(), formatSeconds(r.r.Latency.Service.Min))
	}
}

func (r *run) waitsUnknown() string {
	return cmp.Or(strings.Join(r.u.Unknown, " "), "PostgreSQL's wait events are unknown.")
}
