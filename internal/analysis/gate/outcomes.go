package gate

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/result"
)

// This file judges what became of the messages: how many write each table, have an effect, publish
// an event, are parked or vanish.

const (
	// checkOutcomes names the single check that is reported if no outcome is worse.
	checkOutcomes = "outcomes"
	// outcomePrefix starts the name of the check of an outcome that has changed.
	outcomePrefix = "outcome "
)

// outcomeChange is an outcome whose check is shown.
type outcomeChange struct {
	*outcomeSamples
	worsening
}

// IsOutcome reports whether the check describes a change in what becomes of the messages.
func (c *Check) IsOutcome() bool { return c.outcome != nil }

// outcomeChecks returns a check for each outcome that has changed, and that no earlier one explains.
func outcomeChecks(c *compare.Comparison) []Check {
	all := joinRenamedEffect(collectOutcomes(c.AllA, c.AllB))
	if len(all) == 0 || whyIncomparable(c) != "" { // outcomes of different workloads cannot be compared
		return nil
	}
	var checks []Check
	for _, s := range all {
		if check, changed := s.judgeOutcome(c, all); changed {
			checks = append(checks, check)
		}
	}
	excuseVanished(checks, all)
	checks = withoutConsequences(checks, all)
	if worstStatus(checks) != Pass {
		return checks
	}
	if label := firstUncompared(c, all); label != "" {
		return append(checks, Check{
			Name:       checkOutcomes,
			Status:     Unknown,
			Reason:     "only one side has counted " + label,
			Conclusive: true,
		})
	}
	return append(checks, Check{Name: checkOutcomes, Status: Pass, Conclusive: true})
}

// joinRenamedEffect adds the comparison of a table with its successor, if the change replaces one
// listed table by another.
func joinRenamedEffect(all []*outcomeSamples) []*outcomeSamples {
	var gone, added []*outcomeSamples
	for _, s := range all {
		switch {
		case s.listed && s.isOnlyInBaseline():
			gone = append(gone, s)
		case s.listed && s.withSidesSwapped().isOnlyInBaseline():
			added = append(added, s)
		}
	}
	if len(gone) != 1 || len(added) != 1 {
		return all
	}
	renamed := *added[0]
	renamed.baseline = gone[0].baseline
	return append(all, &renamed)
}

// judgeOutcome returns the check of an outcome, and whether the outcome has changed.
func (s *outcomeSamples) judgeOutcome(c *compare.Comparison, all []*outcomeSamples) (check Check, changed bool) {
	change := &outcomeChange{s, s.findWorsening()}
	check = Check{
		Name:        outcomePrefix + s.outcomeLabel(),
		Status:      Info,
		Conclusive:  true,
		standsAlone: true,
		outcome:     change,
	}
	switch improvement := s.withSidesSwapped().findWorsening(); {
	case s.mayBeExempted(c):
		change.share = 0
		check.Status = Unknown
		check.Reason = fmt.Sprintf("only one side has counted %s, and the change edits %s", s.name, exemptingKeys[s.kind])
	case s.isOnlyInBaseline():
		change.share = shareWith(s.baseline)
		s.judgeRemoval(&check, c, all)
	case s.withSidesSwapped().isOnlyInBaseline():
		check.Reason = fmt.Sprintf("%s now %s; in the base none did", messagesText(shareWith(s.candidate)), s.verbPhrase())
	case change.proven:
		check.Status = Fail
		check.proven = true
		check.Reason = change.worseningText()
		check.problem.Fix = s.fixAdvice()
	case change.suspected:
		check.Status = Undecided
		check.Conclusive = false
		check.Reason = change.worseningText() + ", which may be chance"
	case s.stoppedShare() > 0:
		change.share = s.stoppedShare()
		check.Status = Undecided
		check.Reason = fmt.Sprintf("the last %s of the messages did not %s before the run ended, unlike in the base",
			percentText(change.share), s.verbPhrase())
		check.problem.Fix = "check that the service does not stop doing so; if a timer is merely slow, shorten its interval in service.env"
	case improvement.proven:
		check.Reason = fmt.Sprintf("%s %s; in the base %s", messagesText(shareWith(s.candidate)), s.verbPhrase(), s.baseText())
		check.outcome.share = 0
	default:
		return check, false
	}
	return check, true
}

// exemptingKeys are the profile keys that keep a run from counting a table or a route.
var exemptingKeys = map[result.OutcomeKind]string{result.OutcomeTable: "service.writes.ignore", result.OutcomeEvent: "service.best_effort"}

// mayBeExempted reports whether an edit of the profile may be why only one side has a table or a route.
func (s *outcomeSamples) mayBeExempted(c *compare.Comparison) bool {
	key, canBeExempted := exemptingKeys[s.kind]
	isEdited := slices.ContainsFunc(c.Settings, func(d compare.Difference) bool { return strings.HasPrefix(d.Path, key) })
	return canBeExempted && isEdited && (s.isOnlyInBaseline() || s.withSidesSwapped().isOnlyInBaseline()) && !listsEffectIn(c, s.name)
}

