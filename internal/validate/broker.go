package validate

import (
	"iter"
	"strings"
	"time"

	"spillway/internal/broker"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/account"
)

// This file decides what the broker did to the messages, from what its driver reports (broker.Limits).

// DropEvidence is what a run knows of the messages that a limit of the work queue may have dropped.
type DropEvidence struct {
	Limits   *broker.Limits // nil if they could not be read
	Messages account.Messages
	// These are nil unless the run has seen every delivery. GivenBack tells the messages that waited for a further one.
	Undelivered, GivenBack func(seq int64) bool
	// OnlyRoute means that the audit has read every queue to which the load may be routed.
	OnlyRoute bool

	Publishes  int64
	Bytes      int64         // of a message, as the broker counts them
	Elapsed    time.Duration // since the load began
	Rate       float64       // of the load, per second
	PeakQueued int64         // the most ready messages at a poll
}

// unreadLimit stands for the limits of a broker that did not report them. They matter once the queue has had a backlog.
var unreadLimit = broker.Drop{Setting: "a limit that could not be read", Age: 2 * maxInProgress}

// Mark records in truth which messages the broker has dropped, or that it may have. truth must have the queues.
func (e *DropEvidence) Mark(truth *account.Truth) {
	var removed *broker.Removed
	if e.Limits != nil && e.Limits.Removed != nil && e.Limits.Removed.Of <= e.Publishes { // otherwise it counts other messages too
		removed = e.Limits.Removed
	}
	switch {
	case e.Undelivered != nil && truth.Complete():
		e.markUndelivered(truth)
	case removed != nil && truth.Complete():
		e.markRemoved(removed.Unacked, truth)
	case e.Limits == nil && e.wasNear(unreadLimit):
		truth.MayDrop(unreadLimit.Setting, false)
	case e.settings(e.wasNear) != "":
		truth.MayDrop(e.settings(e.wasNear), false)
	}
}

// markUndelivered marks the messages that have left the work queue without a delivery. The service cannot have meant to
// ignore those, even if no limit explains them, as after the restart of a broker with a queue that is not durable.
func (e *DropEvidence) markUndelivered(truth *account.Truth) {
	setting := e.likeliestSettings()
	truth.MayDrop(setting, true)
	wasFull := e.settings(e.wasNear) != ""
	for seq := range truth.Span() {
		switch {
		case wasFull && e.GivenBack(seq):
			truth.Undelivered(seq)
		case !e.Undelivered(seq):
		case setting != "":
			truth.Undelivered(seq)
		case e.OnlyRoute && !truth.Found(seq):
			truth.Dropped(seq)
		}
	}
}

// markRemoved uses the broker's count. It tells which messages were dropped only if it covers all that are missing.
func (e *DropEvidence) markRemoved(n int64, truth *account.Truth) {
	setting := e.likeliestSettings()
	if n == 0 || setting == "" {
		return
	}
	truth.MayDrop(setting, true)
	if a := e.Messages.Account(truth); !truth.ChecksEffects() || n < a.Lost {
		truth.Removed(n)
		return
	}
	for seq := range truth.Span() {
		if !truth.Found(seq) {
			truth.Undelivered(seq)
		}
	}
}

// likeliestSettings names the limits to which the queue was seen to come near or, if polls have missed that, all that
// the run can have reached.
func (e *DropEvidence) likeliestSettings() string {
	if near := e.settings(e.wasNear); near != "" {
		return near
	}
	return e.settings(e.wasReachable)
}

func (e *DropEvidence) settings(applies func(broker.Drop) bool) string {
	if e.Limits == nil {
		return ""
	}
	var names []string
	for _, drop := range e.Limits.Drops {
		if applies(drop) {
			names = append(names, drop.Setting)
		}
	}
	return strings.Join(names, " or ")
}

func (e *DropEvidence) wasReachable(d broker.Drop) bool {
	return e.Publishes > d.Messages && e.Publishes*e.Bytes >= d.Bytes && e.Elapsed > d.Age
}

// wasNear reports whether the queue was at least half as long as a limit allows. One that drops stays at its limit.
func (e *DropEvidence) wasNear(d broker.Drop) bool {
	twice := 2 * e.PeakQueued
	isNearLimits := twice >= d.Messages && twice*e.Bytes >= d.Bytes && float64(twice) >= e.Rate*d.Age.Seconds()
	return e.wasReachable(d) && isNearLimits
}

// DrillExpect returns the limits of a drill, whose expect.lost allows only what the queue has dropped by design.
func DrillExpect(e profile.Expect, a *account.Account) *profile.Expect {
	e.Lost = min(e.Lost, a.Drops.Lost)
	return &e
}

// Drops adds to a result what a limit has dropped, and diagnoses a loss by it. limitsRead is false if the broker did not
// report its limits.
func (f *Findings) Drops(a *account.Account, allowed *profile.Expect, limitsRead bool, res *result.Result) {
	d := &a.Drops
	res.Signals.DropSetting = d.Setting
	seesAllDrops := !d.Unknown && limitsRead && a.NotAudited == 0
	if seesAllDrops || d.Lost+d.Parked > 0 {
		res.Messages.Dropped = &d.Lost
		res.Messages.DroppedParked = &d.Parked
	}
	const keep = "give the queue a dead-letter route, let it reject publishes when it is full, or add capacity"
	switch {
	case a.Lost <= allowed.Lost:
	case d.Unknown:
		f.Cause(result.CodeDroppedByBroker, "%s lost", result.Were(a.Lost, "message")).
			WithWhy("%s may have dropped them, and the run cannot see whether the service got them", d.Setting).
			WithFix("run without that limit to tell; to keep such messages, %s", keep)
	case d.Lost > allowed.Lost:
		f.Cause(result.CodeDroppedByBroker, "%s dropped by the broker", result.Were(d.Lost, "message")).
			WithWhy("the queue reached %s before the service had taken them", d.Setting).
			WithFix("%s; if it sheds load by design, allow that with expect.lost", keep)
	}
}

// GivenUp judges the messages that the broker keeps, but will never deliver again. setting is Limits.GivesUp.
func (f *Findings) GivenUp(exceptions iter.Seq[account.Exception], isBad func(seq int64) bool, setting string) {
	var valid, invalid int64
	for e := range exceptions {
		switch {
		case e.Problems&account.GivenUp == 0:
		case isBad(e.Seq):
			invalid++
		default:
			valid++
		}
	}
	const why = "they reached %s, so the broker keeps them but never delivers them again, and nobody parked them"
	const park = "park a message on its last delivery or from the advisory"
	if valid > 0 {
		f.Broken(result.CodeGivenUp, "%s given up by the broker", result.Were(valid, "message")).
			WithWhy(why, setting).WithFix("nak with a delay, so that the deliveries outlast an outage, and %s", park)
	}
	if invalid > 0 {
		f.Warn(result.CodeGivenUp, "%s given up by the broker", result.Plural(int(invalid), "deliberately invalid message")).
			WithWhy(why, setting).WithFix(park)
	}
}
