package plan

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Headline says in at most format.MaxHeadline runes what to change and what that brings, or else what is missed. It reads
// only the fields of the plan, so it also serves a stored one.
func (p *Plan) Headline() string { return p.HeadlineWith("") }

// HeadlineWith is Headline with a further short reservation, which may be "".
func (p *Plan) HeadlineWith(reservation string) string {
	suffix := result.Joined("; ", p.missedThresholdsText(), reservation)
	if suffix != "" {
		suffix = "; " + suffix
	}

	switch p.kind() {
	case asksForRun:
		return "Another run is needed" + suffix
	case missesObjective:
		return p.missedHeadline()
	case lacksSettings:
		return "The runs do not show which settings are enough" + suffix
	default:
		return p.proposalHeadline(suffix)
	}
}

// planKind says what a plan has to tell its reader.
type planKind uint8

const (
	proposesSettings planKind = iota // they are enough, or may be
	asksForRun                       // it names a run without which it cannot choose any
	missesObjective
	lacksSettings // it has none, and knows no run that would give some
)

// kind classifies a plan. Stored plans have no key for that, so it follows from the parts that each kind fills in.
func (p *Plan) kind() planKind {
	switch {
	case len(p.MissingRunSets) > 0:
		return asksForRun
	case p.Verdict() == "MISSED":
		return missesObjective
	case len(p.Settings) == 0:
		return lacksSettings
	default:
		return proposesSettings
	}
}

// proposalHeadline names the changes and their outcome, as in "3 workers may be enough: p99 1.98 s".
func (p *Plan) proposalHeadline(suffix string) string {
	h := format.Headline{Outcomes: p.outcomeWords(), Suffix: suffix}
	h.Changes, h.Qualifier = p.changeWords()
	if p.Undecided != "" {
		h.Qualifier += " may be enough"
	}
	if p.Undecided != "" && p.Assumption != "" {
		h.Suffix = ", if " + p.Assumption + suffix
	}
	return h.String()
}

// missedThresholdsText names the first threshold that is expected to be missed, or returns "".
func (p *Plan) missedThresholdsText() string {
	if len(p.MissedThresholds) == 0 {
		return ""
	}

	first := p.MissedThresholds[0]
	text := "the threshold " + profile.WithShortNames(first.Expression) + " would be missed: expected " + first.Text()
	if others := len(p.MissedThresholds) - 1; others > 0 {
		text += ", and so would " + result.Plural(others, "other")
	}
	return text
}

// settingWords names the changed settings. With omitsQueues, it only reports whether one belongs to a queue.
func (p *Plan) settingWords(omitsQueues bool) (words []string, changesQueues bool) {
	var changes []format.SettingChange
	for _, s := range p.ChangedSettings() {
		switch change := p.changeOf(s); {
		case s.Path == "": // more brokers
			words = append(words, s.Value)
		case s.Queue != "" && omitsQueues:
			changesQueues = true
		case s.Path == attemptsKey && p.ChoosesServiceRetries():
			change.To = p.Retries[len(p.Retries)-1].AttemptsText()
			fallthrough
		default:
			changes = append(changes, change)
		}
	}

	return append(words, format.ChangesInWords(changes)...), changesQueues
}

// changeWords names the changes. If the number of workers is none of them, the qualifier has it.
func (p *Plan) changeWords() (words []string, qualifier string) {
	workers, noun := p.TotalWorkers()
	total := result.Plural(workers, noun)
	givesTotal := len(p.QueueNames()) > format.MaxQueuesNamed || (noun == "worker" && workers != p.sumOfCounts(workersCountKey))

	words, changesQueues := p.settingWords(givesTotal)
	changesCount := slices.ContainsFunc(p.ChangedSettings(), func(s Setting) bool {
		return s.Path == serviceCountKey || strings.HasSuffix(s.Path, workersCountKey)
	})

	same := strings.TrimPrefix(total, "1 ")
	switch {
	case changesQueues && changesCount:
		return append(words, total+" in all"), ""
	case changesQueues:
		return append(words, "other settings for the queues"), " with the same " + same
	case len(words) == 0:
		return []string{"the current " + same}, ""
	case changesCount || workers == 0:
		return words, ""
	default:
		return words, " with the same " + same
	}
}

