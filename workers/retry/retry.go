// Package retry decides what becomes of a message whose handling failed: it goes to a retry tier, or it is parked.
//
// A decision is a pure function of the failure and the budget. The package holds no clock and no state, publishes
// nothing, and does not class errors; workers and simulator call the same Decide. It is a leaf. All values are safe for
// concurrent reads.
//
// Invariants: every decision is either one route or one reason; a transient or unknown failure is retried fewer times
// than the budget has attempts; the zero Budget parks everything.
package retry

import (
	"cmp"
	"slices"
	"time"
)

// Reason says why a message is parked. The set is closed: reasons are metric labels and keys of results. The zero value
// is no reason.
type Reason string

// Reasons given by the caller, with a permanent failure.
const (
	BadJSON             Reason = "bad-json"
	MissingField        Reason = "missing-field"
	UnknownSchema       Reason = "unknown-schema"
	EmptyID             Reason = "empty-id"
	ForbiddenTransition Reason = "forbidden-transition"
	Constraint          Reason = "constraint" // the database refused the data: a constraint or a value out of range
	PermanentFailure    Reason = "permanent"  // any other permanent failure
)

// VersionMissing is the reason of an event that has waited in vain for those before it.
const VersionMissing Reason = "version-missing"

// Reasons of a budget that is used up.
const (
	AttemptsExhausted Reason = "attempts-exhausted"
	UnknownExhausted  Reason = "unknown-exhausted"
	AgeExhausted      Reason = "age-exhausted"
	DeadlinePassed    Reason = "deadline-passed"
	BudgetExhausted   Reason = "budget-exhausted" // of all messages together: more retries than their share
)

// DeliveryLimit is the broker's own reason: the message came back to its queue too often.
const DeliveryLimit Reason = "delivery-limit"

// Reasons returns every reason, in the order in which they are reported. The slice is the caller's.
func Reasons() []Reason {
	return append(PermanentReasons(), AttemptsExhausted, UnknownExhausted, AgeExhausted, DeadlinePassed, BudgetExhausted, VersionMissing, DeliveryLimit)
}

// PermanentReasons returns those that lie in the message: no attempt could have helped it. The slice is the caller's.
func PermanentReasons() []Reason {
	return []Reason{BadJSON, MissingField, UnknownSchema, EmptyID, ForbiddenTransition, Constraint, PermanentFailure}
}

// Class says what kind of failure it was. The zero value is invalid and is treated as Unknown: a failure that nobody
// classed is a new defect.
type Class uint8

const (
	_ Class = iota
	// Transient: a later attempt may not meet it (connection loss, deadlock, time-out, an unknown COMMIT).
	Transient
	// Permanent: every attempt would meet it. It parks at once.
	Permanent
	// Unknown: an error of no known class. It has a smaller budget.
	Unknown
	// NotYet: a read model is behind. It is retried until its deadline and costs no attempts.
	NotYet
)

// Classes lists every class, in the order in which they are reported.
var Classes = [...]Class{Transient, Permanent, Unknown, NotYet}

// String returns the name used in headers and metric labels; "invalid" for the zero value and beyond the set.
func (c Class) String() string {
	if slices.Contains(Classes[:], c) {
		return [...]string{Transient: "transient", Permanent: "permanent", Unknown: "unknown", NotYet: "not-yet"}[c]
	}
	return "invalid"
}

// Route is one queue of a tier.
type Route struct {
	Key   string        // routing key at the retry exchange
	Delay time.Duration // TTL of the queue
	Max   time.Duration // with it, attempt n waits n times Delay, at most this long; 0 is the same delay each time

	// Deprecated: Use Max, which takes precedence unless it is 0.
	Most time.Duration
}

// delay returns how long a message waits after an attempt.
func (r Route) delay(attempt int) time.Duration {
	limit := cmp.Or(r.Max, r.Most)
	if limit == 0 {
		return r.Delay
	}
	return min(r.Delay*time.Duration(max(1, attempt)), limit)
}

// Tier is one step of the backoff. Its routes are the sub-tiers among which jitter picks; one route is no jitter.
type Tier struct {
	Name   string // nominal, "5s"; the name that results and metrics use
	Routes []Route
}

// Budget bounds the retries of a message. The zero value parks every failure.
type Budget struct {
	Attempts        int           // attempts of a failure in all, the first included; 0 parks the first
	UnknownAttempts int           // the same for unknown failures; more than Attempts has no effect
	MaxAge          time.Duration // no retry is begun once a message is this old; 0 is no bound
	Tiers           []Tier        // attempt 1 goes to the first, and so on; later attempts stay in the last
}

