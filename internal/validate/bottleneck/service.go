package bottleneck

import (
	"fmt"
	"math"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// serviceRun is a run of a user's service. That is observed only from outside, so where it spends
// its time is inferred.
type serviceRun struct {
	*run
	split timeSplit
}

func newServiceRun(r *run) *serviceRun {
	service := &serviceRun{run: r}
	service.split = service.splitService()
	return service
}

// serviceRules explain waits for a user's service. The first that applies wins.
var serviceRules = []rule[*serviceRun]{
	withOtherCauses(serviceLock), interruptedService, serviceTimeout, serviceDependency, withOtherCauses(serviceCap), serviceSlowFailures,
	withOtherCauses(serviceHoarding), withOtherCauses(servicePrefetchTrip), withOtherCauses(serviceWork),
}

// workRules explain where a saturated service spends its time. The first that applies wins, so causes precede their
// symptoms: a repeated statement costs CPU time, and a lack of CPU keeps transactions open.
var workRules = []rule[*serviceRun]{repeatedStatement, serviceCPU, slowStatement, serviceDatabase, openTransaction, serviceBatch, servicePrefetchFull, serviceCapacity}

const (
	// slowSeconds is the time per message, in seconds, from which a statement or a transaction is worth
	// shortening. Ordinary commits and round trips take less.
	slowSeconds = 0.01
	// loopCalls is the number of calls per message from which a statement is taken to be in a loop.
	loopCalls = 10
)

// withOtherCauses completes the finding of a rule: it adds the causes that the rule cannot exclude, and
// where the messages wait.
func withOtherCauses(limit rule[*serviceRun]) rule[*serviceRun] {
	return func(r *serviceRun) *finding {
		f := limit(r)
		if f == nil {
			return nil
		}
		r.suspectConcurrency(f)
		r.suspectCPU(f)
		r.suspectLock(f)
		f.evidence = joinSentences(f.evidence, r.retrySleepText(), r.prefetchText(), r.idleInstancesText())
		f.advice.text = joinSentences(f.advice.text, r.nextLimitText())
		f.fastestWasSlow = r.fastestWasSlow()
		r.addRetries(f)
		return f
	}
}

func (r *serviceRun) fastestWasSlow() bool { return orNaN(r.util.FastestAckSeconds) >= slowSeconds }

// suspectConcurrency adds concurrency as a candidate if the database may be only a small part of the time.
func (r *serviceRun) suspectConcurrency(f *finding) {
	if !r.split.mayBeMostlyOutside || f.shared {
		return
	}
	if f.names[0] == result.BottleneckSlowStatement || f.names[0] == result.BottleneckOpenTransaction {
		f.names = append(f.names, result.BottleneckConcurrency)
		f.evidence += fmt.Sprintf(" But even the fastest message took %s, after a cold start or in work outside the database.", formatSeconds(r.split.fastest))
	}
}

// serviceLock applies if most of the service's sessions wait for a lock.
func serviceLock(r *serviceRun) *finding {
	if !r.sessions.LockContended() {
		return nil
	}
	name, waits := r.sessions.Lock()
	f := &finding{names: []string{name}, evidence: "On average " + waits, shared: true}
	if s := r.costliestStatement(); s.quoted != "" && s.executing >= dominant*r.split.locks { // includes lock waits
		f.evidence += ", in " + s.quoted
	}
	f.evidence += "."
	f.advice.text = "More instances, handlers or prefetch do not help. Hold the lock for less time, or lock less at once."
	if name == result.BottleneckRowLock {
		f.advice.text = "More instances, handlers or prefetch do not help. Take the lock later in the transaction, or spread the writes over more rows."
	}
	return f
}

// suspectLock adds a lock as a candidate if it takes a significant share of the time.
func (r *serviceRun) suspectLock(f *finding) {
	const minWaitingSessions = dominant // one session, half of the time
	locksMatter := r.sessions.AnyLock >= minWaitingSessions && r.split.locks >= significant*r.split.total
	if r.sessions.LockContended() || !locksMatter { // serviceLock has already named a contended lock
		return
	}
	name, waits := r.sessions.Lock()
	f.names = append(f.names, name)
	f.evidence = joinSentences(f.evidence, "On average "+waits+".")
	f.advice = advice{text: "Shorten its transactions first: more instances, handlers or prefetch would also wait for the lock."}
	f.shared = true
}

// serviceWork applies workRules if the service is saturated.
func serviceWork(r *serviceRun) *finding {
	if !r.saturatesService() {
		return nil
	}
	return firstFinding(r, workRules)
}

// saturatesService reports whether the service is at its capacity: there is a backlog, or its prefetch is full.
func (r *serviceRun) saturatesService() bool {
	return r.backlogged || r.profile.Load.TotalBacklog() > 0 || orNaN(r.util.Prefetch) >= saturated
}

// repeatedStatement applies if most of the time goes to a statement in a loop, such as an N+1 query.
func repeatedStatement(r *serviceRun) *finding {
	s := r.costliestStatement()
	loopSeconds := min(s.seconds, r.split.statements) // one statement cannot take longer than all together
	if s.calls < loopCalls || !r.split.isDominant(loopSeconds) {
		return nil
	}
	return &finding{
		names: []string{result.BottleneckSlowStatement}, evidence: s.String(), shared: r.result.DatabaseContended(), coversCPU: true,
		advice: advice{text: "Replace the loop by one statement for all its rows."},
	}
}

// slowStatement applies if most of the time goes to one statement.
func slowStatement(r *serviceRun) *finding {
	s := r.costliestStatement()
	withoutLockWaits := s.executing - r.split.locks
	if !r.split.isDominant(r.split.statements) || !r.split.isDominant(withoutLockWaits) {
		return nil
	}
	f := &finding{
		names: []string{result.BottleneckSlowStatement}, evidence: s.String(), shared: r.result.DatabaseContended(),
		advice: advice{text: "Speed up the statement: EXPLAIN ANALYZE shows whether it lacks an index."},
	}
	if f.shared {
		f.advice.text += " It saturates the database, so more instances, handlers or prefetch do not help."
	}
	return f
}

// serviceDatabase applies if most of the time goes to the database, but not to one statement.
func serviceDatabase(r *serviceRun) *finding {
	s := &r.split
	switch {
	case s.statements < dominant*s.total:
		return nil
	case r.databaseDistance() > 0 && s.isDominant(r.roundTrips()):
		return &finding{
			names: []string{result.BottleneckDatabaseDistance}, causedByProfile: r.injectedDelay(profile.TargetDatabase) >= dominant*r.databaseDistance(),
			evidence: fmt.Sprintf("%s A round trip to the database takes %s.", s, formatSeconds(r.databaseDistance())),
			advice:   advice{text: "Move the service closer to the database, or make fewer round trips."},
		}
	case r.result.DatabaseContended() && s.fastest > 0 && s.statements >= queueingRatio*s.fastest:
		return &finding{
			names: []string{result.BottleneckDatabase}, shared: true,
			evidence: fmt.Sprintf("%s The fastest took %s; %s sessions are active (%s).",
				s, formatSeconds(s.fastest), numberText(r.sessions.Active), r.topWait()),
			advice: advice{text: "More instances, handlers or prefetch do not help. Commit less often, or give the database more CPU and faster disks."},
		}
	case s.isDominant(s.statements) && !r.statementsKnown():
		return &finding{
			names: []string{result.BottleneckSlowStatement, result.BottleneckDatabase}, shared: true, evidence: s.String(),
			advice: advice{text: "Load pg_stat_statements in PostgreSQL to see which statement it is."},
		}
	}
	return nil
}

// openTransaction applies if the service mostly does other work while a transaction is open. Its pool
// and its handlers then run out at the same number of busy sessions, so the advice names both.
func openTransaction(r *serviceRun) *finding {
	if !r.split.isDominant(r.split.transaction) {
		return nil
	}
	return &finding{
		names: []string{result.BottleneckOpenTransaction}, evidence: fmt.Sprintf("%s It keeps %s connections busy.", &r.split, numberText(r.sessions.Busy)),
		advice: advice{text: fmt.Sprintf("Move that work out of the transaction, or shorten it. The load needs about %.0f messages in progress: check its pool, handlers and prefetch.",
			math.Ceil(r.targetAttempts()*r.split.total))},
	}
}

// sessionsCapped reports whether something, such as a pool, seems to cap the number of busy database sessions. A capped
// number stays at or near its peak, whereas an uncapped one reaches its peak only now and then.
func (r *serviceRun) sessionsCapped() bool {
	atPeak := orNaN(r.util.SessionsAtPeak)
	staysNearPeak := atPeak >= dominant && r.sessions.Busy >= saturated*orNaN(r.util.InProgressMean)
	return atPeak >= saturated || staysNearPeak
}

func (r *serviceRun) suspectPool(f *finding) {
	f.names = append(f.names, result.BottleneckPool)
	f.evidence += fmt.Sprintf(" It keeps %s connections busy, which may be its whole pool.", numberText(r.sessions.Busy))
	f.advice.text = joinSentences(f.advice.text, "Raise its pool too.")
}

// serviceCapacity is the last resort, and names concurrency. That is certain only if messages wait inside the service
// for a handler, and the handlers spend their time outside the database. Otherwise it adds what cannot be ruled out.
func serviceCapacity(r *serviceRun) *finding {
	s := &r.split
	f := &finding{
		names: []string{result.BottleneckConcurrency}, evidence: r.rateEvidence(),
		advice: advice{text: "Shorten that work, or add handlers or instances unless they wait for a shared dependency."},
	}
	stagesKnown := r.result.Stages.Ready != nil
	databaseWaitsKnown := r.util.DatabaseWaits != nil
	unackedKnown := s.unacked > 0
	if s.total > 0 && databaseWaitsKnown && unackedKnown {
		f.evidence = joinSentences(f.evidence, s.String())
	}
	mostlyHoldsConnections := s.outside < dominant*s.total || r.sessions.Busy > dominant*s.provenWorking
	mayFillPool := r.sessions.Busy >= dominant // a pool has at least one connection
	switch {
	case !stagesKnown:
		f.names = append(f.names, result.BottleneckPrefetch, result.BottleneckDatabase)
		f.evidence += " " + r.whyNoStages() + ", so it is unknown where it spends its time."
	case !databaseWaitsKnown:
		f.names = append(f.names, result.BottleneckRowLock, result.BottleneckDatabase)
		f.evidence = joinSentences(f.evidence, r.waitsUnknownText())
	case r.result.DatabaseContended():
		f.names = append(f.names, result.BottleneckPool, result.BottleneckDatabase)
		f.shared = true
		f.evidence += fmt.Sprintf(" On average %s sessions are active (%s).", numberText(r.sessions.Active), r.topWait())
		f.advice.text = "The database may be saturated. Reduce its work before you add handlers or instances."
	case mayFillPool && (r.sessionsCapped() || mostlyHoldsConnections):
		r.suspectPool(f)
	case r.prefetchMayLimit() && r.usesItsPrefetch():
		f.names = append(f.names, result.BottleneckPrefetch)
		f.advice.text = r.prefetchAdvice() + " Or run more instances."
	}
	const minWaitingForHandler = dominant // one message, half of the time
	f.unsure = unackedKnown && s.unacked-s.working < minWaitingForHandler
	if !f.shared {
		r.adviseInstances(f)
	}
	f.advice.text = joinSentences(r.askForDone(), f.advice.text)
	return f
}

func (r *serviceRun) usesItsPrefetch() bool {
	return r.split.working > dominant*r.split.unacked || r.acksItsWindow()
}

// rateEvidence states the rate of finished messages as far as the run has seen it.
func (r *serviceRun) rateEvidence() string {
	if r.result.Rates.Applied == nil {
		return fmt.Sprintf("The service settles %s msg/s.", numberText(r.finishedRate))
	}
	return fmt.Sprintf("The service handles %s msg/s.", numberText(r.finishedRate))
}

func (r *serviceRun) whyNoStages() string {
	if r.result.Rates.Applied == nil && r.util.UnackedMean != nil { // only the proxy counts unacked deliveries
		return "Its effects were not observed"
	}
	return "Its deliveries were not observed"
}

// askForDone returns the advice for a service whose effects were not seen, and otherwise "".
func (r *run) askForDone() string {
	if !r.profile.Service.Configured() || r.result.Rates.Applied != nil {
		return ""
	}
	return "Set service.done to see where the time goes."
}
