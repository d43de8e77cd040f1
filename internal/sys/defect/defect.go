// Package defect switches on the bugs that spillway's own tests must detect. Each breaks a guarantee as a real bug would.
//
// No environment can switch one on in a normal build. The tests link a binary with
//
//	-ldflags '-X spillway/internal/sys/defect.variable=DEFECT'
//
// in which that variable names the defect.
package defect

import "os"

// Defect is the name of a bug.
type Defect string

// The defects of the workers, the relay and the driver.
const (
	NoClaim             Defect = "no-claim"              // every delivery of a message has its effect
	NoEffect            Defect = "no-effect"             // one message in five is claimed without its effect
	RefusedUntold       Defect = "refused-untold"        // one refusal in three has no event
	OvertakenApplied    Defect = "overtaken-applied"     // a stale event is applied
	EarlyApplied        Defect = "early-applied"         // an event is applied before its predecessors
	AckBeforeRetry      Defect = "ack-before-retry"      // one failed message in five is acked without a copy
	ShardLeft           Defect = "shard-left"            // a failed message leaves its shard for its retry
	MarkedUnpublished   Defect = "marked-unpublished"    // one event in three is marked as sent without being published
	ReturnedIsConfirmed Defect = "returned-is-confirmed" // RabbitMQ's confirm of an unroutable message is trusted
	PanicInHandler      Defect = "panic-in-handler"
)

// The defects of the audit.
const (
	ParkingNotRead Defect = "parking-not-read"
	EffectsNotRead Defect = "effects-not-read"
	EventsNotRead  Defect = "events-not-read"
	PanicInAudit   Defect = "panic-in-audit"
)

var (
	variable string // set only by the linker
	planted  = Defect(os.Getenv(variable))
)

// IsOn reports whether this process has the defect.
func (d Defect) IsOn() bool { return planted == d }
