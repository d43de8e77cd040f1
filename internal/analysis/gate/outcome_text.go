package gate

import (
	"fmt"
	"math"

	"spillway/internal/result"
)

// This file puts the change of an outcome into words.

func (o *outcomeChange) asCheck() Check {
	check := Check{Name: outcomePrefix + o.outcomeLabel(), difference: o.asDifference(), outcome: o, standsAlone: true}
	check.Final = !o.mayBeChance()
	check.Reason, check.problem.Fix = o.describe()
	return check
}

// mayBeChance reports whether the change is a regression that further pairs have yet to prove.
func (o *outcomeChange) mayBeChance() bool { return o.how == regressed && !o.proven }

// exemptingKeys are the profile keys that keep a run from counting a table or a route.
var exemptingKeys = map[result.OutcomeKind]string{result.OutcomeTable: "service.writes.ignore", result.OutcomeEvent: "service.best_effort"}

// describe returns a sentence such as "10 % of the messages no longer write stock; in the base all did", and a fix if
// one is known. o.share is the share of the messages that are newly affected, and shareWith that of a side's messages
// that have the outcome.
func (o *outcomeChange) describe() (what, fix string) {
	switch now := messagesText(shareWith(o.candidate)); o.how {
	case added:
		return fmt.Sprintf("%s now %s; in the base none did", now, o.verbPhrase()), ""
	case improved:
		return fmt.Sprintf("%s %s; in the base %s", now, o.verbPhrase(), o.baseText()), ""
	case renamed:
		return fmt.Sprintf("%s is compared with its successor %s", o.name, o.successor), ""
	case ignoredEarlier:
		return messagesText(o.share) + " now leave the queue without a commit; they had no effect in the base either", ""
	case exempted:
		return fmt.Sprintf("only one side has counted %s, and the change edits %s", o.name, exemptingKeys[o.kind]), ""
	case stillListed:
		return fmt.Sprintf("no message writes %s any more, but service.writes.effects still lists it", o.name),
			"list " + o.successor + " in service.writes.effects instead"
	case stopped:
		return fmt.Sprintf("the last %s of the messages did not %s before the run ended, unlike in the base", percentText(o.share), o.verbPhrase()),
			"check that the service does not stop doing so; if a timer is merely slow, shorten its interval in service.env"
	}
	// What remains is a regression, or a table that was dropped.
	if o.mayBeChance() {
		return o.regressionText() + ", which may be chance", ""
	}
	return o.regressionText(), o.fixAdvice()
}

func (o *outcomeChange) regressionText() string {
	switch {
	case o.isSkip():
		return fmt.Sprintf("%s now %s; in the base %s", messagesText(o.share), o.verbPhrase(), o.baseText())
	case o.isGone():
		return fmt.Sprintf("the messages no longer %s at all; in the base %s", o.verbPhrase(), o.baseText())
	default:
		return fmt.Sprintf("%s no longer %s; in the base %s", messagesText(o.share), o.verbPhrase(), o.baseText())
	}
}

// verbPhrase says what the messages with the outcome do.
func (s *outcomeSamples) verbPhrase() string {
	switch s.kind {
	case result.OutcomeParked:
		return "get parked"
	case result.OutcomeVanished:
		return "leave the queue without a trace"
	case result.OutcomeEffect:
		return "have an effect"
	case result.OutcomeTable:
		return "write " + s.name
	default:
		return "publish to " + s.name
	}
}

func (s *outcomeSamples) baseText() string {
	switch share := shareWith(s.baseline); share {
	case 0:
		return "none did"
	case 1:
		return "all did"
	default:
		return percentText(share) + " did"
	}
}

// fixAdvice returns what to do about a regression that is not intended.
func (s *outcomeSamples) fixAdvice() string {
	switch {
	case s.kind == result.OutcomeParked:
		return "look for a new check or error that rejects valid messages"
	case s.kind == result.OutcomeEvent && s.isGone():
		return "keep the route until no consumer needs it; if a relay is merely slow, shorten its interval in service.env"
	case s.kind == result.OutcomeTable && !s.listed:
		return "look for a new condition or a swallowed error; if the table is only bookkeeping, list it in service.writes.ignore"
	default:
		return "look for a new condition or a swallowed error"
	}
}

func messagesText(share float64) string {
	if share >= 1 {
		return "all messages"
	}
	return percentText(share) + " of the messages"
}

// percentText formats a share with enough decimals, up to four, not to be rounded to 0 % or 100 %.
func percentText(share float64) string {
	margin := 100 * min(share, 1-share) // to 0 % or 100 %; a margin of 0.03 needs two decimals
	digits := 0
	for margin > 0 && digits < 4 && margin*math.Pow10(digits) < 1 {
		digits++
	}
	return fmt.Sprintf("%.*f %%", digits, 100*share)
}
