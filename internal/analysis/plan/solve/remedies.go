package solve

import (
	"slices"

	"spillway/internal/model"
	"spillway/internal/model/sim"
	"spillway/internal/profile"
)

// Remedy is one way to end a miss.
type Remedy uint8

// The remedies, the smallest change first. None turns batches on, or changes the load, a handler's time or a quota.
const (
	SmallerPrefetch Remedy = iota
	SmallerRounds
	MoreAttempts
	RateLimit
	ShorterDelays
	LongerLastDelay
	Breaker
	LongerOpenTime
	ShorterOpenTime
	SingleDelay
	LargerRounds
	MorePartitions
	HigherMaxAckPending
	LargerPool
	HigherConcurrency
	ShorterLinger
	LongerTimeout
	LongerHandlerTimeout
	Priority
	OwnQueue
	HigherRateLimit
	LargerBatch
	ConcurrencyBesideCount
	MoreWorkers // every design is sized, so this has no steps
	ShorterSurvivedOutage
	RetriesInTiers
)

// usage says when a plan takes a remedy.
type usage uint8

const (
	compared usage = iota // whenever it needs fewer handlers, or as many and makes less worse
	kept                  // only if no plan is found without it, or if it halves the handlers
	offered               // never; a missed plan names it as the way out
)

// table says for each remedy when the search tries it.
var table = [...]struct {
	key         string // if the user has set it, the remedy is only offered
	usage       usage
	isCalledFor func(model.Evidence) bool
	worsens     []model.Concern // the search takes no further step once such a figure is missed
}{
	SmallerPrefetch:        {key: model.PrefetchKey, isCalledFor: waitsIn(sim.InWorker)},
	SmallerRounds:          {key: profile.PollSizeKey, isCalledFor: waitsIn(sim.InWorker)},
	MoreAttempts:           {key: model.AttemptsKey, isCalledFor: isAbout(model.AboutParking), worsens: []model.Concern{model.AboutRetries}},
	RateLimit:              {key: model.RateLimitKey, isCalledFor: contendsForQuota},
	ShorterDelays:          {key: model.TiersKey, isCalledFor: waitsIn(sim.InRetryDelay), worsens: []model.Concern{model.AboutRetries, model.AboutParking}},
	LongerLastDelay:        {key: model.TiersKey, isCalledFor: isAbout(model.AboutRetries), worsens: []model.Concern{model.AboutAge, model.AboutProgress}},
	Breaker:                {key: model.BreakerKey, isCalledFor: suffersFromFailures},
	LongerOpenTime:         {key: model.OpenForKey, isCalledFor: losesAttempts},
	ShorterOpenTime:        {key: model.OpenForKey, isCalledFor: missesSeconds},
	SingleDelay:            {key: model.TiersKey, isCalledFor: isAbout(model.AboutRetries), worsens: []model.Concern{model.AboutAge, model.AboutProgress}},
	LargerRounds:           {key: profile.PollSizeKey, usage: kept, isCalledFor: waitsIn(sim.InQueue)},
	MorePartitions:         {key: model.PartitionsKey, usage: kept, isCalledFor: model.Evidence.WaitsForAHandler},
	HigherMaxAckPending:    {key: model.MaxAckPendingKey, usage: kept, isCalledFor: waitsAtMaxUnacked},
	LargerPool:             {key: model.ConnectionsKey, usage: kept, isCalledFor: waitsForPool},
	HigherConcurrency:      {key: model.ConcurrencyKey, usage: kept, isCalledFor: model.Evidence.WaitsForAHandler},
	ShorterLinger:          {key: model.LingerKey, usage: kept, isCalledFor: waitsIn(sim.InLinger)},
	LongerTimeout:          {usage: offered, isCalledFor: outlastsTimeout},
	LongerHandlerTimeout:   {usage: offered, isCalledFor: isAbout(model.AboutParking)},
	Priority:               {usage: offered, isCalledFor: waitsBehindCalls},
	OwnQueue:               {usage: offered, isCalledFor: model.Evidence.WaitsBehindRival},
	HigherRateLimit:        {usage: offered, isCalledFor: waitsIn(sim.AtRateLimit)},
	LargerBatch:            {usage: offered, isCalledFor: needsFewerCalls},
	ConcurrencyBesideCount: {usage: offered, isCalledFor: model.Evidence.LacksHandlers},
	MoreWorkers:            {key: model.CountKey, isCalledFor: model.Evidence.LacksHandlers},
	ShorterSurvivedOutage:  {usage: offered, isCalledFor: waitsIn(sim.InRetryDelay)},
	RetriesInTiers:         {usage: offered, isCalledFor: suffersFromFailures},
}

// Key returns the key that a remedy changes, or "" if a plan only offers it.
func (r Remedy) Key() string { return table[r].key }

func (r Remedy) isKept() bool { return table[r].usage == kept }

// waitsIn holds if messages wait in a stage for so long that a remedy is worth its simulations. A shared limit that
// makes them late by itself comes first.
func waitsIn(stage sim.Stage) func(model.Evidence) bool {
	const tenth = 0.1
	isShared := slices.Contains(model.ForAShared, stage)
	return func(e model.Evidence) bool {
		return e.WaitsIn(stage) && e.Explains(tenth, stage) && (isShared || !e.IsLateByOnly(model.ForAShared...))
	}
}

func isAbout(c model.Concern) func(model.Evidence) bool {
	return func(e model.Evidence) bool { return e.Concern() == c }
}

// contendsForQuota holds if the quota refuses calls, or if the limit that prevents it delays messages.
func contendsForQuota(e model.Evidence) bool { return e.OverQuota || e.WaitsIn(sim.AtRateLimit) }

// suffersFromFailures holds for all that failed calls can cause: retries, their delays, and handlers that hang.
func suffersFromFailures(e model.Evidence) bool { return !e.IsByFormula }

// losesAttempts holds if messages run out of attempts, or wait for their next one.
func losesAttempts(e model.Evidence) bool {
	return e.Concern() == model.AboutParking || waitsIn(sim.InRetryDelay)(e)
}

// missesSeconds holds for an age or a drain time.
func missesSeconds(e model.Evidence) bool {
	return e.Concern() == model.AboutAge || e.Kind == model.SlowDrain || e.Objective.Path == model.RecoveryPath
}

func waitsForPool(e model.Evidence) bool {
	pools := []sim.Stage{sim.AtPool, sim.AtOwnPool}
	return e.WaitsIn(pools...) || (e.WaitsForAHandler() && e.Handlers.Sum(pools) > model.MinShare)
}

// outlastsTimeout holds if the broker takes deliveries back.
func outlastsTimeout(e model.Evidence) bool {
	return e.Kind == model.HeldTooLong || e.Kind == model.Overdue
}

func waitsAtMaxUnacked(e model.Evidence) bool { return e.AtMaxUnacked > 0 && e.WaitsIn(sim.InQueue) }

// needsFewerCalls holds if messages mostly wait for a handler, or for a limit on the calls.
func needsFewerCalls(e model.Evidence) bool {
	stages := []sim.Stage{sim.InQueue, sim.AtRateLimit, sim.AtPool, sim.AtOwnPool, sim.AtSlots}
	return e.WaitsIn(stages...) && e.Share(stages...) > 0.5
}

// waitsBehindCalls holds if another class takes the handlers. No priority frees a prefetch that a rate limit has filled.
func waitsBehindCalls(e model.Evidence) bool { return e.WaitsBehindRival() && !e.WaitsBehindLimit() }
