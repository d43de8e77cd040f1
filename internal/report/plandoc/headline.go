package plandoc

import (
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/report/words"
	"spillway/internal/result"
)

// maxChanges is the number of changes that a headline names.
const maxChanges = 2

// Headline says what to change and what that brings, or else what is missed.
func Headline(p *plan.Plan) string {
	switch {
	case len(p.Scenarios) > 0:
		return scenariosHeadline(p) + reservations(p)
	case len(p.MissingRunSets) > 0:
		return "Another run is needed" + reservations(p)
	case p.IsMissed():
		return result.Capitalised(missedHeadline(p)) + reservations(p)
	case len(p.Settings) == 0:
		return "The runs do not show which settings are enough" + reservations(p)
	}

	suffix := reservations(p)
	if p.Undecided != "" && p.Assumption != "" {
		suffix = ", if " + p.Assumption + suffix
	}

	outcome, limit := outcomeClauses(p)
	return result.Capitalised(words.FirstThatFits(
		proposal(p, maxChanges)+outcome+limit+suffix,
		proposal(p, maxChanges)+outcome+suffix,
		proposal(p, maxChanges)+suffix,
		proposal(p, 1)+suffix,
	))
}

// reservations returns the clauses that a reader of only the first line must know of, each after a semicolon.
func reservations(p *plan.Plan) (text string) {
	if n := len(p.MissedThresholds); n > 0 && !p.IsMissed() {
		text += "; " + result.Plural(n, "threshold") + " of the profile would be missed"
	}

	switch {
	case p.Unverified == nil:
		return text
	case p.Unverified.BrokeGuarantee:
		return text + "; NOT VERIFIED, the run broke a guarantee"
	default:
		return text + "; NOT VERIFIED, the run is invalid"
	}
}

// proposal names the number of workers and other changes, n changes in all: "12 workers are enough with the breaker".
func proposal(p *plan.Plan, n int) string {
	count, noun := p.TotalWorkers()
	subject := result.Plural(count, noun)
	switch {
	case slices.ContainsFunc(p.ChangedSettings(), plan.Setting.IsCount):
		n--
	case count == 1:
		subject = "the current " + noun
	default:
		subject = "the current " + subject
	}

	verb := " are enough"
	switch {
	case p.Undecided != "":
		verb = " may be enough"
	case count == 1:
		verb = " is enough"
	}

	return result.Joined(" with ", subject+verb, words.Changes(otherChanges(p), n))
}

// otherChanges names the changes besides the number of workers, the most important first.
func otherChanges(p *plan.Plan) (texts []string) {
	hasManyQueues := len(p.QueueNames()) > format.MaxQueuesNamed
	changesQueues := false

	var changes []format.SettingChange
	for _, s := range p.ChangedSettings() {
		switch {
		case s.IsCount():
		case s.Path == "": // more brokers
			texts = append(texts, s.Value)
		case s.Queue != "" && hasManyQueues:
			changesQueues = true
		default:
			changes = append(changes, p.ChangeOf(s))
		}
	}

	texts = append(texts, format.ChangesInWords(changes)...)
	if changesQueues {
		texts = append(texts, "other settings for the queues")
	}
	return texts
}

// outcomeClauses gives the first figure that has a value, which is that of an objective if there is any, and its limit.
func outcomeClauses(p *plan.Plan) (outcome, limit string) {
	for _, o := range p.Outcomes() {
		if o.After.Text() == "" {
			continue
		}

		if p.Met || o.IsWithinLimit(o.After) {
			limit = words.AgainstLimit(o.Threshold, true)
		}
		return ": " + words.Figure(o.Path) + " would be " + valueText(o.Path, o.After), limit
	}

	if u := p.Simulated.Utilisation; u != nil {
		outcome = ": the utilization would be " + format.Percent(*u)
	}
	return outcome, ""
}

// missedHeadline leads with the worst miss, and ends with the way out if that fits.
func missedHeadline(p *plan.Plan) string {
	miss := leadingMiss(p)
	if p.Offer == nil || p.Offer.Name == "" {
		return miss
	}
	return words.FirstThatFits(miss+"; "+p.Offer.Name+" would meet every objective", miss)
}

func leadingMiss(p *plan.Plan) string {
	var first string
	if len(p.Misses) > 0 {
		first = p.Misses[0]
	}

	if p.Verification != nil && first != "" {
		return words.FirstThatFits("in the verification run, "+first, "the verification run refutes the settings that the plan has found")
	}
	return words.FirstThatFits(worstObjectiveText(p), first, "no settings were found that meet every objective")
}

// worstObjectiveText returns "" if no predicted figure explains the verdict. That of an overload only shows how long it was simulated.
func worstObjectiveText(p *plan.Plan) string {
	missed := slices.DeleteFunc(p.ObjectiveOutcomes(), func(o plan.Outcome) bool { return o.IsMet || o.After.Text() == "" })
	isOverloaded := result.OrZero(p.Simulated.Utilisation) >= 1 && !p.HasVaryingTraffic() && !p.IsForFleet()
	if len(missed) == 0 || isOverloaded {
		return ""
	}

	worst := &missed[0]
	text := words.Figure(worst.Path) + " would be " + valueText(worst.Path, worst.After) + words.AgainstLimit(worst.Threshold, false)
	if n, noun := p.TotalWorkers(); n > 0 {
		text = "with " + result.Plural(n, noun) + ", " + text
	}
	return text
}
