package result

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// Check is one thing that a verdict rests on. A check that could not be made is listed as unknown,
// so that it never reads as a pass.
type Check struct {
	Name     string      `json:"name"` // one of the constants below, a key of expect, or a threshold
	Status   CheckStatus `json:"status"`
	Evidence string      `json:"evidence"` // what was found, or why the check was not made

	// Finding has the parts of the evidence. It is not saved, so only a check that was just made has it.
	Finding Finding `json:"-"`
}

// CheckStatus is the outcome of a check.
type CheckStatus string

// The statuses of a check.
const (
	CheckPass          CheckStatus = "pass"
	CheckFail          CheckStatus = "fail"
	CheckUnknown       CheckStatus = "unknown"        // it applies, but the run has no evidence either way
	CheckNotApplicable CheckStatus = "not_applicable" // there is nothing to check, or the profile allows any outcome
)

// Names of checks. The last five are made only by the drills of a user's service.
const (
	CheckLoss       = "loss"       // every confirmed message was found
	CheckEffects    = "effects"    // every message that is recorded as handled had its effect
	CheckDuplicates = "duplicates" // no message had a second effect
	CheckAcks       = "acks"       // every applied message was acked
	CheckLoops      = "loops"      // no message is retried without end
	CheckOrder      = "order"      // no older event overwrote a newer one
	CheckParking    = "parking"    // no valid message was parked without a reason
	CheckPoison     = "poison"     // no deliberately invalid message took effect
	CheckQueued     = "expect.queued"

	CheckProgress = "progress" // no message is stuck
	CheckRecovery = "recovery" // the service works again after the fault
	CheckFault    = "fault"    // the drill's fault hit

	CheckOtherPaths = "other-paths" // it met every type of message, and every table that the type writes
	CheckRaces      = "races"       // two instances have handled duplicates side by side
)

// Checks is the list of checks behind a verdict.
type Checks []Check

// Named returns the check with a name, or the zero value if there is none.
func (all Checks) Named(name string) Check {
	if i := slices.IndexFunc(all, func(c Check) bool { return c.Name == name }); i >= 0 {
		return all[i]
	}
	return Check{}
}

// With returns the checks that have a status.
func (all Checks) With(status CheckStatus) Checks {
	return slices.DeleteFunc(slices.Clone(all), func(c Check) bool { return c.Status != status })
}

// Unchecked returns the names of the checks that could not be made.
func (all Checks) Unchecked() (names []string) {
	for _, c := range all.With(CheckUnknown) {
		names = append(names, c.Name)
	}
	return names
}

// NotChecked returns the end of a verdict's first line, such as "; acks and order not checked", or ""
// without names.
func NotChecked(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return "; " + NotCheckedClause(names)
}

// CheckWords returns what an answer calls a check. That is its name, unless the name would mean nothing to a reader.
func CheckWords(name string) string {
	if name == CheckOtherPaths {
		return "some code paths"
	}
	return name
}

// NotCheckedClause is NotChecked without the semicolon.
func NotCheckedClause(names []string) string {
	names = slices.Clone(names)
	for i := range names {
		names[i] = CheckWords(names[i])
	}
	switch last := len(names) - 1; last {
	case -1:
		return ""
	case 0:
		return Plain(names[0]) + " not checked"
	default:
		return Plain(strings.Join(names[:last], ", ")+" and "+names[last]) + " not checked"
	}
}

// With returns the check with a status and its evidence.
func (c Check) With(status CheckStatus, format string, args ...any) Check {
	return c.WithFinding(status, Finding{What: fmt.Sprintf(format, args...)})
}

// WithFinding returns the check with a status, and with the texts of a finding as its evidence.
func (c Check) WithFinding(status CheckStatus, f Finding) Check {
	f.Check = c.Name
	c.Status = status
	c.Evidence = f.Message()
	c.Finding = f
	return c
}

// FailedBy returns the check as failed for a finding of the run. It takes that finding's headline and code.
func (c Check) FailedBy(f Finding) Check {
	return c.WithFinding(CheckFail, Finding{Code: f.Code, What: f.Headline()})
}

// WithFix returns the check with a fix at the end of its evidence.
func (c Check) WithFix(format string, args ...any) Check {
	return c.WithFinding(c.Status, *c.Finding.WithFix(format, args...))
}

// Drain is the state of the queues when the drain ended, before the consumers were stopped.
type Drain struct {
	Completed bool `json:"completed"` // no backlog remained
	// Seconds is the time from the end of the load to the last message. It is null unless the drain
	// completed and the run saw messages finish, and in results of earlier releases.
	Seconds *float64 `json:"seconds"`
	// IdleSeconds is how long no message had been finished, while the broker was delivering.
	IdleSeconds float64 `json:"idle_seconds"`
	// Waiting is the smallest number of unfinished messages in the work queues during that time. It
	// leaves out those that the broker hides until a timer expires.
	Waiting int64 `json:"waiting"`
	// Hidden is the number that the broker hid at the end, and will deliver when a timer expires.
	Hidden int64 `json:"hidden,omitempty"`
	// Timer is the broker's timer that drain.timeout did not outlast, or "". NeededSeconds is the
	// timeout that would have.
	Timer         string   `json:"timer"`
	NeededSeconds *float64 `json:"needed_seconds"`
}

// StallTime is how long consumers must have finished no message to count as stalled.
const StallTime = 5 * time.Second

// TooShort reports whether the drain proves nothing about the remaining messages. d may be nil.
func (d *Drain) TooShort() bool { return d != nil && d.NeededSeconds != nil }

// Shortfall says why the drain was too short. It returns the zero value if it was not.
func (d *Drain) Shortfall() Finding {
	if !d.TooShort() {
		return Finding{}
	}
	return Finding{What: "the drain did not outlast " + d.Timer, Fix: fmt.Sprintf("set drain.timeout to %.0fs or more", math.Ceil(*d.NeededSeconds))}
}

// AckGrace is how long a user's service has to ack, from its last observed commit until SIGTERM.
// Many services exit immediately on that signal.
const AckGrace = time.Second

// Names of the checks of a run whose load is HTTP requests.
const (
	CheckEvents     = "events"     // every committed order has its event
	CheckPhantoms   = "phantoms"   // every event has its order
	CheckAcceptance = "acceptance" // every accepted request has its order
	CheckEventIDs   = "event-ids"  // an event that was published again kept its id
	CheckRepeats    = "repeats"    // a request that the client repeated was taken once
	CheckResponses  = "responses"  // without faults, every request was accepted
)
