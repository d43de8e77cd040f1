package gate

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/rows"
)

// This file collects what became of the messages on both sides.

// outcomeSamples holds one outcome, such as the writes to one table, in the runs of both sides.
type outcomeSamples struct {
	kind                result.OutcomeKind
	name                string
	listed              bool   // a side's profile lists the table as an effect
	successor           string // the new name of a renamed table
	isDropped           bool   // the table is gone, and no new table resembles it
	baseline, candidate []sample
}

func (s *outcomeSamples) isRenamed() bool { return s.successor != "" }

// sample is an outcome in one run: Messages out of Of messages have it. Each says which ones, with a character for
// each message: in "10-", the first has it, the second lacks it, and the third is unknown. Only a table or a route has
// a Name. Untraced is set for events that name no message.
type sample struct {
	result.Outcome

	runID    string
	seed     uint64
	hadFault bool
}

// countedRun is a run with its outcomes.
type countedRun struct {
	*result.Result

	outcomes []result.Outcome
}

// parked returns the outcome that every run counts first. It covers all messages that the run has finished.
func (r countedRun) parked() *result.Outcome { return &r.outcomes[0] }

// collectOutcomes returns the outcomes that both sides have counted. It keeps the runs' order, in which a cause such
// as parking precedes its consequences. Noise does not change what becomes of a message, so invalid runs count too.
func collectOutcomes(allA, allB []*result.Result) (all []*outcomeSamples) {
	baseline := countedRuns(allA, recordedOutcomes)
	candidate := countedRuns(allB, recordedOutcomes)
	if len(baseline) == 0 || len(candidate) == 0 { // both sides must be counted in the same way
		baseline = countedRuns(allA, outcomesOfTotals)
		candidate = countedRuns(allB, outcomesOfTotals)
	}
	for _, run := range slices.Concat(baseline, candidate) {
		for _, o := range run.outcomes {
			i := slices.IndexFunc(all, func(s *outcomeSamples) bool { return s.kind == o.Kind && s.name == o.Name })
			if i < 0 {
				i = len(all)
				all = append(all, &outcomeSamples{kind: o.Kind, name: o.Name})
			}
			all[i].listed = all[i].listed || o.Listed
		}
	}
	for _, s := range all {
		s.baseline = s.samplesOf(baseline)
		s.candidate = s.samplesOf(candidate)
	}
	all = slices.DeleteFunc(all, func(s *outcomeSamples) bool {
		return len(s.baseline) == 0 || len(s.candidate) == 0 || !s.followsMessages()
	})
	joinRenamed(all, allA, allB)
	return all
}

// firstUncompared returns the label of a table or a route that a run has counted, but that is not
// among the compared outcomes. It is "" if there is none.
func firstUncompared(c *compare.Comparison, compared []*outcomeSamples) string {
	for _, run := range countedRuns(slices.Concat(c.AllA, c.AllB), recordedOutcomes) {
		for _, o := range run.outcomes {
			isCompared := slices.ContainsFunc(compared, func(s *outcomeSamples) bool { return s.kind == o.Kind && s.name == o.Name })
			needsComparison := o.Name != "" && !o.Untraced // untraced events may come from a timer
			if needsComparison && !isCompared {
				return result.Joined(" ", string(o.Kind), o.Name)
			}
		}
	}
	return ""
}

func countedRuns(runs []*result.Result, outcomesOf func(*result.Result) []result.Outcome) (counted []countedRun) {
	for _, r := range runs {
		run := countedRun{r, outcomesOf(r)}
		finishedSome := len(run.outcomes) > 0 && run.parked().Of > 0
		if finishedSome && !r.Interrupted() {
			counted = append(counted, run)
		}
	}
	return counted
}

func recordedOutcomes(r *result.Result) []result.Outcome {
	if r.Service == nil {
		return nil
	}
	return r.Service.Outcomes
}

// outcomesOfTotals derives outcomes from a run's message counts. It is the fallback for runs
// without recorded outcomes, such as those of the built-in workers.
func outcomesOfTotals(r *result.Result) []result.Outcome {
	m := &r.Messages
	if !r.Known("messages.parked") || m.NotAudited > 0 {
		return nil
	}
	finished := m.Applied + m.Refused + m.Ignored + m.Parked + m.Expired + m.Settled + m.Lost
	// Expired messages were parked until the queue's TTL removed them. The Valid counts leave out the messages that
	// the profile made invalid on purpose, but may be null.
	parked := *cmp.Or(m.ParkedValid, &m.Parked) + *cmp.Or(m.ExpiredValid, &m.Expired)
	all := []result.Outcome{{Kind: result.OutcomeParked, Messages: parked, Of: finished}}
	if m.Applied == 0 { // the run has not seen which messages were handled
		return all
	}
	all = append(all, result.Outcome{Kind: result.OutcomeVanished, Messages: m.Lost + m.Settled, Of: finished})
	if m.WithoutEffect != nil {
		all = append(all, result.Outcome{
			Kind:     result.OutcomeEffect,
			Messages: m.Applied - *m.WithoutEffect,
			Of:       finished,
		})
	}
	return all
}

