package model

import (
	"math"
	"slices"

	"spillway/internal/model/sim"
)

// Cause is the part that one class has in a miss: where its late messages have spent their time.
type Cause struct {
	ClassIndex int // in load.classes; 0 without classes
	Item       int // of topology.queues

	Age      float64   // of its late messages, in seconds; 0 for a miss by formula
	At       sim.Spent // the shares of their time
	Above    sim.Spent // the same for its messages that are still later
	Handlers sim.Spent // the shares of the time of all handlers of the item
	Rival    int       // the class that takes the most of that time; it may be this one

	Outage       float64 // seconds for which none of its attempts can succeed
	AtMaxUnacked float64 // see sim.Result.ShareAtMaxUnacked
	OverQuota    bool    // the quota has refused calls
	AgesOut      bool    // messages were parked for retry.max_age
	IsPoisoned   bool    // permanent failures fail whole batches
	IsByFormula  bool
}

// CauseAt returns the cause of a miss by formula.
func CauseAt(stage sim.Stage, item int) Cause {
	c := Cause{Item: item, IsByFormula: true}
	c.At[stage] = 1
	return c
}

// Share returns the fraction of their time that the late messages spend in some stages.
func (c *Cause) Share(stages ...sim.Stage) float64 { return max(c.At.Sum(stages), c.Above.Sum(stages)) }

// Groups of stages.
var (
	ForAHandler = []sim.Stage{sim.InQueue, sim.InWorker, sim.InEarlierAttempts, sim.AtOwnPool, sim.AtClassLimit} // more workers shorten these
	ForAShared  = []sim.Stage{sim.AtRateLimit, sim.AtPool, sim.AtRowLock, sim.AtSlots, sim.AtServers}
	Unavoidable = []sim.Stage{sim.InCall, sim.InOutage, sim.InPublisher}
)

// Evidence is a miss with one of its causes.
type Evidence struct {
	*Miss
	*Cause
}

// MinShare is the fraction of their time from which it matters that messages wait somewhere.
const MinShare = 0.01

// WaitsIn reports whether the miss is one of time, and its messages lose some in these stages.
func (e Evidence) WaitsIn(stages ...sim.Stage) bool {
	isOfTime := e.Concern() == AboutAge || e.Concern() == AboutProgress
	return isOfTime && e.Share(stages...) > MinShare
}

// mayBeMetWithout reports whether the limit on an age would be near if a share of that age were saved.
func (e Evidence) mayBeMetWithout(share float64) bool {
	const slack = 1.1 // other settings make other messages the late ones
	isBounded := e.Concern() == AboutAge && !math.IsInf(e.Figure, 1)
	return !isBounded || e.Age*(1-share) < slack*e.Limit
}

// IsUnavoidable reports whether the call itself, or the outage, takes longer than the limit.
func (e Evidence) IsUnavoidable() bool {
	avoidable := 1 - min(e.At.Sum(Unavoidable), e.Above.Sum(Unavoidable))
	return e.IsBelowOutage() || !e.mayBeMetWithout(avoidable)
}

// IsBelowOutage reports whether the limit is on the oldest age, and no longer than the outage.
func (e Evidence) IsBelowOutage() bool {
	return e.Concern() == AboutAge && !e.IsOfPercentile() && e.Limit <= e.Outage
}

// WaitsForAHandler reports whether more handlers would improve the figure.
func (e Evidence) WaitsForAHandler() bool {
	if e.Concern() == AboutParking {
		return e.IsPoisoned || (e.AgesOut && e.Share(ForAHandler...) > MinShare) // more workers collect smaller batches
	}
	return e.Kind != HeldTooLong && e.Kind != Overdue && e.WaitsIn(ForAHandler...) && !e.WaitsBehindLimit()
}

// WaitsBehindLimit reports whether the objective is that of a class, whose messages wait because another's fill the prefetch
// at their rate limit. More workers would help only by raising the sum of those limits.
func (e Evidence) WaitsBehindLimit() bool {
	const most = 0.5
	return e.WaitsBehindRival() && e.Handlers[sim.AtClassLimit] > most && e.Share(sim.InQueue) > most
}

// LacksHandlers reports whether more handlers alone may end the miss.
func (e Evidence) LacksHandlers() bool {
	const half = 0.5
	mayEndIt := e.mayBeMetWithout(e.Share(ForAHandler...)) && e.Explains(half, ForAHandler...)
	return e.WaitsForAHandler() && !e.IsBelowOutage() && mayEndIt
}

// MayHaveTooManyHandlers reports whether fewer handlers may end the miss. They fail fewer calls, and crowd a shared limit less.
func (e Evidence) MayHaveTooManyHandlers() bool {
	failsTooMany := e.Concern() == AboutRetries || e.Concern() == AboutParking
	crowdsALimit := e.OverQuota || e.WaitsIn(sim.AtPool, sim.AtRowLock, sim.AtSlots, sim.AtServers)
	losesItsTurn := e.Class != "" && e.WaitsIn(sim.AtRateLimit) // that limit serves in order, so the total does not gain
	return failsTooMany || crowdsALimit || losesItsTurn
}

// WaitsBehindRival reports whether the objective is that of a class, whose messages wait for those of another.
func (e Evidence) WaitsBehindRival() bool {
	waitsForItsTurn := e.WaitsIn(slices.Concat(ForAHandler, ForAShared)...)
	return e.Class != "" && e.Rival != e.ClassIndex && waitsForItsTurn
}

// ItemsWhere returns the items of the causes for which a condition holds, in ascending order.
func ItemsWhere(holds func(Evidence) bool, misses ...Miss) (items []int) {
	for i := range misses {
		for k := range misses[i].Causes {
			if c := &misses[i].Causes[k]; holds(Evidence{&misses[i], c}) {
				items = append(items, c.Item)
			}
		}
	}
	slices.Sort(items)
	return slices.Compact(items)
}

// Explains reports whether the time in some stages is at least a part of that by which an age exceeds its limit. It is true for
// other misses.
func (e Evidence) Explains(part float64, stages ...sim.Stage) bool {
	isBounded := e.Concern() == AboutAge && !math.IsInf(e.Figure, 1)
	return !isBounded || e.Age*e.Share(stages...) >= part*(e.Age-e.Limit)
}

// NeedsOnlyHandlers reports whether more handlers alone may end the miss, in all its classes. The oldest age needs that of each,
// whereas another figure may be met although one class stays late.
func (m *Miss) NeedsOnlyHandlers() bool {
	lacksNone := func(e Evidence) bool { return !e.LacksHandlers() }
	if m.Concern() == AboutAge && !m.IsOfPercentile() && len(ItemsWhere(lacksNone, *m)) > 0 {
		return false
	}
	return len(ItemsWhere(Evidence.LacksHandlers, *m)) > 0
}

// IsLateByOnly reports whether the time in some stages alone exceeds the limit on an age.
func (e Evidence) IsLateByOnly(stages ...sim.Stage) bool {
	return e.Concern() == AboutAge && e.Age*min(e.At.Sum(stages), e.Above.Sum(stages)) > e.Limit
}
