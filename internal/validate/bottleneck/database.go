package bottleneck

import (
	"cmp"
	"fmt"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// rowLock applies if most sessions wait for a row lock.
func rowLock(r *workerRun) *finding {
	if !r.rowsContended() {
		return nil
	}
	// With inbox.strategy "transaction", the row lock is held across one round trip to the database. At 100 attempts/s
	// and 6 ms per trip, that alone keeps a row locked 60 % of the time.
	demand := max(r.offeredRate, r.attemptRate)
	lockSpansTrip := r.profile.Inbox.Strategy == strategyTransaction
	f := &finding{
		names:           []string{result.BottleneckRowLock},
		evidence:        r.lockEvidence(),
		causedByProfile: lockSpansTrip && demand*r.injectedDelay(profile.TargetDatabase) >= dominant,
		advice:          advice{text: "More handlers or connections do not help. Spread the writes over more rows."},
	}
	trip := r.databaseDistance()
	switch {
	case r.profile.Workers.Service.InTransaction:
		f.causedByProfile = true
		f.evidence += " Each lock is held for a call of " + formatSeconds(r.workOnConnection()) + " inside the transaction."
		f.advice = r.withDatabaseTime(r.databaseTrips() * trip).sizeWorkers(r.workOnConnection() + r.databaseTrips()*trip)
		f.advice.text = "More handlers alone do not help. Make the call outside the transaction, where a rollback cannot undo it, or spread the writes over more rows."
		f.advice.addSetting("workers.service.in_transaction", false)
	case r.profile.Workers.Batch.Size > 0:
	case lockSpansTrip && demand*trip >= dominant:
		// With the advised strategy, one round trip replaces an attempt's time in the database and in the pool.
		f.advice = r.sizeWorkers(r.serviceTime - r.databaseTime() - r.poolTime() + trip)
		f.advice.text = "More handlers alone do not help. Avoid holding the lock across a round trip, or spread the writes over more rows."
		f.advice.addSetting("inbox.strategy", strategyStatement)
	case r.profile.Inbox.Strategy != strategyBatch:
		f.advice.text = "More handlers or connections do not help. Batch the updates of the row, or spread the writes over more rows."
		f.advice.addSetting("inbox.strategy", strategyBatch)
	}
	databaseShare := orZero(r.util.Database) + orZero(r.util.PoolWait) // of the handlers' time
	if databaseShare < dominant && r.handlersFull() {                  // the handlers' own work fills them as well
		f.names = append(f.names, result.BottleneckConcurrency)
	}
	return f
}

// withDatabaseTime returns the run as it would be if an attempt held its connection for that many seconds.
func (r *workerRun) withDatabaseTime(seconds float64) *workerRun {
	changed := *r.run
	changed.util = new(*r.util)
	changed.util.Database = result.Number(seconds / r.serviceTime)
	return newWorkerRun(&changed)
}

// rowsContended reports whether, on average, at least one session and most busy sessions wait for a
// row lock.
func (r *workerRun) rowsContended() bool {
	return r.sessions.RowLock >= 1 && r.sessions.RowLock >= dominant*r.sessions.Busy
}

func (r *workerRun) lockEvidence() string {
	return fmt.Sprintf("On average %s of %s busy database sessions wait for a row lock.", numberText(r.sessions.RowLock), numberText(r.sessions.Busy))
}

// queueingRatio is the ratio of mean to fastest attempt time that indicates queueing. A server reaches
// it at 75 % utilization (M/M/1: 1/(1-ρ)).
const queueingRatio = 4

// queuesInDatabase reports whether the mean time in the database alone far exceeds the whole of the fastest attempt.
func (r *workerRun) queuesInDatabase() bool {
	return r.statementTime() >= queueingRatio*latencyOrNaN(r.result.Latency.Service).Min && r.statementTime() >= r.workOnConnection()
}

// databaseServer applies if handlers spend their time in the database, and more sessions are active
// than it can run, so they slow each other down.
func databaseServer(r *workerRun) *finding {
	if orNaN(r.util.Database) >= dominant && r.result.DatabaseContended() && r.queuesInDatabase() {
		f := &finding{
			names: []string{result.BottleneckDatabase},
			evidence: fmt.Sprintf("Handlers spend %s of their time in the database, with %s sessions active (%s). An attempt takes %s there, and the fastest took %s.",
				percentText(*r.util.Database), numberText(r.sessions.Active), r.topWait(),
				formatSeconds(r.databaseTime()), formatSeconds(r.result.Latency.Service.Min)),
			advice: advice{text: "More handlers do not help. Commit less often, or give the database more CPU and faster disks."},
		}
		if r.profile.Inbox.Strategy != strategyBatch && r.profile.Workers.Batch.Size == 0 {
			f.advice.addSetting("inbox.strategy", strategyBatch)
		}
		return f
	}
	return nil
}

// topWait returns the most frequent wait event. There must be at least one.
func (r *run) topWait() string {
	w := r.util.DatabaseWaits[0]
	return "mostly " + strings.TrimSuffix(w.Type+":"+w.Event, ":")
}

// connectionPool applies if all connections are in use, and handlers wait for one. If that wait is what fills the
// handlers, the pool need not be in use for the whole load.
func connectionPool(r *workerRun) *finding {
	waitFillsHandlers := r.util.Pool != nil && orNaN(r.util.PoolWait) >= dominant && r.handlersFull()
	handlersWaitForPool := waitFillsHandlers || (orNaN(r.util.Pool) >= saturated && orNaN(r.util.PoolWait) >= significant)
	attemptsWereTimed := r.serviceTime > 0
	if handlersWaitForPool && attemptsWereTimed && r.poolIsLimit() {
		f := &finding{
			names: []string{result.BottleneckPool}, advice: r.sizeWorkers(r.serviceTime - r.poolTime()),
			causedByProfile: r.workOnConnection()+r.databaseTrips()*r.injectedDelay(profile.TargetDatabase) >= dominant*r.databaseTime(),
			evidence: fmt.Sprintf("The database connections are in use %s of the time, for %s per attempt, and handlers spend %s of their time waiting for one.",
				percentText(*r.util.Pool), formatSeconds(r.databaseTime()), percentText(*r.util.PoolWait)),
		}
		if w := &r.profile.Workers; w.Connections > 0 {
			f.evidence += fmt.Sprintf(" Each worker has %d.", w.Connections)
		} else if w.PoolSize > 0 {
			f.evidence += fmt.Sprintf(" The workers of a process share %d.", w.PoolSize)
		}
		if r.profile.Workers.Service.InTransaction {
			f.evidence += " Each is held for a call inside the transaction."
		}
		if b := &r.profile.Inbox.Batch; r.profile.Inbox.Strategy == strategyBatch {
			f.advice.raiseSetting("inbox.batch.lanes", b.Lanes, r.targetAttempts()*r.databaseTime()/float64(b.Size))
		}
		r.suspectDatabase(f)
		return f
	}
	return nil
}

// poolIsLimit reports whether more connections would raise throughput. With inbox.strategy "batch",
// the lanes (batches written concurrently) are always busy under load, so they are a limit only if
// the batches are full.
func (r *workerRun) poolIsLimit() bool {
	if b := &r.profile.Inbox.Batch; r.profile.Inbox.Strategy == strategyBatch {
		return r.attemptRate*r.databaseTime() >= saturated*float64(b.Lanes*b.Size)
	}
	return true
}

func (r *workerRun) poolTime() float64 { return r.serviceTime * orZero(r.util.PoolWait) }

// databaseDistance returns the round-trip time to a remote database, or 0 for a nearby one. A
// database on the same machine as spillway counts as nearby unless a delay is injected: a long
// round trip to it is a wait for a CPU.
func (r *run) databaseDistance() float64 {
	const nearby = 0.001 // seconds
	trip := orZero(r.util.DatabaseRoundTripSeconds)
	isWaitForCPU := r.result.Environment.Colocated && r.injectedDelay(profile.TargetDatabase) < significant*trip
	if trip < nearby || isWaitForCPU {
		return 0
	}
	return trip
}

// distantDatabase applies if all handlers are busy, mostly with round trips to the database.
func distantDatabase(r *workerRun) *finding {
	trip := r.databaseDistance()
	trips := r.databaseTrips()
	if trip > 0 && r.handlersFull() && trips*trip >= dominant*(r.serviceTime-r.poolTime()) {
		a := r.sizeWorkers(r.serviceTime - (trips-1)*trip) // the advised strategy makes a single round trip
		a.text = "Move the workers closer to the database, or overlap more round trips."
		if trips > 1 {
			a.text = "Move the workers closer to the database, or make fewer round trips."
			a.addSetting("inbox.strategy", strategyStatement)
		}
		return &finding{
			names: []string{result.BottleneckDatabaseDistance}, advice: a, causedByProfile: r.injectedDelay(profile.TargetDatabase) >= dominant*trip,
			evidence: fmt.Sprintf("Handlers are busy %s of the time, mostly with database round trips: each takes %s, and an attempt of %s makes %s of them.",
				percentText(r.handlerBusyShare()), formatSeconds(trip), formatSeconds(r.serviceTime), numberText(trips)),
		}
	}
	return nil
}

// suspectDatabase adds the database as a candidate to a finding whose advice would increase the
// database's load, unless the database is known to have spare capacity.
func (r *workerRun) suspectDatabase(f *finding) {
	const caveat = "More concurrency helps only if the database has spare capacity."
	switch {
	case r.databaseTrips()*r.databaseDistance() > dominant*r.databaseTime(): // the time is network latency
	case r.util.DatabaseWaits == nil: // without PostgreSQL's wait events, neither can be ruled out
		f.names = append(f.names, result.BottleneckRowLock, result.BottleneckDatabase)
		f.evidence = joinSentences(f.evidence, r.waitsUnknownText())
		f.advice.text = caveat
	case r.sessions.Busy > 1 && r.queuesInDatabase(): // a single session has no other to queue behind
		f.names = append(f.names, result.BottleneckDatabase)
		f.advice.text = caveat
		f.evidence += fmt.Sprintf(" An attempt takes %s in the database (%s), and the fastest took %s.",
			formatSeconds(r.databaseTime()), r.topWait(), formatSeconds(r.result.Latency.Service.Min))
	}
}

func (r *run) waitsUnknownText() string {
	return cmp.Or(strings.Join(r.util.Unknown, " "), "PostgreSQL's wait events are unknown.")
}
