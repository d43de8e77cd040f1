package gate

import (
	"math"
	"slices"

	"spillway/internal/analysis/stats"
	"spillway/internal/result"
)

// This file decides whether an outcome is worse in the candidate, or differs by chance. A message
// is harmed if it is parked or vanishes, or if it lacks a table, an effect or an event.

// worsening is the evidence that the candidate harms more messages than the baseline, or other ones.
type worsening struct {
	proven    bool
	suspected bool    // more pairs may prove it
	share     float64 // of the messages that only the candidate harms
	messages  float64 // the number of distinct messages behind share
	// repeatSeed is the seed of a pair whose runs harmed different messages. A second pair with
	// that seed would show whether that was chance. It is 0 if no repeat is needed.
	repeatSeed uint64
}

func (s *outcomeSamples) findWorsening() worsening { return s.addMessageEvidence(s.compareShares()) }

// addMessageEvidence refines w by comparing, message by message, the runs that had the same seed
// and so the same messages.
func (s *outcomeSamples) addMessageEvidence(w worsening) worsening {
	if slices.ContainsFunc(s.baseline, func(x sample) bool { return x.hadFault }) { // timing decides which messages a fault hits
		return w
	}
	var repeated messageComparison
	var unrepeated uint64
	for _, seed := range s.candidateSeeds() {
		same := s.compareMessages(seed)
		switch {
		case same.pairs > 1:
			repeated.add(same)
		case same.newlyHarmed > 0:
			unrepeated = seed
		}
	}
	byChance := repeated.spared+repeated.unstable > 0
	switch {
	case repeated.newlyHarmed > 0 && !byChance, repeated.newlyHarmed >= minHarmedAmidChance+repeated.unstable:
		w.proven = true
		// Other messages were spared, so the totals understate the share that is newly harmed.
		if repeated.spared > 0 {
			w.share = float64(repeated.newlyHarmed) / float64(repeated.compared)
		}
	case unrepeated != 0 && !byChance:
		w.suspected = true
		w.repeatSeed = unrepeated
	}
	return w
}

// minHarmedAmidChance is the number of newly harmed messages that a proof needs if the outcome of
// other messages varies by chance. Two messages that race for one row can swap their outcomes in
// the same way twice.
const minHarmedAmidChance = 5

// messageComparison compares the runs with one seed, message by message.
type messageComparison struct {
	pairs       int
	compared    int // messages that all runs have finished
	newlyHarmed int // harmed in every run of the candidate, and in none of the baseline
	spared      int // the reverse
	unstable    int // harmed in only some runs of a side
}

func (m *messageComparison) add(other messageComparison) {
	m.compared += other.compared
	m.newlyHarmed += other.newlyHarmed
	m.spared += other.spared
	m.unstable += other.unstable
}

// candidateSeeds returns the distinct seeds of the candidate's runs.
func (s *outcomeSamples) candidateSeeds() (seeds []uint64) {
	for _, x := range s.candidate {
		if !slices.Contains(seeds, x.seed) {
			seeds = append(seeds, x.seed)
		}
	}
	return seeds
}

func (s *outcomeSamples) compareMessages(seed uint64) messageComparison {
	isOther := func(x sample) bool { return x.seed != seed || x.Each == "" }
	baseline := slices.DeleteFunc(slices.Clone(s.baseline), isOther)
	candidate := slices.DeleteFunc(slices.Clone(s.candidate), isOther)
	same := messageComparison{pairs: min(len(baseline), len(candidate))}
	if same.pairs == 0 {
		return same
	}
	for seq := range len(baseline[0].Each) {
		harmedInBaseline, knownA := s.runsThatHarm(baseline, seq)
		harmedInCandidate, knownB := s.runsThatHarm(candidate, seq)
		if !knownA || !knownB {
			continue
		}
		same.compared++
		switch {
		case harmedInBaseline%len(baseline) != 0 || harmedInCandidate%len(candidate) != 0:
			same.unstable++
		case harmedInBaseline == 0 && harmedInCandidate > 0:
			same.newlyHarmed++
		case harmedInBaseline > 0 && harmedInCandidate == 0:
			same.spared++
		}
	}
	return same
}

