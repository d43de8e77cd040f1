package builtin

import (
	"slices"

	"spillway/internal/analysis/plan/sim"
	"spillway/internal/profile"
)

// usage says when a plan takes a remedy.
type usage uint8

const (
	compared usage = iota // whenever it needs fewer handlers, or as many and makes less worse
	kept                  // only if no plan is found without it, or if it halves the handlers
	offered               // never; a missed plan names it as the way out
)

// remedy is one way to end a miss. If the user has set its first key, it is only offered.
type remedy struct {
	name  string
	keys  []string
	usage usage

	// isCalledFor reports whether a simulation shows that the remedy may help.
	isCalledFor func(evidence) bool
	// values returns the designs with its next values, and offers does the same for a remedy that is only offered.
	values func(*attempt) []design
	offers func(*attempt) []offer
	// worsens has what it can make worse. The search takes no further value of it once such a figure is missed.
	worsens []concern
}

// attempt is a design that has met an obstacle, with one piece of the evidence.
type attempt struct {
	evidence
	*candidate

	isCutShort bool // the item of the evidence cannot have as many workers as may help
}

// remedyTable returns all that a search may change, the smallest change first. It never turns batches on, and never
// changes the load, a handler's time or a quota.
func remedyTable() []*remedy {
	return []*remedy{
		{name: "a smaller prefetch", keys: []string{prefetchKey}, isCalledFor: waitsIn(sim.InWorker), values: smallerPrefetch},
		{name: "smaller rounds", keys: []string{profile.PollSizeKey}, isCalledFor: waitsIn(sim.InWorker), values: smallerRounds},
		{name: "more attempts", keys: []string{attemptsKey}, isCalledFor: runsOutOfAttempts, values: moreAttempts, worsens: []concern{aboutRetries}},
		{name: "a rate limit", keys: []string{rateLimitKey}, isCalledFor: contendsForQuota, values: otherRateLimits},
		{name: "shorter delays", keys: []string{tiersKey}, isCalledFor: waitsIn(sim.InRetryDelay), values: shorterDelays, worsens: []concern{aboutRetries, aboutParking}},
		{name: "a longer last delay", keys: []string{tiersKey}, isCalledFor: retriesTooOften, values: longerDelays, worsens: []concern{aboutAge, aboutProgress}},
		{name: "the breaker", keys: []string{breakerKey}, isCalledFor: suffersFromFailures, values: addBreaker},
		{name: "a single delay", keys: []string{tiersKey}, isCalledFor: retriesTooOften, values: singleDelay, worsens: []concern{aboutAge, aboutProgress}},

		{name: "larger rounds", keys: []string{profile.PollSizeKey}, usage: kept, isCalledFor: waitsIn(sim.InQueue), values: largerRounds},
		{name: "more partitions", keys: []string{partitionsKey}, usage: kept, isCalledFor: evidence.waitsForAHandler, values: morePartitions},
		{name: "a higher MaxAckPending", keys: []string{maxAckPendingKey}, usage: kept, isCalledFor: waitsAtMaxUnacked, values: higherMaxAckPending},
		{name: "a larger pool", keys: []string{poolKey}, usage: kept, isCalledFor: waitsForPool, values: otherPool},
		{name: "a higher concurrency", keys: []string{concurrencyKey}, usage: kept, isCalledFor: evidence.waitsForAHandler, values: higherConcurrency},
		{name: "a shorter linger", keys: []string{lingerKey}, usage: kept, isCalledFor: waitsIn(sim.InLinger), values: shorterLinger},

		{name: "a priority", usage: offered, isCalledFor: waitsBehindRival, offers: offerPriority},
		{name: "a queue of its own", usage: offered, isCalledFor: waitsBehindRival, offers: offerOwnQueue},
		{name: "a higher rate limit", usage: offered, isCalledFor: waitsIn(sim.AtRateLimit), offers: offerHigherRateLimit},
		{name: "a larger batch", usage: offered, isCalledFor: needsFewerCalls, offers: offerLargerBatch},
		{name: "a higher concurrency beside the count", usage: offered, isCalledFor: evidence.lacksHandlers, offers: offerConcurrency},
		{name: "more workers", keys: []string{countKey}, isCalledFor: evidence.lacksHandlers}, // a sizer finds their number for every design
		{name: "delays that survive a shorter outage", usage: offered, isCalledFor: waitsIn(sim.InRetryDelay), offers: offerShorterOutage},
	}
}

func waitsIn(stage sim.Stage) func(evidence) bool {
	return func(e evidence) bool { return e.waitsIn(stage) }
}

func runsOutOfAttempts(e evidence) bool { return e.concern() == aboutParking }

func retriesTooOften(e evidence) bool { return e.concern() == aboutRetries }

// contendsForQuota holds if the quota refuses calls, or if the limit that prevents it delays messages.
func contendsForQuota(e evidence) bool { return e.overQuota || e.waitsIn(sim.AtRateLimit) }

// suffersFromFailures holds for all that failed calls can cause: retries, their delays, and handlers that hang.
func suffersFromFailures(e evidence) bool { return !e.isByFormula }

func waitsForPool(e evidence) bool {
	return e.waitsIn(sim.AtPool) || (e.waitsForAHandler() && e.handlers[sim.AtPool] > minShare)
}

func waitsAtMaxUnacked(e evidence) bool { return e.atMaxUnacked > 0 && e.waitsIn(sim.InQueue) }

func waitsBehindRival(e evidence) bool {
	waitsForItsTurn := e.waitsIn(slices.Concat(forAHandler, forAShared)...)
	return e.miss.class != "" && e.rival != e.cause.class && waitsForItsTurn
}

// needsFewerCalls holds if messages mostly wait for a handler, or for a limit on the calls.
func needsFewerCalls(e evidence) bool {
	stages := []sim.Stage{sim.InQueue, sim.AtRateLimit, sim.AtPool, sim.AtSlots}
	return e.waitsIn(stages...) && e.share(stages...) > 0.5
}
