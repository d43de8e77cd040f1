package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/result"
)

// Headline summarises the request and the recommendation in one line. A stored plan does not name
// its kind, so that follows from its fields:
//   - Fleet is set for a user's service in varying traffic, or in an outage without retry delays.
//   - Retries without a Scenario are those of a user's service in an outage at a constant rate.
//   - Any other plan recommends a number of workers or instances.
func (p *Plan) Headline() string {
	if p.Fleet != nil {
		return p.fleetHeadline()
	}
	if p.ChoosesServiceRetries() && len(p.Settings) > 0 {
		return p.questionText() + ": " + p.retryAdvice()
	}
	return p.questionText() + ": " + p.settingsAdvice()
}

// questionText describes the requested load and outage.
func (p *Plan) questionText() string {
	asked := &p.Asked
	question := format.Rate(asked.RatePerSecond)
	if asked.SizeBytes > 0 {
		question += " of " + format.Count(asked.SizeBytes) + " bytes"
	}
	switch {
	case p.Scenario != nil && p.Scenario.Traffic != "":
		question = p.Scenario.Traffic
	case asked.Backlog > 0 && asked.RatePerSecond == 0:
		question = fmt.Sprintf("a backlog of %s messages, and no new ones", format.Count(asked.Backlog))
	case asked.Backlog > 0:
		question = fmt.Sprintf("a backlog of %s messages, while %s arrive", format.Count(asked.Backlog), format.Rate(asked.RatePerSecond))
	case asked.Arrivals == "constant":
		question += ", evenly spaced"
	default:
		question += ", arriving at random"
	}
	if asked.OutageSeconds > 0 {
		question += ", with a " + cmp.Or(asked.OutageOf, OfDatabase) + " outage of " + result.DurationText(asked.OutageSeconds)
	}
	return question
}

// countText returns the setting for the workers or instances, with the drain time of a backlog.
func (p *Plan) countText() (advice string) {
	for _, s := range p.Settings {
		if s.Path == "workers.count" || s.Path == "service.count" {
			advice = s.Path + "=" + s.Value
		}
	}
	if drain := p.Simulated.DrainSeconds; p.Asked.Backlog > 0 && drain != nil {
		advice = "drained in " + result.DurationText(*drain) + " with " + advice
	}
	return advice + p.retryChanges()
}

// retryChanges returns what the plan changes in the retries of the built-in workers, with a leading comma, or "".
func (p *Plan) retryChanges() (text string) {
	if len(p.Retries) < 2 {
		return ""
	}
	current := &p.Retries[0]
	planned := &p.Retries[1]
	if planned.Attempts != current.Attempts || planned.DelaysText() != current.DelaysText() {
		text = ", " + RetriesText(planned.delayDurations(), planned.Attempts)
	}
	if planned.Breaker && !current.Breaker {
		text += ", and the breaker"
	}
	return text
}

func (p *Plan) settingsAdvice() string {
	isUserService := len(p.Instances) > 0
	switch advice := p.countText(); {
	case p.Met:
		return p.metAdvice()
	case len(p.MissingRunSets) > 0:
		return "another run is needed"
	case p.Undecided != "" && p.Assumption != "":
		return advice + " may be enough, if " + p.Assumption
	case p.Undecided != "" && isUserService:
		return advice + " may be enough"
	case p.Undecided != "":
		return advice + " (predicted; only a run can confirm it)"
	case p.Verification != nil:
		return "the verification run failed"
	default:
		return "no settings were found that meet every objective"
	}
}

func (p *Plan) metAdvice() string {
	switch advice := p.countText(); {
	case p.Asked.Backlog > 0:
		return advice
	case len(p.Settings) == 1, p.retryChanges() != "":
		return "use " + advice
	case len(p.Retries) > 0:
		return "use " + advice + ", with the current delays and attempts"
	default:
		return "use " + advice + " and " + result.Plural(len(p.Settings)-1, "other setting")
	}
}

// retryAdvice is the advice for a user's service in an outage.
func (p *Plan) retryAdvice() string {
	row := &p.Retries[len(p.Retries)-1]
	advice := RetriesText(row.delayDurations(), row.Attempts)
	if row.OrMoreAttempts {
		advice = "delays of " + row.DelaysText() + " with " + row.AttemptsText() + " attempts"
	}
	if row.Instances != p.Retries[0].Instances {
		advice += fmt.Sprintf(", and service.count=%d", row.Instances)
	}
	switch {
	case p.Undecided != "":
		return advice + " may be enough"
	case !p.Met:
		return "the verification run failed"
	case len(p.Retries) == 1:
		return "keep " + advice
	default:
		return "use " + advice
	}
}

// OtherMisses returns the misses that the list of objectives does not already show; after a verification run, it
// returns all. A stored plan has its misses only as sentences, so a missed objective is recognised by the expression
// that its sentence starts with (see MissedObjectives).
func (p *Plan) OtherMisses() []string {
	return slices.DeleteFunc(slices.Clone(p.Misses), func(miss string) bool {
		showsIt := func(o result.ThresholdOutcome) bool { return strings.HasPrefix(miss, o.Expression) }
		return p.Verification == nil && slices.ContainsFunc(p.Objectives, showsIt)
	})
}

// NoteUnusable adds a note that the run which was to verify the plan is invalid or broke a
// guarantee, and why.
func (p *Plan) NoteUnusable(r *result.Result) {
	why := r.FirstError()
	if r.InvalidOnlyByHost() {
		why = compare.BusyOf(r).Notes()[0]
	}
	p.Notes = append(p.Notes, NotVerified(r)+": "+why)
}

// NotVerified says why a run could not verify the plan.
func NotVerified(r *result.Result) string {
	if r.BrokeGuarantee() {
		return "NOT VERIFIED, the run broke a guarantee"
	}
	return "NOT VERIFIED, the run is invalid"
}
