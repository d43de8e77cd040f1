// Package retry decides whether a failed message goes to a retry tier, where it waits for a delay
// before its next attempt, or is parked.
//
// A decision is a pure function of the failure and the budget. The package has no clock, publishes
// nothing, and does not classify errors; the workers and the simulator call the same Decide. It
// imports no other spillway package. All values are safe for concurrent reads.
//
// Invariants: every decision has either one route or one reason; a transient or unknown failure is
// retried fewer times than the budget has attempts; the zero Budget parks everything.
//
// Metric labels and results derive from the park reasons here, so a new reason needs no other
// change.
package retry

import (
	"slices"
	"time"
)

// Reason is why a message is parked. The set is closed, because reasons are metric labels and keys
// in results. The zero value means no reason.
type Reason string

// Reasons for a permanent failure, which the caller passes in Failure.Reason.
const (
	BadJSON             Reason = "bad-json"
	MissingField        Reason = "missing-field"
	UnknownSchema       Reason = "unknown-schema"
	EmptyID             Reason = "empty-id"
	ForbiddenTransition Reason = "forbidden-transition"
	Constraint          Reason = "constraint" // the database refused the data: a constraint or a value out of range
	PermanentFailure    Reason = "permanent"  // any other permanent failure
)

// VersionMissing is the reason for an event whose predecessors did not arrive in time.
const VersionMissing Reason = "version-missing"

// Reasons for an exhausted budget.
const (
	AttemptsExhausted Reason = "attempts-exhausted"
	UnknownExhausted  Reason = "unknown-exhausted"
	AgeExhausted      Reason = "age-exhausted"
	DeadlinePassed    Reason = "deadline-passed"
	BudgetExhausted   Reason = "budget-exhausted" // the budget that all messages share; see Tokens
)

// DeliveryLimit is the broker's own reason: the message was requeued too often.
const DeliveryLimit Reason = "delivery-limit"

// Reasons returns every reason, in reporting order. The caller may modify the slice.
func Reasons() []Reason {
	return append(PermanentReasons(), AttemptsExhausted, UnknownExhausted, AgeExhausted, DeadlinePassed, BudgetExhausted, VersionMissing, DeliveryLimit)
}

// PermanentReasons returns the reasons that are inherent in the message, so that no retry could
// help. The caller may modify the slice.
func PermanentReasons() []Reason {
	return []Reason{BadJSON, MissingField, UnknownSchema, EmptyID, ForbiddenTransition, Constraint, PermanentFailure}
}

// Class is the kind of a failure. The zero value is invalid and is treated as Unknown, because an
// unclassified failure indicates a new bug.
type Class uint8

const (
	_ Class = iota
	// Transient failures may not recur: a lost connection, a deadlock, a timeout, a COMMIT with an
	// unknown outcome.
	Transient
	// Permanent failures recur on every attempt. The message is parked immediately.
	Permanent
	// Unknown failures are unclassified errors. They are limited to Budget.UnknownAttempts.
	Unknown
	// NotYet means that the message depends on data that has not arrived, such as an earlier event.
	// It is retried until its deadline, without using attempts.
	NotYet
)

// Classes lists every class, in the order in which they are reported.
var Classes = [...]Class{Transient, Permanent, Unknown, NotYet}

// String returns the name used in headers and metric labels, or "invalid" for the zero value and
// undefined values.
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
	Max   time.Duration // if not 0, attempt n waits min(n x Delay, Max); otherwise each waits Delay
}

// delay returns how long a message waits after an attempt.
func (r Route) delay(attempt int) time.Duration {
	if r.Max == 0 {
		return r.Delay
	}
	return min(r.Delay*time.Duration(max(1, attempt)), r.Max)
}

// Tier is one step of the backoff. Its routes (sub-tiers) have slightly different delays, and
// jitter picks one of them; a single route means no jitter.
type Tier struct {
	Name   string // the nominal delay, such as "5s"; results and metrics use this name
	Routes []Route
}

// Budget bounds the retries of a message. The zero value parks every failure.
type Budget struct {
	Attempts        int           // total attempts, including the first; 0 parks on the first failure
	UnknownAttempts int           // the same for unknown failures; more than Attempts has no effect
	MaxAge          time.Duration // no retry is scheduled once a message is this old; 0 for no limit
	Tiers           []Tier        // attempt 1 goes to the first, and so on; later attempts stay in the last
}

// Failure is one failed attempt. Born, Now and Deadline are offsets on one time base.
type Failure struct {
	Class    Class
	Reason   Reason        // for a permanent failure; an undefined reason becomes PermanentFailure
	Attempt  int           // the attempt that failed, 1-based
	Born     time.Duration // start of the message's age: when its event occurred, or when it was redriven from the parking queue
	Now      time.Duration
	Deadline time.Duration // handling the message is useless after this time; 0 for none
	Until    time.Duration // for NotYet: when to stop waiting; 0 for never
	Waited   time.Duration // for NotYet: how long it has waited
	Spread   float64       // jitter in [0, 1), which picks the route within a tier; see the function Spread
}

// Decision is the result of Decide. If Park is set, park the message for Reason; otherwise publish
// it to Key, where it waits for Delay.
type Decision struct {
	Park   bool
	Reason Reason
	Tier   string
	Key    string
	Delay  time.Duration
}

// Decide returns whether to retry or park a failed message. The first matching rule applies:
//
//  1. a permanent failure parks with its own reason;
//  2. attempts used up: parks with AttemptsExhausted, or UnknownExhausted where the smaller budget
//     applied; a budget without tiers counts as used up;
//  3. a NotYet failure with Now >= Until: parks with VersionMissing;
//  4. Now - Born >= MaxAge: parks with AgeExhausted;
//  5. the deadline has passed, or would have by the time the retry returns: parks with
//     DeadlinePassed, since that attempt would be useless;
//  6. otherwise it is retried.
//
// Rules 3 and 4 use the current age, not the age after the delay. So a message is parked at most
// one delay late, and a tier longer than the remaining budget still gets its attempt.
//
// A NotYet failure skips rule 2 if Deadline, Until or MaxAge limits its wait. Otherwise it could
// wait forever, so its attempts count.
func (b *Budget) Decide(f Failure) Decision {
	if f.Class == Permanent {
		if slices.Contains(Reasons(), f.Reason) {
			return park(f.Reason)
		}
		return park(PermanentFailure)
	}

	if reason, usedUp := b.attemptsUsedUp(f); usedUp {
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

func (b *Budget) attemptsUsedUp(f Failure) (Reason, bool) {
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

// route picks the tier by attempt and the sub-tier by spread. A NotYet failure goes to the longest
// tier that does not exceed its wait so far, so it polls often at first and adds little load during
// a long wait.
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

// Spread returns the jitter of a retry: a number in [0, 1) that is the same for the same message,
// attempt and seed, and uniform over messages and attempts. It picks the route within a tier, so
// messages that failed together return at different times, and a run is reproducible. seq
// distinguishes messages without an id.
func Spread(messageID string, seq int64, attempt int, seed uint64) float64 {
	h := mix(seed ^ 0x73707265_6164)
	for i := range len(messageID) {
		h = (h ^ uint64(messageID[i])) * 0x100000001b3 // FNV-1a's step; mix below repairs its weak high bits
	}
	h = mix(h ^ uint64(seq))
	h = mix(h ^ uint64(attempt))
	return float64(h>>11) / (1 << 53)
}

// mix is the finaliser of SplitMix64 (Steele, Lea, Flood: Fast splittable pseudorandom number
// generators, 2014): every bit of the input changes half of the output's.
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
