package gate

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/result"
)

// This file collects what became of the messages on both sides.

// outcomeSamples holds one outcome, such as the writes to one table, in the runs of both sides.
type outcomeSamples struct {
	kind                result.OutcomeKind
	name                string
	listed              bool // a side's profile lists the table as an effect
	baseline, candidate []sample
}

// sample is an outcome in one run.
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

// collectOutcomes returns the outcomes that both sides have counted, causes first. Noise does not
// change what becomes of a message, so invalid runs count too.
func collectOutcomes(allA, allB []*result.Result) (all []*outcomeSamples) {
	baseline := countedRuns(allA, recordedOutcomes)
	candidate := countedRuns(allB, recordedOutcomes)
	if len(baseline) == 0 || len(candidate) == 0 {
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
	return slices.DeleteFunc(all, func(s *outcomeSamples) bool {
		return len(s.baseline) == 0 || len(s.candidate) == 0 || !s.followsMessages()
	})
}

// firstUncompared returns the label of a table or a route that a run has counted, but that is not
// among the compared outcomes. It is "" if there is none.
func firstUncompared(c *compare.Comparison, compared []*outcomeSamples) string {
	for _, run := range countedRuns(slices.Concat(c.AllA, c.AllB), recordedOutcomes) {
		for _, o := range run.outcomes {
			isCompared := slices.ContainsFunc(compared, func(s *outcomeSamples) bool { return s.kind == o.Kind && s.name == o.Name })
			if o.Name != "" && !o.Untraced && !isCompared {
				return result.Joined(" ", string(o.Kind), o.Name)
			}
		}
	}
	return ""
}

func countedRuns(runs []*result.Result, outcomesOf func(*result.Result) []result.Outcome) (counted []countedRun) {
	for _, r := range runs {
		if outcomes := outcomesOf(r); len(outcomes) > 0 && outcomes[0].Of > 0 && !r.Interrupted() {
			counted = append(counted, countedRun{r, outcomes})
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
// without recorded outcomes: those of the built-in workers and of earlier releases.
func outcomesOfTotals(r *result.Result) []result.Outcome {
	m := &r.Messages
	if !r.Known("messages.parked") || m.NotAudited > 0 {
		return nil
	}
	finished := m.Applied + m.Refused + m.Ignored + m.Parked + m.Expired + m.Settled + m.Lost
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
		case run.wouldHaveSeen(s.kind):
			next.Of = run.outcomes[0].Of
		default:
			continue
		}
		samples = append(samples, next)
	}
	return samples
}

// wouldHaveSeen reports whether a run recorded all outcomes of a kind. Only then does a table or a
// route that the run does not list count as reached by no message.
func (r countedRun) wouldHaveSeen(kind result.OutcomeKind) bool {
	if kind == result.OutcomeEvent {
		return r.Service.EventsCounted
	}
	return kind == result.OutcomeTable && slices.ContainsFunc(r.outcomes, func(o result.Outcome) bool { return o.Kind == kind })
}

// followsMessages reports whether the outcome can be attributed to the messages. Events that name
// no message may come from a timer, so they count only if the baseline always published one for
// each message.
func (s *outcomeSamples) followsMessages() bool {
	isUntraced := func(x sample) bool { return x.Untraced }
	if !slices.ContainsFunc(slices.Concat(s.baseline, s.candidate), isUntraced) {
		return true
	}
	return !slices.ContainsFunc(s.baseline, func(x sample) bool { return x.Messages != x.Of })
}

// outcomeLabel names the outcome in a check and in a trailer.
func (s *outcomeSamples) outcomeLabel() string { return result.Joined(" ", string(s.kind), s.name) }

// isMishap reports whether it is worse for a message to have the outcome than to lack it.
func (s *outcomeSamples) isMishap() bool {
	return s.kind == result.OutcomeParked || s.kind == result.OutcomeVanished
}

// withSidesSwapped returns the samples with the candidate as the baseline.
func (s *outcomeSamples) withSidesSwapped() *outcomeSamples {
	other := *s
	other.baseline, other.candidate = s.candidate, s.baseline
	return &other
}

// withoutMishaps returns a copy in which the messages that the candidate parked or let vanish have
// an unknown outcome. It changes only Outcome.Each.
func (s *outcomeSamples) withoutMishaps(all []*outcomeSamples) *outcomeSamples {
	rest := *s
	rest.candidate = slices.Clone(s.candidate)
	for _, mishap := range all {
		if !mishap.isMishap() {
			continue
		}
		for _, harmed := range mishap.candidate {
			if i := slices.IndexFunc(rest.candidate, func(x sample) bool { return x.runID == harmed.runID }); i >= 0 {
				rest.candidate[i].Each = unknownWhere(rest.candidate[i].Each, harmed.Each)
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
	return !s.isMishap() && s.kind != result.OutcomeEffect &&
		!slices.ContainsFunc(s.baseline, func(x sample) bool { return x.Messages == 0 }) &&
		!slices.ContainsFunc(s.candidate, func(x sample) bool { return x.Messages > 0 })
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

// listsEffectIn reports whether the candidate's profile lists a table, or a column of it, as an effect.
func listsEffectIn(c *compare.Comparison, table string) bool {
	var p struct {
		Service struct {
			Writes struct {
				Effects []string `json:"effects"`
			} `json:"writes"`
		} `json:"service"`
	}
	_ = json.Unmarshal(c.AllB[0].Profile, &p) // an unreadable profile is rejected elsewhere
	return slices.ContainsFunc(p.Service.Writes.Effects, func(entry string) bool {
		name := strings.TrimPrefix(strings.ToLower(entry), "public.")
		return strings.HasPrefix(name+".", strings.ToLower(table)+".")
	})
}
