package model

import (
	"slices"
	"strings"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// Kind says which requirement a miss breaks. All but MissedObjective and SlowDrain are implied in every scenario.
type Kind uint8

// The kinds of a Miss, with the meaning of its Figure and its Limit.
const (
	MissedObjective    Kind = iota + 1 // those of the objective
	SlowDrain                          // seconds
	Overloaded                         // messages per second, of the load and of the limit Subject
	OverloadedInPeak                   // like Overloaded, in varying traffic
	FallsBehind                        // messages per second, of the load and of the instances of a service
	HighUtilisation                    // shares; only a search minds it
	PublishersBehind                   // messages per second, of the load and of Setting
	HeldTooLong                        // seconds for which a delivery can stay unacked with Setting, and the timeout Subject
	Overdue                            // deliveries that were unacked at the timeout Subject, and its seconds
	TooManyConnections                 // connections to the database, which has Setting
	TooManyInFlight                    // messages that are received and not deleted, and the broker's quota
	ParksValid                         // messages; see Parking
	ParksHopeless                      // messages of a class that can never succeed; see Parking
	LeavesQueued                       // messages, and the seconds for which the simulation went on after the load
	NeverRecovers                      // none
	Expires                            // seconds in the work queue, and its TTL
	Overflows                          // messages in the work queue, and its maximum length
	NoWorkerLeft                       // the workers or instances that are lost, and all
)

// Requirement identifies what a miss breaks.
type Requirement struct {
	Scenario  int // its index in the question
	Kind      Kind
	Objective profile.Threshold // for MissedObjective
}

// Miss is a requirement that settings do not meet.
type Miss struct {
	Requirement

	Class       string  // "" for the total
	Figure      float64 // infinite if there is none, such as the time of a drain that does not end
	Limit       float64
	Subject     string                  // the name of the limit
	Setting     string                  // the key and the value that reach it
	Outcome     result.ThresholdOutcome // for MissedObjective
	Parking     Parking
	IsUncertain bool    // the simulation has too few messages of the class
	Causes      []Cause // one for each class or item that has a part in it
}

// NewMiss returns the miss of an implied requirement.
func NewMiss(kind Kind, figure, limit float64, causes ...Cause) Miss {
	return Miss{Kind: kind, Figure: figure, Limit: limit, Causes: causes}
}

// Parking says how many messages run out of retries, and why.
type Parking struct {
	Reason   ParkingReason
	InOutage float64 // messages that the outage parks
	PerDay   float64 // messages a day, if they are too rare to show in a simulation
	Share    float64 // of all simulated messages

	Retries  Retries
	Survives time.Duration // the longest outage that those outlast
}

// ParkingReason is why messages run out of retries.
type ParkingReason uint8

// The reasons for parking.
const (
	ByAttempts      ParkingReason = iota // the retries end too early
	ByQuota                              // the dependency refuses calls
	ByTimeout                            // calls exceed Miss.Setting
	ByPoisonedBatch                      // a permanent failure fails its whole batch
	ByTokens                             // the retry budget is used up
	ByAge                                // messages are older than Miss.Setting
	ByFailure                            // every call fails
)

// Concern is the sort of figure that a miss is about.
type Concern uint8

// The concerns.
const (
	AboutNothingToChange Concern = iota
	AboutAge                     // how long a message takes
	AboutProgress                // how fast many messages are finished
	AboutRetries
	AboutParking
)

// Concern returns the sort of figure that is missed.
func (m *Miss) Concern() Concern {
	switch m.Kind {
	case MissedObjective:
		return concernOf(m.Objective)
	case ParksValid:
		return AboutParking
	case ParksHopeless, PublishersBehind:
		return AboutNothingToChange
	default:
		return AboutProgress
	}
}

func concernOf(t profile.Threshold) Concern {
	_, path := result.SplitClass(t.Path)
	startsWith := func(prefixes ...string) bool {
		return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(path, prefix) })
	}

	switch isLowerLimit := t.Op == ">" || t.Op == ">="; {
	case isLowerLimit && startsWith("rates.applied", "messages.applied"):
		return AboutProgress
	case isLowerLimit:
		return AboutNothingToChange
	case startsWith("latency_seconds.", OldestPath):
		return AboutAge
	case startsWith("oldest_age_seconds.", DrainPath, RecoveryPath, "retry_storm.outcome", "retry_storm.area", "retry_storm.debt", "messages.queued_at_end"):
		return AboutProgress
	case startsWith("retry_storm.", "messages.retries_scheduled", "messages.delivered"):
		return AboutRetries
	case startsWith(ParkedPath):
		return AboutParking
	default:
		return AboutNothingToChange
	}
}

// IsOfPercentile reports whether a miss about an age concerns some of the messages, and not the oldest.
func (m *Miss) IsOfPercentile() bool {
	_, path := result.SplitClass(m.Objective.Path)
	return path != OldestPath && path != "latency_seconds.sojourn.max"
}
