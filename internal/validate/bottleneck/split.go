package bottleneck

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
)

// timeSplit divides the time that a user's service works on a message, in seconds per attempt. By
// Little's law, each part is the mean number of messages in that state / the rate of attempts. The
// parts add up to total, which excludes the wait in the service's own buffer.
type timeSplit struct {
	total       float64
	locks       float64
	statements  float64 // including commits and round trips
	transaction float64 // in an open transaction, between statements
	outside     float64 // outside the database

	fastest     float64 // the shortest time in the service; 0 if unknown
	provenTotal float64 // the proven part of total, if the rest may be a cold start; otherwise 0

	// Mean numbers of messages.
	working       float64 // in handlers, as estimated
	provenWorking float64 // in handlers, at least
	unacked       float64 // in handlers or in the service's buffer; NaN if unknown

	// mayBeMostlyOutside means that the parts were computed from provenWorking, which puts most of the time in the
	// database, although the time of the fastest message suggests that most is spent outside.
	mayBeMostlyOutside bool
}

// splitService computes the timeSplit. The service's handlers cannot be observed, so the number of
// messages in them has a proven minimum and an estimate. The busy sessions and the order of the
// acks prove the minimum. The estimate assumes that every message takes as long as the fastest. It
// may be too high: once the service's buffer is full, the fastest message is one of the first,
// which a cold start slows down.
func (r *serviceRun) splitService() timeSplit {
	s := timeSplit{fastest: cmp.Or(orZero(r.util.FastestAckSeconds), fastestWork(r.result)), unacked: orNaN(r.util.UnackedMean)}
	s.provenWorking = max(cmp.Or(orZero(r.util.InProgressMean), r.activeInstances()), finiteOrZero(r.sessions.Busy))
	estimate := r.attemptRate * s.fastest
	if s.unacked < estimate { // unlike min, this ignores a NaN
		estimate = s.unacked
	}
	switch inDatabase := r.sessions.Busy >= dominant*s.provenWorking; {
	case inDatabase && r.sessionsCapped(): // what happens elsewhere is no limit
		s.working = s.provenWorking
	case inDatabase && r.sessions.Busy < dominant*estimate:
		s.working = s.provenWorking
		s.mayBeMostlyOutside = true
	default:
		s.working = max(s.provenWorking, estimate)
	}
	perAttempt := func(n float64) float64 { return finiteOrZero(n / r.attemptRate) }
	s.total = perAttempt(s.working)
	s.locks = perAttempt(r.sessions.AnyLock)
	if r.saturatesService() && s.provenWorking < saturated*s.working {
		s.provenTotal = perAttempt(s.provenWorking)
	}
	idle := perAttempt(r.sessions.Idle)
	executing := perAttempt(r.sessions.Busy) - s.locks - idle
	// PostgreSQL sees a session as idle during a round trip, but that time belongs to the statements.
	trips := min(r.roundTrips(), s.total-s.locks-executing)
	s.statements = executing + trips
	s.transaction = max(0, idle-trips)
	s.outside = max(0, s.total-s.locks-s.statements-s.transaction)
	return s
}

// isDominant reports whether a part is most of the time, and long enough to be worth shortening.
func (s *timeSplit) isDominant(part float64) bool {
	return part >= slowSeconds && part >= dominant*s.total
}

// String describes the parts that matter.
func (s *timeSplit) String() string {
	type part struct {
		seconds float64
		where   string
	}
	parts := []part{{s.locks, "waiting for locks"}, {s.statements, "in statements and commits"},
		{s.transaction, "idle in a transaction"}, {s.outside, "outside the database"}}
	slices.SortStableFunc(parts, func(a, b part) int { return cmp.Compare(b.seconds, a.seconds) })
	var texts []string
	for _, p := range parts {
		if p.seconds >= significant*s.total {
			texts = append(texts, percentText(p.seconds/s.total)+" "+p.where)
		}
	}
	takes := "about"
	if s.provenTotal > 0 {
		takes = "at least " + formatSeconds(s.provenTotal) + ", and perhaps"
	}
	return fmt.Sprintf("A message takes %s %s, %s.", takes, formatSeconds(s.total), strings.Join(texts, " and "))
}

// statement is the cost of one SQL statement, per attempt.
type statement struct {
	quoted    string
	calls     float64
	executing float64 // on the server, including waits for locks
	seconds   float64 // with its round trips
}

// statementsKnown reports whether the run has read pg_stat_statements.
func (r *serviceRun) statementsKnown() bool {
	return r.result.Work != nil && r.result.Work.Statements != nil
}

// roundTrips returns the time per attempt that statements spend on the way to the database and back.
func (r *serviceRun) roundTrips() float64 {
	if !r.statementsKnown() {
		return 0
	}
	return orZero(r.result.Work.StatementsPerMessage) * (1 - r.retriedShare) * orZero(r.util.DatabaseRoundTripSeconds)
}

// costliestStatement returns the statement that takes the most time; the zero value if none is known.
func (r *serviceRun) costliestStatement() (costliest statement) {
	if !r.statementsKnown() {
		return costliest
	}
	attempts := float64(r.result.Work.Messages) / (1 - r.retriedShare)
	for _, s := range r.result.Work.Statements {
		calls := float64(s.Calls) / attempts
		executing := s.Seconds / attempts
		room := max(0, r.split.statements-executing) // the round trips of a loop are faster than the sampled ones
		if seconds := executing + min(room, calls*orZero(r.util.DatabaseRoundTripSeconds)); seconds > costliest.seconds {
			costliest = statement{s.Quoted(), calls, executing, seconds}
		}
	}
	return costliest
}

func (s statement) String() string {
	if s.calls >= 2 {
		return fmt.Sprintf("%s runs %s times per message, for about %s in all.", s.quoted, countText(s.calls), formatSeconds(s.seconds))
	}
	return fmt.Sprintf("%s takes %s per message.", s.quoted, formatSeconds(s.seconds))
}

// prefetchText returns one sentence on the service's prefetch and on where messages wait, or "".
func (r *serviceRun) prefetchText() string {
	if c := r.workQueueConsumer(); c == nil || c.Polled { // basic.get has no prefetch
		return ""
	}
	parts := []string{"Its prefetch is unlimited"}
	if prefetch := r.servicePrefetch(); prefetch != 0 {
		parts[0] = "Its prefetch is " + countText(float64(prefetch))
	}
	working := r.split.provenWorking
	if !r.saturatesService() { // some messages found the service idle and warm, so the estimate holds
		working = r.split.working
	}
	buffered := r.split.unacked - working
	switch {
	case r.acksItsWindow(): // the unacked messages are its current batch, and do not wait
	case buffered >= 1:
		parts = append(parts, "up to "+countText(max(2, buffered))+" messages wait in its buffer on average")
	case buffered < 1: // neither comparison holds for NaN
		parts = append(parts, "no message waits in its buffer")
	}
	if r.meanReady >= 1 {
		parts = append(parts, "the queue holds "+countText(r.meanReady))
	} else if r.meanReady < 1 && r.backlogged && buffered >= 1 {
		parts = append(parts, "an autoscaler that counts only ready messages sees no backlog")
	}
	return strings.Join(parts, "; ") + "."
}

func countText(x float64) string { return numberText(math.Round(x)) }