// runsThatHarm counts the runs that harm one message, and reports whether all have finished it.
func (s *outcomeSamples) runsThatHarm(samples []sample, seq int) (n int, known bool) {
	for _, x := range samples {
		if seq >= len(x.Each) || x.Each[seq] == result.OutcomeUnknown {
			return 0, false
		}
		if (x.Each[seq] == result.OutcomeHas) == s.isMishap() {
			n++
		}
	}
	return n, true
}

// Limits of compareShares. The first two are numbers of standard errors of the difference between
// the sides' shares. The risks are one-sided p-values of the rank-sum test on the shares of the
// runs.
const (
	provingErrors    = 4
	suspiciousErrors = 3
	provingRisk      = 0.005
	suspiciousRisk   = 0.051 // the least that three runs of each side can show is 0.05
	minSeparatedRuns = 3
)

// compareShares compares the shares of harmed messages. Both the totals over all runs and the
// individual runs must differ, because one fault or stall can harm many messages of a single run.
func (s *outcomeSamples) compareShares() worsening {
	baseline := s.harmOf(s.baseline)
	candidate := s.harmOf(s.candidate)
	w := worsening{
		share:    max(0, candidate.harmedShare()-baseline.harmedShare()),
		messages: candidate.messages * float64(len(s.candidateSeeds())) / float64(len(s.candidate)),
	}
	if w.share == 0 {
		return w
	}
	pooled := (baseline.harmed + candidate.harmed) / (baseline.messages + candidate.messages)
	standardErrors := w.share / math.Sqrt(pooled*(1-pooled)*(1/baseline.messages+1/candidate.messages))
	risk := stats.MannWhitney(baseline.runShares, candidate.runShares) / 2
	isSeparated := min(len(s.baseline), len(s.candidate)) >= minSeparatedRuns && slices.Min(candidate.runShares) > slices.Max(baseline.runShares)
	// Timing decides how many messages a fault hits, so a few such runs may be separated by chance.
	isSeparatedWithoutFault := isSeparated && !s.baseline[0].hadFault
	runsDiffer := risk < provingRisk || isSeparatedWithoutFault
	w.proven = standardErrors >= provingErrors && runsDiffer

	isNearlyProven := standardErrors >= suspiciousErrors && risk < suspiciousRisk
	isNewAndRepeated := baseline.harmed == 0 && candidate.harmedRuns > 1
	w.suspected = isNearlyProven || isNewAndRepeated
	return w
}

// harmCounts counts the harmed messages of a side.
type harmCounts struct {
	harmed, messages float64
	harmedRuns       int
	runShares        []float64
}

func (h *harmCounts) harmedShare() float64 { return h.harmed / max(1, h.messages) }

func (s *outcomeSamples) harmOf(samples []sample) (h harmCounts) {
	for _, x := range samples {
		harmed := max(0, x.Of-x.Messages)
		if s.isMishap() {
			harmed = x.Messages
		}
		if harmed > 0 {
			h.harmedRuns++
		}
		h.harmed += float64(harmed)
		h.messages += float64(x.Of)
		h.runShares = append(h.runShares, float64(harmed)/float64(max(1, x.Of)))
	}
	return h
}

// shareBound returns the share plus z standard errors, by Wilson's score interval. A negative z
// gives a lower bound.
func (w *worsening) shareBound(z float64) float64 {
	n := max(1, w.messages)
	spread := z * math.Sqrt(w.share*(1-w.share)/n+z*z/(4*n*n))
	return min(1, (w.share+z*z/(2*n)+spread)/(1+z*z/n))
}

// stoppedShare detects a candidate that stops producing the outcome partway through every run,
// although the baseline never does. It returns the share of the messages after that point, or 0.
func (s *outcomeSamples) stoppedShare() float64 {
	const unlikely = 0.001
	openShare := func(x sample) float64 { return float64(x.Open) / float64(max(1, x.Open+x.Of)) }
	stopped := func(x sample) bool {
		return openShare(x) > 0.1 && math.Pow(1-shareWith([]sample{x}), float64(x.Open)) < unlikely
	}
	continued := func(x sample) bool { return !stopped(x) }
	if len(s.candidate) < minSeparatedRuns || slices.ContainsFunc(s.baseline, stopped) || slices.ContainsFunc(s.candidate, continued) {
		return 0
	}
	return openShare(s.candidate[0])
}
