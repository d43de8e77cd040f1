package trial

import (
	"fmt"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// This file has the one-line summaries of passed drills.

// passSummary returns the drill's own summary with its limits. That speaks only of the messages that the queue has not
// dropped by design, and of no more than the run could see.
func (t *Trial) passSummary(checks result.Checks) string {
	return t.summary(t) + t.effectsText(checks) + t.unappliedText() + result.NotChecked(checks.Unchecked())
}

// noLossText says as much about the absence of losses as a passed drill has shown.
func (t *Trial) noLossText() string {
	switch {
	case t.equalCounters() != "":
		return "equal counters"
	case t.Result.Messages.Lost > 0:
		return "nothing lost by the service"
	default:
		return "nothing lost"
	}
}

// withNoLoss ends a summary with noLossText.
func withNoLoss(summary func(*Trial) string) func(*Trial) string {
	return func(t *Trial) string { return summary(t) + t.noLossText() }
}

// effectsText names where effects were counted, if the drill has provoked a duplicate.
func (t *Trial) effectsText(checks result.Checks) string {
	if c := checks.Named(result.CheckDuplicates); t.Result.Stimuli().Duplicate && c.Status == result.CheckPass {
		return ", " + c.Evidence
	}
	return ""
}

// unappliedText describes the messages of a passed drill that were not applied.
func (t *Trial) unappliedText() (text string) {
	m := &t.Result.Messages
	if m.Parked > 0 && !t.poisons {
		text += "; " + result.Plural(m.Parked, "valid message") + " parked" + parkedIn(t.Result)
	}
	if dropped := describe.Drops(t.Result); dropped != "" {
		text += "; " + dropped
	}
	due := t.retriesDue()
	if due > 0 {
		text += "; " + result.CountText(due) + " still waiting for a retry"
	}
	if m.QueuedAtEnd > due {
		text += "; " + result.CountText(m.QueuedAtEnd-due) + " still queued"
	}
	return text
}

func fixedSummary(text string) func(*Trial) string {
	return func(*Trial) string { return text }
}

func summaryApplied(t *Trial) string {
	res := t.Result
	if counters := t.equalCounters(); counters != "" {
		return result.Plural(res.Messages.Offered, "message") + " counted in " + counters
	}
	text := result.CountText(res.Messages.Applied) + " of " + result.CountText(res.Messages.Offered) + " applied"
	if silent := res.Messages.Settled + res.Messages.Ignored; silent > 0 {
		text += ", " + result.CountText(silent) + " " + unnamedMessagesText(res)
	}
	if effects := describe.EffectCounts(res); effects != "" {
		text += ", " + effects
	}
	return text
}

// unnamedMessagesText says what is known of the messages that no commit names. Those of message.versions may have changed their order's row.
func unnamedMessagesText(res *result.Result) string {
	if res.HasFinding(result.CodeVersionWithoutEffect) {
		return "named by no row"
	}
	return "wrote nothing"
}

func summaryDuplicates(t *Trial) string {
	return result.Plural(t.Result.Messages.Republished, "duplicate") + ": " + t.noLossText()
}

func summaryRestart(t *Trial) string { return t.noLossText() + " after SIGTERM" }

func summaryCrash(t *Trial) string {
	text := "SIGKILL with " + result.Plural(t.Result.InHandAtKills(), "message") + " in hand"
	if dropped := t.Result.Evidence().Count(profile.CounterAcksDropped); dropped > 0 {
		text = result.Plural(dropped, "ack") + " dropped, then " + text
	}
	return text + ": " + t.noLossText()
}

// summaryHeld says at how many shapes of transaction a fault has struck.
func summaryHeld(what string) func(*Trial) string {
	return func(t *Trial) string {
		held := t.Result.Evidence().Count(profile.CounterCommitsHeld)
		shapes := t.Result.Evidence().Count(profile.CounterShapes)
		if held < shapes {
			return fmt.Sprintf("%s a commit of %d of %d shapes: %s", what, held, shapes, t.noLossText())
		}
		return what + " " + result.Plural(held, "commit") + ": " + t.noLossText()
	}
}

func summaryPoison(t *Trial) string {
	res := t.Result
	var parts []string
	if res.Messages.Parked > 0 {
		parts = append(parts, result.CountText(res.Messages.Parked)+" parked"+parkedIn(res))
	}
	if n := result.OrZero(res.Messages.GivenUp); n > 0 {
		parts = append(parts, result.CountText(n)+" given up by the broker")
	}
	if n := result.OrZero(res.Messages.WithoutEffect); n > 0 {
		parts = append(parts, result.CountText(n)+" handled without effect")
	}
	if n := res.Messages.Ignored; n > 0 && t.discardsInvalid() {
		parts = append(parts, result.CountText(n)+" discarded")
	}
	return strings.Join(append(parts, t.noLossText()), ", ")
}

// discardsInvalid reports whether the profile says that the service discards invalid messages, or the run warns that it did.
func (t *Trial) discardsInvalid() bool {
	if stated := t.Profile.Service.DiscardsInvalid; stated != nil {
		return *stated
	}
	return t.Result.HasFinding(result.CodeRejectedWithoutDeadLetter, result.CodeAckedWithoutEffect)
}

func parkedIn(res *result.Result) string {
	if names := ParkingQueues(res); len(names) > 0 {
		return " in " + strings.Join(names, " and ")
	}
	return ""
}

func summaryOutage(t *Trial) string {
	res := t.Result
	text := t.noLossText()
	if s := res.RetryStorm.RecoverySeconds; s != nil && *s > 0 && res.Messages.QueuedAtEnd == 0 {
		text += fmt.Sprintf(", recovered in %.1f s", *s)
	}
	if a := res.RetryStorm.Amplification; a != nil {
		text += fmt.Sprintf(", %.1f deliveries per message", *a)
		if res.Service != nil && res.Service.DeliveriesWithoutID > 0 {
			text += ", not counting " + result.CountText(res.Service.DeliveriesWithoutID) + " without a message id"
		}
	}
	return text
}

func summaryBlocked(t *Trial) string {
	res := t.Result
	text := "the unavailable queue rejected " + result.Plural(res.Evidence().Count(blockEvidence...), "message")
	if res.Messages.Ignored > 0 && t.poisons && t.discardsInvalid() {
		text += ", " + result.CountText(res.Messages.Ignored) + " discarded"
		if t.equalCounters() == "" {
			return text + ", nothing else lost"
		}
	}
	return text + ", " + t.noLossText()
}

func summaryRefused(t *Trial) string {
	return "publishes refused " + result.Plural(t.Result.Evidence().Count(blockEvidence...), "time")
}

func summaryRepeated(t *Trial) string {
	n := t.Result.Evidence().Count(profile.CounterRequestsRepeated)
	if !t.Profile.Request.Idempotent {
		return result.Plural(n, "failed request") + " repeated (request.idempotent repeats the others too)"
	}
	return result.Plural(n, "request") + " repeated"
}

// summaryOutageOf says how long an outage the producer has survived.
func summaryOutageOf(what string) func(*Trial) string {
	return func(t *Trial) string {
		f := &t.Result.Faults[0]
		text := fmt.Sprintf("%s for %.1f s", what, f.EndSeconds-f.StartSeconds)
		if n := t.Result.Evidence().Count(profile.CounterConnectionsRefused); n > 0 {
			text += ", " + result.Plural(n, "connection") + " refused"
		}
		return text
	}
}

func summaryCount(counter profile.Counter, noun, what string) func(*Trial) string {
	return func(t *Trial) string { return result.Plural(t.Result.Evidence().Count(counter), noun) + " " + what }
}

func summaryPublished(t *Trial) string {
	res := t.Result
	text := result.CountText(res.Requests.Published) + " of " + result.CountText(res.Messages.Offered) + " requests published"
	if n := res.Requests.WithoutEvent; n > 0 {
		text += ", " + result.CountText(n) + " needing no event"
	}
	if n := res.Requests.NotTaken; n > 0 {
		text += ", " + result.CountText(n) + " not taken"
	}
	if n := res.Requests.Repeated; n > 0 {
		text += ", " + result.CountText(n) + " more than once"
	}
	if !res.EndsAtQueue() {
		text += ", " + result.CountText(res.Messages.Applied) + " applied"
	}
	if n := res.Requests.FailedAttempts; n > 0 {
		text += "; an event survived " + result.Plural(int64(n), "failed attempt")
	}
	return result.Joined("; ", text, res.Requests.UncheckedText())
}
