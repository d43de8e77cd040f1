// Package part is what the parts of a run have in common, and all that they know of it. Each part owns one concern: its state, its connections,
// its keys in the result. None imports the run or another part; a constructor gives it what it needs.
package part

import (
	"context"
	"iter"
	"time"

	"spillway/internal/measure/ledger"
	"spillway/internal/result"
	"spillway/internal/result/verdict"
	"spillway/loadgen/outbox"
)

// LeadTime is what the run's clock reads when the first message may be due. An instant of 0 is one that is not known.
const LeadTime = 500 * time.Millisecond

// Part is called by one goroutine, in the order of its methods.
type Part interface {
	// Start begins what goes on beside the load, and returns at once. The end of hard is the abort.
	Start(hard context.Context) error
	// Measure is called at both ends of the measured load, offsets on the run's clock.
	Measure(ctx context.Context, at time.Duration)
	// Finish completes what is left when the workers have stopped.
	Finish(ctx context.Context)
	// Audit reads what the servers hold. An error means that something was not audited.
	Audit(ctx context.Context, truth *ledger.Truth) error
	// Report writes the part's keys of the result, and what is to be said of them.
	Report(o *Outcome, res *result.Result, f *verdict.Findings)
	// Close lets go of what the part holds in this process. It may be called at any time.
	Close()
}

// EventsName starts the names of the relays' connections to both servers. The inventory service has them, so they belong to
// the workers' side.
const EventsName = "spillway-events"

// Phases of a run, in their order.
const (
	PhaseWarmup  = "warm-up"
	PhaseLoad    = "load"
	PhaseDrain   = "drain"
	PhaseRedrive = "redrive"
	PhaseAudit   = "audit"
)

// Outcome is what came of a run, as it is known when its parts report.
type Outcome struct {
	Account       ledger.Account
	Exceptions    iter.Seq[ledger.Exception] // in the order of their sequences; it can be read more than once
	History       *ledger.History            // when each message of a user's service ended; nil where the events have told it in time
	Commits       int64                      // transactions with an effect
	OfferedUntil  time.Duration              // when the offering ended, an offset on the run's clock
	MeasuredUntil time.Duration              // when the measured load ended, the same; 0 when the run did not get that far
	Drained       bool                       // nothing was left when the drain ended
	Interrupted   bool
	OutOfTime     bool // the time that was given ended before the schedule did
	ClosedLoad    bool // without a schedule: it is meant to fill the processors
}

// None does nothing. Embedded, it leaves a part the methods that it has a use for.
type None struct{}

// Start implements Part.
func (None) Start(context.Context) error { return nil }

// Measure implements Part.
func (None) Measure(context.Context, time.Duration) {}

// Finish implements Part.
func (None) Finish(context.Context) {}

// Audit implements Part.
func (None) Audit(context.Context, *ledger.Truth) error { return nil }

// Report implements Part.
func (None) Report(*Outcome, *result.Result, *verdict.Findings) {}

// Close implements Part.
func (None) Close() {}

// RelaySummary is what a result says of relays.
func RelaySummary(c outbox.Counts, kills int64, skipped int64) *result.Relay {
	return &result.Relay{
		Batches: c.Claims, Published: c.Published, Duplicates: c.Duplicates, LostClaims: c.LostClaims, Kills: kills,
		Skipped: skipped,
	}
}

// SkippedRows finds a relay guilty of rows that it left behind; nil is none.
func SkippedRows(relay *result.Relay, f *verdict.Findings) {
	if relay != nil && relay.Skipped > 0 {
		f.Broken("rows-skipped", "the relay left %d outbox rows behind that were written before rows it published", relay.Skipped)
	}
}
