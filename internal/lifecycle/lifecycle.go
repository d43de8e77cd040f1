// Package lifecycle defines the interface between a run and its parts. Each part owns one concern, with
// its state, its connections and its keys in the result. A part imports neither the run nor another
// part; its constructor receives what it needs.
package lifecycle

import (
	"context"
	"iter"
	"time"

	"spillway/internal/broker"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
	"spillway/loadgen/outbox"
)

// LeadTime is the offset on the run's clock at which the schedule starts. It is positive because an
// offset of 0 means "unknown".
const LeadTime = 500 * time.Millisecond

// Part is one component of a run. Its methods are called in the order listed. Measure runs on a
// separate goroutine.
type Part interface {
	// Start starts the part's background work and does not block. Cancelling hardStopCtx aborts
	// that work; an interrupt does not.
	Start(hardStopCtx context.Context) error
	// Measure is called at the start and at the end of the measured load. at is an offset on the
	// run's clock.
	Measure(ctx context.Context, at time.Duration)
	// Finish completes outstanding work after the workers have stopped.
	Finish(ctx context.Context)
	// Audit adds what the part finds on the servers to truth, which the run then compares with the
	// ledger's record of each message. An error marks the audit as incomplete.
	Audit(ctx context.Context, truth *account.Truth) error
	// Report fills in the part's keys of the result and records its findings.
	Report(facts *Facts, res *result.Result, f *validate.Findings)
	// Close releases the part's resources in this process. It may be called at any time.
	Close()
}

// EventsName is the prefix of the event relays' connection names, at the broker and the database.
// The relays belong to the inventory service, so their connections count as the workers', not as
// the load's.
const EventsName = "spillway-events"

// Phases of a run, in order.
const (
	PhaseWarmup  = "warm-up"
	PhaseLoad    = "load"
	PhaseDrain   = "drain"
	PhaseRedrive = "redrive"
	PhaseAudit   = "audit"
)

// Facts holds what is known about a run when its parts report.
type Facts struct {
	Account       account.Account
	Exceptions    iter.Seq[account.Exception] // the messages with a problem, in sequence order; can be iterated repeatedly
	History       *History                    // completion times for a user's service; nil if events report them promptly
	Commits       int64                       // transactions with an effect
	OfferedUntil  time.Duration               // end of the offered load, on the run's clock
	MeasuredUntil time.Duration               // end of the measured load; 0 if the run stopped earlier
	Drained       bool                        // the drain left no backlog
	Drain         *result.Drain               // the state of the queues at its end; nil if there was none
	Limits        *broker.Limits              // of the work queue; nil if the broker did not report them
	Expect        *profile.Expect             // the limits by which the account is judged; set by the audit
	Interrupted   bool
	OutOfTime     bool // --max-time expired before the end of the schedule
	ClosedLoad    bool // the load is closed-loop: it has no schedule, and is meant to saturate the CPUs
}

// None is a Part that does nothing. Embed it to implement only some of the methods.
type None struct{}

// Start does nothing.
func (None) Start(context.Context) error { return nil }

// Measure does nothing.
func (None) Measure(context.Context, time.Duration) {}

// Finish does nothing.
func (None) Finish(context.Context) {}

// Audit does nothing.
func (None) Audit(context.Context, *account.Truth) error { return nil }

// Report does nothing.
func (None) Report(*Facts, *result.Result, *validate.Findings) {}

// Close does nothing.
func (None) Close() {}

// RelaySummary converts a relay's counters to their form in the result.
func RelaySummary(c outbox.Counts, kills int64, skipped int64) *result.Relay {
	return &result.Relay{
		Batches: c.Claims, Published: c.Published, Duplicates: c.Duplicates, LostClaims: c.LostClaims, Kills: kills,
		Skipped: skipped,
	}
}