// samplesOf returns a sample for each run that has the outcome, or that would have seen it.
func (s *outcomeSamples) samplesOf(runs []countedRun) (samples []sample) {
	for _, run := range runs {
		next := sample{runID: run.Run.ID, seed: run.Run.Seed, hadFault: len(run.Faults) > 0}
		i := slices.IndexFunc(run.outcomes, func(o result.Outcome) bool { return o.Kind == s.kind && o.Name == s.name })
		switch {
		case i >= 0:
			next.Outcome = run.outcomes[i]
		case run.wouldHaveSeen(s.kind, s.name): // every finished message lacks the outcome
			next.Of = run.parked().Of
			next.Each = strings.ReplaceAll(run.parked().Each, string(result.OutcomeHas), string(result.OutcomeLacks))
		default:
			continue
		}
		samples = append(samples, next)
	}
	return samples
}

// wouldHaveSeen reports whether a run recorded all outcomes of a kind. Only then does a table or a
// route that the run does not list count as reached by no message.
func (r countedRun) wouldHaveSeen(kind result.OutcomeKind, name string) bool {
	switch kind {
	case result.OutcomeEvent:
		return r.Service.EventsCounted
	case result.OutcomeTable:
		countsTables := slices.ContainsFunc(r.outcomes, func(o result.Outcome) bool { return o.Kind == kind })
		noCommitWroteIt := r.Commits() != nil && !slices.Contains(r.Commits().Tables, name)
		return countsTables || noCommitWroteIt
	default:
		return false
	}
}

// followsMessages reports whether the outcome can be attributed to the messages. Events that name
// no message may come from a timer, so they count only if the baseline always published one for
// each message.
func (s *outcomeSamples) followsMessages() bool {
	namesNoMessage := func(x sample) bool { return x.Untraced }
	if !slices.ContainsFunc(slices.Concat(s.baseline, s.candidate), namesNoMessage) {
		return true
	}
	return !slices.ContainsFunc(s.baseline, func(x sample) bool { return x.Messages != x.Of })
}

// outcomeLabel names the outcome in a check and in a trailer.
func (s *outcomeSamples) outcomeLabel() string { return result.Joined(" ", string(s.kind), s.name) }

// isSkip reports whether the outcome is that a message is parked or vanishes. Unlike the other
// outcomes, it is worse to have it than to lack it.
func (s *outcomeSamples) isSkip() bool {
	return s.kind == result.OutcomeParked || s.kind == result.OutcomeVanished
}

// withSidesSwapped returns the samples with the candidate as the baseline.
func (s *outcomeSamples) withSidesSwapped() *outcomeSamples {
	other := *s
	other.baseline, other.candidate = s.candidate, s.baseline
	return &other
}

// withoutSkipped returns a copy in which the messages that the candidate parked or let vanish have
// an unknown outcome. It changes only Outcome.Each.
func (s *outcomeSamples) withoutSkipped(all []*outcomeSamples) *outcomeSamples {
	rest := *s
	rest.candidate = slices.Clone(s.candidate)
	for _, other := range all {
		if !other.isSkip() {
			continue
		}
		for _, skipped := range other.candidate {
			if i := slices.IndexFunc(rest.candidate, func(x sample) bool { return x.runID == skipped.runID }); i >= 0 {
				rest.candidate[i].Each = unknownWhere(rest.candidate[i].Each, skipped.Each)
			}
		}
	}
	return &rest
}

// unknownWhere returns each with OutcomeUnknown for every message that has the outcome in other.
// Both are values of Outcome.Each.
func unknownWhere(each, other string) string {
	marks := []byte(each)
	for seq := range min(len(each), len(other)) {
		if other[seq] == result.OutcomeHas {
			marks[seq] = result.OutcomeUnknown
		}
	}
	return string(marks)
}

// isOnlyInBaseline reports whether every run of the baseline has the outcome, and none of the
// candidate.
func (s *outcomeSamples) isOnlyInBaseline() bool {
	return s.isGone() && !slices.ContainsFunc(s.baseline, func(x sample) bool { return x.Messages == 0 })
}

// isGone reports whether the outcome is a table or a route that messages reach in the baseline, but never in the
// candidate.
func (s *outcomeSamples) isGone() bool {
	return s.name != "" && shareWith(s.candidate) == 0 && shareWith(s.baseline) > 0
}

// shareWith returns the share of a side's messages that have an outcome.
func shareWith(samples []sample) float64 {
	var with, of int64
	for _, x := range samples {
		with += min(x.Messages, x.Of)
		of += x.Of
	}
	return float64(with) / float64(max(1, of))
}

// serviceRules are the keys of a profile that say which tables and routes count.
type serviceRules struct {
	Writes     rows.Rules `json:"writes"`
	BestEffort []string   `json:"best_effort"`
}

func rulesOf(r *result.Result) *serviceRules {
	var p struct {
		Service serviceRules `json:"service"`
	}
	_ = json.Unmarshal(r.Profile, &p) // an unreadable profile is rejected elsewhere
	return &p.Service
}

// isExempted reports whether one side lacks a table or a route because its profile excludes it; see exemptingKeys.
func (s *outcomeSamples) isExempted(c *compare.Comparison) bool {
	var rules *serviceRules // of the side that lacks it
	switch isNew := s.withSidesSwapped().isGone(); {
	case isNew:
		rules = rulesOf(c.AllA[0])
	case s.isGone():
		rules = rulesOf(c.AllB[0])
	default:
		return false
	}
	if s.kind == result.OutcomeTable {
		return rules.Writes.IgnoresTable(s.name)
	}
	exchange, key, _ := strings.Cut(s.name, "/")
	return (&profile.UserService{BestEffort: rules.BestEffort}).ExemptEvents()(exchange, key)
}