// outcomeWords gives the figures that have a limit, or else those that answer the question.
func (p *Plan) outcomeWords() (words []string) {
	for _, o := range p.Outcomes() {
		if isAsked := o.HasLimit() || len(p.Objectives) == 0; isAsked && o.After.Text() != "" {
			words = append(words, format.ShortName(o.Path)+" "+o.briefText())
		}
	}

	hasOnlyLatency := len(words) == 1 && len(p.Objectives) == 0 && p.Asked.Backlog == 0
	if u := p.Simulated.Utilisation; u != nil && (len(words) == 0 || hasOnlyLatency) {
		words = append(words, "utilization "+format.Percent(*u))
	}
	return words
}

// briefText formats the planned figure. It rounds a long time, unless that would make it equal to its limit.
func (o *Outcome) briefText() string {
	const minute, hour = 60, 3600
	seconds := result.OrZero(o.After.Observed)
	text := o.After.Text()

	var rounded string
	switch {
	case strings.HasSuffix(o.Path, "_per_second"):
		return text + "/s"
	case !profile.IsTime(o.Path) || seconds < 10*minute:
		return text
	case seconds < 3*hour:
		rounded = format.Count(seconds/minute) + " min"
		seconds = minute * math.Round(seconds/minute)
	default:
		rounded = fmt.Sprintf("%.1f h", seconds/hour)
		seconds = hour * math.Round(10*seconds/hour) / 10
	}

	if o.HasLimit() && (seconds == o.Value || o.Holds(seconds) != o.Holds(*o.After.Observed)) {
		return text
	}
	return rounded
}

// missedHeadline leads with the worst miss, and ends with the way out if that fits.
func (p *Plan) missedHeadline() string {
	miss := cmp.Or(p.worstObjectiveText(), p.firstMissText(), "no settings were found that meet every objective")
	if p.Offer == nil || p.Offer.Name == "" {
		return miss
	}
	if withOffer := miss + "; " + p.Offer.Name + " would meet every objective"; format.FitsHeadline(withOffer) {
		return withOffer
	}
	return miss
}

// worstObjectiveText returns "" if no predicted figure explains the verdict. That of an overload only shows how long it was simulated.
func (p *Plan) worstObjectiveText() string {
	missed := slices.DeleteFunc(p.ObjectiveOutcomes(), func(o Outcome) bool { return o.IsMet || o.After.Text() == "" })
	isOverloaded := result.OrZero(p.Simulated.Utilisation) >= 1 && !p.HasVaryingTraffic() && p.Fleet == nil
	if len(missed) == 0 || isOverloaded || p.Verification != nil {
		return ""
	}

	worst := &missed[0]
	text := format.ShortName(worst.Path) + " " + worst.briefText() + " misses its limit of " + format.Limit(worst.Threshold)
	if n, noun := p.TotalWorkers(); n > 0 {
		text += " with " + result.Plural(n, noun)
	}
	if len(missed) > 1 {
		text += ", among " + format.Count(len(missed)) + " misses"
	}
	if !format.FitsHeadline(text) {
		return ""
	}
	return text
}

// firstMissText returns as many clauses of the first miss as fit a headline, which may be none.
func (p *Plan) firstMissText() string {
	if len(p.Misses) == 0 {
		return ""
	}

	text, _, _ := strings.Cut(profile.WithShortNames(p.Misses[0]), ". ")
	if p.Verification != nil {
		text = "in the verification run, " + text
	}
	for !format.FitsHeadline(text) {
		end := max(strings.LastIndex(text, "; "), strings.LastIndex(text, ": "))
		text = text[:max(0, end)]
	}
	return text
}