// judgeRemoval judges a table or a route that no message reaches any more. A removed table is only
// a note, unless the candidate's profile still lists it as an effect. A removed route is undecided
// unless a new route replaces it, since a consumer may need its events.
func (s *outcomeSamples) judgeRemoval(check *Check, c *compare.Comparison, all []*outcomeSamples) {
	check.Reason = fmt.Sprintf("the messages no longer %s at all; in the base %s", s.verbPhrase(), s.baseText())
	hasSuccessor := slices.ContainsFunc(all, func(other *outcomeSamples) bool {
		return other.kind == s.kind && other.withSidesSwapped().isOnlyInBaseline()
	})
	switch {
	case s.kind == result.OutcomeTable && listsEffectIn(c, s.name):
		check.Status = Undecided
		check.Reason = fmt.Sprintf("no message writes %s any more, but service.writes.effects still lists it", s.name)
		check.problem.Fix = "if the table is renamed or dropped, edit service.writes.effects"
		check.outcome.share = 0 // suggest no trailer, since the remedy is to edit the profile
	case s.kind == result.OutcomeEvent && !hasSuccessor:
		check.Status = Undecided
		check.problem.Fix = "check that no consumer needs these events"
	case !hasSuccessor:
		check.isRemoval = true
	}
}

// excuseVanished turns the failure for messages that now leave the queue without a commit into a
// note, if those messages had no effect in the base either.
func excuseVanished(checks []Check, all []*outcomeSamples) {
	knowsEffects := slices.ContainsFunc(all, func(s *outcomeSamples) bool { return s.kind == result.OutcomeEffect })
	wereParked := slices.ContainsFunc(all, func(s *outcomeSamples) bool {
		return s.kind == result.OutcomeParked && shareWith(s.candidate) < shareWith(s.baseline)
	})
	loseMore := slices.ContainsFunc(checks, func(c Check) bool {
		return c.Status != Info && (c.outcome.listed || c.outcome.kind == result.OutcomeEffect || c.outcome.kind == result.OutcomeEvent)
	})
	for i := range checks {
		if c := &checks[i]; c.outcome.kind == result.OutcomeVanished && c.Status == Fail && knowsEffects && !wereParked && !loseMore {
			c.Status = Info
			c.proven = false
			c.problem = result.Problem{}
			c.Reason = messagesText(c.outcome.share) + " now leave the queue without a commit; they had no effect in the base either"
		}
	}
}

// withoutConsequences drops the checks that another check explains. A message that is parked or
// vanishes also writes nothing, and a message that no longer writes a listed table may also lack
// its effect.
func withoutConsequences(checks []Check, all []*outcomeSamples) []Check {
	var skipped, lostTables float64
	for _, c := range checks {
		switch {
		case c.outcome.isMishap():
			skipped += c.outcome.share
		case c.outcome.listed && c.Status != Info:
			lostTables = max(lostTables, c.outcome.share)
		}
	}
	const tolerance = 1.1 // the shares may be of slightly different messages
	return slices.DeleteFunc(checks, func(c Check) bool {
		switch o := c.outcome; {
		case o.isMishap() || c.Status == Info || o.share == 0:
			return false
		case o.kind == result.OutcomeEffect && o.share <= tolerance*lostTables:
			return true
		default:
			return o.share <= tolerance*skipped && !o.withoutMishaps(all).addMessageEvidence(worsening{}).proven
		}
	})
}

// worseningText describes a worsening.
func (c *outcomeChange) worseningText() string {
	verb := "no longer " + c.verbPhrase()
	if c.isMishap() {
		verb = "now " + c.verbPhrase()
	}
	return fmt.Sprintf("%s %s; in the base %s", messagesText(c.share), verb, c.baseText())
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

// fixAdvice returns what to do about a worsening that is not intended.
func (s *outcomeSamples) fixAdvice() string {
	switch {
	case s.kind == result.OutcomeParked:
		return "look for a new check or error that rejects valid messages"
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
	digits := 0
	for digits < 4 && 100*min(share, 1-share)*math.Pow10(digits) < 1 && share > 0 && share < 1 {
		digits++
	}
	return fmt.Sprintf("%.*f %%", digits, 100*share)
}

// OutcomeNotes returns the changes of outcomes that do not affect the verdict.
func (r *Report) OutcomeNotes() (notes []string) {
	for _, c := range r.Checks {
		if c.IsOutcome() && c.Status == Info {
			notes = append(notes, c.Reason)
		}
	}
	return notes
}

// removedTablesClause returns a clause with the tables that are no longer written, and have no
// successor. It may be "".
func (r *Report) removedTablesClause() string {
	var names []string
	for _, c := range r.Checks {
		if c.isRemoval {
			names = append(names, c.outcome.name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "; no longer written: " + strings.Join(names, ", ")
}
