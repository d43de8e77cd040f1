package plan

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/result"
)

// Headline summarises the request and the recommendation in one line. A stored plan does not name
// its kind, so that follows from its fields. There are three kinds:
//   - A fleet, for a user's service in varying traffic, or in an outage if the service has no retry delays.
//   - The retry settings of a user's service, for an outage at a constant rate.
//   - A number of built-in workers or of instances. This headline also serves a plan that found no retry settings.
//
// It ends with the first threshold that is expected to be missed.
func (p *Plan) Headline() string {
	if len(p.MissedThresholds) == 0 {
		return p.recommendation()
	}
	first := p.MissedThresholds[0]
	text := p.recommendation() + "; the threshold " + first.Expression + " would be missed: expected " + first.Text()
	if others := len(p.MissedThresholds) - 1; others > 0 {
		text += ", and so would " + result.Plural(others, "other")
	}
	return text
}

func (p *Plan) recommendation() string {
	if p.Fleet != nil {
		return p.fleetHeadline()
	}
	foundSettings := len(p.Settings) > 0
	if p.ChoosesServiceRetries() && foundSettings {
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
	if asked.ConstantPeakSeconds > 0 {
		question = "a peak of " + question + ", planned as a constant rate"
	}
	switch {
	case p.HasVaryingTraffic():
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
	for _, c := range asked.Campaigns {
		question += ", " + format.Count(c.Messages) + " of " + c.Class + " waiting"
	}
	if asked.OutageSeconds > 0 {
		question += ", with a " + cmp.Or(asked.OutageOf, OfDatabase) + " outage of " + result.DurationText(asked.OutageSeconds)
	}
	return question
}

// mainSettingsText returns the number of workers or instances, with the drain time of a backlog or with any change to
// the retries, such as "workers.count=8, and the breaker".
func (p *Plan) mainSettingsText() (advice string) {
	for _, s := range p.Settings {
		if s.Path == "workers.count" || s.Path == "service.count" {
			advice = s.Path + "=" + s.Value
		}
	}
	if queues := p.workersByQueue(); len(queues) > 0 {
		advice = strings.Join(queues, ", ")
	}
	if drain := p.Simulated.DrainSeconds; p.Asked.Backlog > 0 && drain != nil {
		advice = "drained in " + result.DurationText(*drain) + " with " + advice
	}
	return advice + p.retryChanges()
}

// workersByQueue returns a text such as "3 workers for bulk" for each item of topology.queues.
func (p *Plan) workersByQueue() (texts []string) {
	for _, s := range p.Settings {
		if count, err := strconv.Atoi(s.Value); err == nil && s.Queue != "" && strings.HasSuffix(s.Path, ".count") {
			texts = append(texts, result.Plural(count, "worker")+" for "+s.Queue)
		}
	}
	return texts
}

// ChangesRetries reports whether the plan recommends other delays or attempts, or a breaker.
func (p *Plan) ChangesRetries() bool { return p.retryChanges() != "" }

// hasPlannedRetries reports whether the table of retries has a row for the planned settings. Its first row has the
// current settings, and a second has the planned ones if they differ.
func (p *Plan) hasPlannedRetries() bool { return len(p.Retries) > 1 }

// retryChanges returns what the plan changes in the retries of the built-in workers, with a leading comma, or "".
func (p *Plan) retryChanges() (text string) {
	if !p.hasPlannedRetries() {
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

// settingsAdvice recommends a number of workers or instances, as firmly as the verdict allows.
func (p *Plan) settingsAdvice() string {
	isUserService := len(p.Instances) > 0 // only a service has a table of measured instances
	switch advice := p.mainSettingsText(); {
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
	otherSettings := len(p.Settings) - max(1, len(p.workersByQueue())) // besides the number of workers or instances
	switch advice := p.mainSettingsText(); {
	case p.Asked.Backlog > 0:
		return advice // it starts with "drained in"
	case otherSettings == 0, p.retryChanges() != "":
		return "use " + advice
	case p.HasOutageTable():
		return "use " + advice + ", with the current delays and attempts"
	default:
		return "use " + advice + " and " + result.Plural(otherSettings, "other setting")
	}
}

// retryAdvice is the advice for a user's service in an outage.
func (p *Plan) retryAdvice() string {
	current := &p.Retries[0]
	planned := &p.Retries[len(p.Retries)-1] // the same row if nothing changes
	advice := RetriesText(planned.delayDurations(), planned.Attempts)
	if planned.OrMoreAttempts { // no run saw the service give up, so the text says "at least"
		advice = "delays of " + planned.DelaysText() + " with " + planned.AttemptsText() + " attempts"
	}
	if planned.Instances != current.Instances {
		advice += fmt.Sprintf(", and service.count=%d", planned.Instances)
	}
	switch {
	case p.Undecided != "":
		return advice + " may be enough"
	case !p.Met: // the settings were chosen to meet the objectives, so only a run can have missed them
		return "the verification run failed"
	case p.hasPlannedRetries():
		return "use " + advice
	default:
		return "keep " + advice
	}
}

// NoteUnusable adds a note that the run which was to verify the plan is invalid or broke a
// guarantee, and why.
func (p *Plan) NoteUnusable(r *result.Result) {
	why := r.FirstError()
	if r.InvalidOnlyByHost() {
		why = compare.BusyOf(r).Notes()[0] // the one note says what kept the machine busy, and what to do about it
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
