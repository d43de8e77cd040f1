// Package livefeed defines what a run sends to its live page. Package monitor produces it, and
// package live in internal/report shows it.
package livefeed

import (
	"runtime/pprof"
	"time"

	"spillway/internal/result"
)

// Page receives the updates of a run. Its methods must be safe for concurrent use, and must not block.
type Page interface {
	// Begin records the start of the load.
	Begin(r Run)
	// SetPhase records the start of a phase.
	SetPhase(phase string)
	// Fault records the start (if active) or the end of a fault. class is "" if it hits all.
	Fault(kind, class string, active bool, atSeconds float64)
	// Add appends the next step of the run.
	Add(s Step)
	// SetInterim records the classes, queues and thresholds so far. A threshold without a value is undecided. The
	// other keys of r mean nothing, and the caller no longer changes it.
	SetInterim(r *result.Result)
}

// StepsPerSecond is the rate at which a run adds steps. It is enough for the page to look live, and
// faster than people read.
const StepsPerSecond = 2

// PprofLabels marks the page's goroutines in a CPU profile, so that their cost can be measured with go
// tool pprof -tagfocus part=live.
var PprofLabels = pprof.Labels("part", "live")

// Run describes a run at the start of its load.
type Run struct {
	ID             string            `json:"id"`
	Name           string            `json:"name"`
	Labels         map[string]string `json:"labels"`
	Settings       string            `json:"settings"`        // see result.Settings
	HasBreaker     bool              `json:"has_breaker"`     // the workers' circuit breaker is enabled
	StartSeconds   float64           `json:"start_seconds"`   // when the first message is due, in seconds since the start of the run
	PlannedSeconds float64           `json:"planned_seconds"` // planned duration of warm-up and load
	DrainSeconds   float64           `json:"drain_seconds"`   // how long the run waits for the queues to empty after the load
	Tiers          []string          `json:"tiers"`           // names of the retry tiers
	Classes        []string          `json:"classes"`         // names of the message classes that are measured; may be null
	Queues         []string          `json:"queues"`          // names of the items of topology.queues; may be null
}

// Step is the state of a run at the end of an interval, which is half a second in a short run.
// Counts are cumulative, so a rate is a difference of two steps. They are counted as events happen,
// so the audit after the run may correct them. A merged step has the maximum of each age, gauge and
// quantile.
type Step struct {
	At       float64  `json:"at"`       // seconds since the start of the run, as in series.csv
	Expected *float64 `json:"expected"` // messages that the schedule calls for so far; null for a load without a schedule

	Offered    int64    `json:"offered"`
	Shed       int64    `json:"shed"`      // offered, but dropped without being sent
	Confirmed  int64    `json:"confirmed"` // broker confirms; a message that was published again may have several
	Returned   int64    `json:"returned"`  // returned by the broker as unroutable
	Nacked     int64    `json:"nacked"`
	Unknown    int64    `json:"unknown"`   // sent, but no confirm was received
	Delivered  *float64 `json:"delivered"` // null if not measured, like Duplicates and Retried
	Applied    *float64 `json:"applied"`   // messages whose effect was applied, without duplicates; null if effects are not reported
	Refused    int64    `json:"refused"`
	Duplicates *float64 `json:"duplicates"`
	Retried    *float64 `json:"retried"`
	Parked     int64    `json:"parked"`

	Pending int   `json:"pending"` // messages due and not known to be at the broker
	Ready   int   `json:"ready"`   // messages in the work queue
	Unacked int   `json:"unacked"`
	Tiers   []int `json:"tiers"` // messages per retry tier, in the order of Run.Tiers; read-only

	Oldest  Ages    `json:"oldest_seconds"`
	Latency Latency `json:"latency_seconds"`
	Breaker string  `json:"breaker"` // state of the circuit breaker

	StormReturns *float64 `json:"storm_returns_per_second"` // peak rate at which messages came back from the retry tiers in the interval; null if not measured

	Classes []ClassStep `json:"classes,omitempty"` // in the order of Run.Classes; read-only
	Queues  []QueueStep `json:"queues,omitempty"`  // in the order of Run.Queues; read-only
}

// ClassStep is the part of a Step that one message class has. Times are in seconds, and null is not measured.
type ClassStep struct {
	Oldest       float64  `json:"oldest"`
	ConfirmP99   *float64 `json:"confirm_p99"` // of the last full second, as is SojournP99
	SojournP99   *float64 `json:"sojourn_p99"`
	StormReturns *float64 `json:"storm"`
	Applied      *float64 `json:"applied"`
}

// QueueStep is the part of a Step that one item of topology.queues has.
type QueueStep struct {
	Oldest *float64 `json:"oldest"` // seconds; null if not measured
	Ready  *float64 `json:"ready"`  // null before the first poll
}

// Ages holds the age of the oldest message in each place, in seconds, or 0 if the place is empty.
type Ages struct {
	Work      float64  `json:"work"`
	Retry     *float64 `json:"retry"` // null if not measurable
	Parking   float64  `json:"parking"`
	Unsettled float64  `json:"unsettled"` // among all messages without a final state
}

// Latency holds the latencies of recent messages, from their due time and, uncorrected, from their
// send time. A latency without samples is null.
type Latency struct {
	Acceptance         *Quantiles `json:"acceptance"` // until the confirm
	Confirm            *Quantiles `json:"confirm"`    // the same, uncorrected
	Sojourn            *Quantiles `json:"sojourn"`    // until the effect was committed
	SojournUncorrected *Quantiles `json:"sojourn_uncorrected"`
}

// Quantiles are in seconds.
type Quantiles struct {
	P50 float64 `json:"p50"`
	P99 float64 `json:"p99"`
}

// QuantilesOf returns the quantiles in seconds.
func QuantilesOf(p50, p99 time.Duration) *Quantiles {
	return &Quantiles{P50: p50.Seconds(), P99: p99.Seconds()}
}