// Failure is one failed attempt. Born, Now and Deadline are offsets on one time base.
type Failure struct {
	Class    Class
	Reason   Reason        // of a permanent failure; PermanentFailure stands in for one outside the set
	Attempt  int           // the attempt that failed, 1-based
	Born     time.Duration // when the message occurred, or was redriven, which opens a new budget
	Now      time.Duration
	Deadline time.Duration // after which handling it is of no use; 0 is none
	Until    time.Duration // of NotYet: when it has waited for long enough; 0 is never
	Waited   time.Duration // of NotYet: for how long it has
	Spread   float64       // in [0, 1): picks the sub-tier; see Spread
}

// Decision is what to do: when Park is set, park for Reason; otherwise publish to Key, where the message lies for Delay.
type Decision struct {
	Park   bool
	Reason Reason
	Tier   string
	Key    string
	Delay  time.Duration
}

// Decide returns what becomes of a message after a failure. The first rule that holds decides:
//
//  1. a permanent failure parks with its own reason;
//  2. attempts used up: parks with AttemptsExhausted, or UnknownExhausted where the smaller budget was the one; a
//     budget without tiers counts as used up;
//  3. a NotYet failure that has waited Until: parks with VersionMissing;
//  4. Now - Born >= MaxAge: parks with AgeExhausted;
//  5. the deadline has passed, or would have by the time the retry returns: parks with DeadlinePassed, since the
//     attempt it would wait for is known to be of no use;
//  6. otherwise it is retried.
//
// Rules 3 and 4 look at the age now and not at the age after the delay: a message is parked at most one delay later than its
// budget says, and a tier longer than the budget left still gets its one attempt.
//
// A NotYet failure with a deadline, an end of its wait or under an age budget skips rule 2: waiting is not failing. With none it would
// wait for ever, so then its attempts count.
func (b *Budget) Decide(f Failure) Decision {
	if f.Class == Permanent {
		if slices.Contains(Reasons(), f.Reason) {
			return park(f.Reason)
		}
		return park(PermanentFailure)
	}
	if reason, over := b.attemptsOver(f); over {
		return park(reason)
	}
	if f.Class == NotYet && f.Until != 0 && f.Now >= f.Until {
		return park(VersionMissing)
	}
	if b.MaxAge > 0 && f.Now-f.Born >= b.MaxAge {
		return park(AgeExhausted)
	}
	tier, route := b.route(f)
	delay := route.delay(f.Attempt)
	if f.Deadline != 0 && f.Now+delay >= f.Deadline {
		return park(DeadlinePassed)
	}
	return Decision{Tier: tier, Key: route.Key, Delay: delay}
}

func park(r Reason) Decision { return Decision{Park: true, Reason: r} }

func (b *Budget) attemptsOver(f Failure) (Reason, bool) {
	if len(b.Tiers) == 0 || slices.ContainsFunc(b.Tiers, func(t Tier) bool { return len(t.Routes) == 0 }) {
		return AttemptsExhausted, true
	}
	switch f.Class {
	case Transient:
		return AttemptsExhausted, f.Attempt >= b.Attempts
	case NotYet:
		bounded := f.Deadline != 0 || f.Until != 0 || b.MaxAge > 0
		return AttemptsExhausted, !bounded && f.Attempt >= b.Attempts
	default:
		return UnknownExhausted, f.Attempt >= min(b.Attempts, b.UnknownAttempts)
	}
}

// route picks the tier by attempt and the sub-tier by spread. What waits goes to the last tier that is not longer than it has waited: it looks
// often at first, and does not become a load of its own when it has to wait for long.
func (b *Budget) route(f Failure) (string, Route) {
	step := f.Attempt
	if f.Class == NotYet {
		step = 1
		for step < len(b.Tiers) && b.Tiers[step].Routes[0].Delay <= f.Waited {
			step++
		}
	}
	tier := b.Tiers[min(max(step, 1), len(b.Tiers))-1]
	n := len(tier.Routes)
	i := int(f.Spread * float64(n))
	return tier.Name, tier.Routes[min(max(i, 0), n-1)]
}

// Spread returns a number in [0, 1) that is the same for the same message, attempt and seed, and uniform over messages
// and over attempts. It picks the sub-tier of a retry: messages that failed together come back apart, and a run can be
// repeated. seq serves messages without an id.
func Spread(messageID string, seq int64, attempt int, seed uint64) float64 {
	h := mix(seed ^ 0x73707265_6164)
	for i := range len(messageID) {
		h = (h ^ uint64(messageID[i])) * 0x100000001b3 // FNV-1a's step; mix below repairs its weak high bits
	}
	h = mix(h ^ uint64(seq))
	h = mix(h ^ uint64(attempt))
	return float64(h>>11) / (1 << 53)
}

// mix is the finaliser of SplitMix64 (Steele, Lea, Flood: Fast splittable pseudorandom number generators, 2014): every
// bit of the input changes half of the output's.
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
