package service

import (
	"sync"
	"time"
)

// Shares holds the probabilities of simulated handler failures, and their timing. Each probability is
// in [0, 1], and their sum is at most 1. The zero value never fails.
type Shares struct {
	Transient float64 // per attempt, for messages that are not Permanent, Refused or Dies
	Permanent float64 // per message
	Refused   float64 // per message
	Dies      float64 // per message: it crashes its handler on every attempt
	Unknown   float64 // per attempt, like Transient

	Time   time.Duration // that a failure takes, in place of the service time; 0 keeps the service time
	Delay  time.Duration // added to every attempt
	Factor float64       // multiplies the service time, but not Time; 0 for none

	Class   string // in a fault: the only message class that these shares apply to; "" for all
	Workers int    // in a fault: it hits the workers whose index is below this; 0 for all
}

// Hits reports whether a fault with these shares applies to a class in the worker with the given index.
func (s *Shares) Hits(worker int, class string) bool {
	return (s.Workers == 0 || worker < s.Workers) && (s.Class == "" || s.Class == class)
}

// Slows reports whether every attempt takes longer.
func (s *Shares) Slows() bool { return s.Delay > 0 || s.Factor > 0 }

// Stretch applies Factor to a service time.
func (s *Shares) Stretch(work time.Duration) time.Duration {
	if s.Factor == 0 {
		return work
	}
	return time.Duration(min(float64(work)*s.Factor, float64(MaxTime)))
}

// Under returns the shares during a fault that hits them. A fault that slows keeps the failures, and any other replaces
// them and keeps the slowness. Of two faults that overlap, the one that hits some workers is applied first.
func (s Shares) Under(fault Shares) Shares {
	if !fault.Slows() {
		fault.Delay = s.Delay
		fault.Factor = s.Factor
		return fault
	}
	s.Delay += fault.Delay
	if fault.Factor > 0 {
		s.Factor = max(1, s.Factor) * fault.Factor
	}
	return s
}

// HasOwnTime reports whether an attempt with this result takes Time. A refusal is no failure.
func (s *Shares) HasOwnTime(r SimulatedResult) bool { return s.Time > 0 && r != None && r != Refused }

// SimulatedResult is the simulated outcome of one attempt. The zero value is None: the handler runs
// normally.
type SimulatedResult uint8

// Simulated results, in the order of Shares.
const (
	None SimulatedResult = iota
	Transient
	Permanent
	Refused
	Dies // the handler crashes on every attempt
	Unknown
)

// String returns the name of r in lower case, or "invalid".
func (r SimulatedResult) String() string {
	if r > Unknown {
		return "invalid"
	}
	return [...]string{"none", "transient", "permanent", "refused", "dies", "unknown"}[r]
}

// Draw returns the simulated result of one attempt at one message.
//
// Permanent, Refused and Dies are properties of the message and depend only on its sequence number.
// Every attempt has the same result, on any worker and after any redelivery, as with an unreadable
// body or a SKU that is out of stock. Transient and Unknown are sampled for each attempt at the
// remaining messages. So a permanent failure parks on attempt 1, the expected fractions of such
// messages are exactly Permanent and Refused, and later attempts fail no more often than the first.
func Draw(s Shares, seed uint64, seq int64, attempt int) SimulatedResult {
	if s == (Shares{}) {
		return None
	}
	if result := pick(uniform(seed, saltMessage, seq, 0), weightedResult{Permanent, s.Permanent}, weightedResult{Refused, s.Refused}, weightedResult{Dies, s.Dies}); result != None {
		return result
	}
	return pick(uniform(seed, saltAttempt, seq, attempt), weightedResult{Transient, s.Transient}, weightedResult{Unknown, s.Unknown})
}

// OfMessage returns only the shares that are properties of a message.
func (s Shares) OfMessage() Shares {
	return Shares{Permanent: s.Permanent, Refused: s.Refused, Dies: s.Dies}
}

// OfCall returns the shares without those. In a batch, they apply to the whole call.
func (s Shares) OfCall() Shares {
	s.Permanent = 0
	s.Refused = 0
	s.Dies = 0
	return s
}

// weightedResult is a result and its probability.
type weightedResult struct {
	result SimulatedResult
	share  float64
}

// pick maps u, which is uniform over (0, 1), to one of the results according to their
// probabilities, or to None for the remainder.
func pick(u float64, parts ...weightedResult) SimulatedResult {
	for _, p := range parts {
		if u < p.share {
			return p.result
		}
		u -= p.share
	}
	return None
}

// SharedCapacity models a downstream service that processes a fixed number of calls concurrently,
// such as a payment provider with a few servers. Other calls wait in FIFO order. The service still
// processes a call whose caller has timed out. This wasted work is what lets an overload outlast
// its cause (N. Bronson et al.: Metastable failures in distributed systems, HotOS 2021).
//
// With s slots and a service time of t, the capacity is s / t calls per second. The model is
// computed and burns no CPU time, so its capacity is the same on every machine. It is safe for
// concurrent use; nil means unlimited capacity.
type SharedCapacity struct {
	mu     sync.Mutex      // guards free
	freeAt []time.Duration // when each slot is next free
}

// NewSharedCapacity returns an idle service with the given number of slots, or nil for 0.
func NewSharedCapacity(slots int) *SharedCapacity {
	if slots == 0 {
		return nil
	}
	return &SharedCapacity{freeAt: make([]time.Duration, slots)}
}

// Call queues a call that arrives at now and has the service time work. It does not block, and
// returns the call's latency: its wait for a slot plus work.
func (s *SharedCapacity) Call(now, work time.Duration) time.Duration {
	if s == nil {
		return work
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	earliest := 0
	for i, at := range s.freeAt {
		if at < s.freeAt[earliest] {
			earliest = i
		}
	}

	s.freeAt[earliest] = max(now, s.freeAt[earliest]) + work
	return s.freeAt[earliest] - now
}
