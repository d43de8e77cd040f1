package gate

import (
	"math"
	"slices"

	"spillway/internal/analysis/stats"
	"spillway/internal/result"
)

// This file decides whether an outcome is worse in the candidate, or differs by chance. It has two tests:
// compareShares compares how many messages are affected, and addMessageEvidence compares which ones. The package
// comment defines "affected".

// regression is the evidence that the candidate affects more messages than the baseline, or other
// ones.
type regression struct {
	proven    bool
	suspected bool    // more pairs may prove it
	share     float64 // of the messages that only the candidate affects
	messages  float64 // the number of distinct messages behind share
	// repeatSeed is the seed of a pair whose runs affected different messages. A second pair with
	// that seed would show whether that was chance. It is 0 if no repeat is needed.
	repeatSeed uint64
}

func (s *outcomeSamples) findRegression() regression { return s.addMessageEvidence(s.compareShares()) }

// addMessageEvidence refines found by comparing, message by message, the runs that had the same seed
// and so the same messages. If one pair shows that only the candidate parks message 17, that is a suspicion. If a
// second pair with that seed shows the same, it is a proof, unless other messages change their outcomes by chance.
func (s *outcomeSamples) addMessageEvidence(found regression) regression {
	if slices.ContainsFunc(s.baseline, func(x sample) bool { return x.hadFault }) { // timing decides which messages a fault hits
		return found
	}
	var repeated messageComparison // the sum over the seeds that several pairs had
	var seedToRepeat uint64
	for _, seed := range s.candidateSeeds() {
		same := s.compareMessages(seed)
		switch {
		case same.pairs > 1:
			repeated.add(same)
		case same.newlyAffected > 0:
			seedToRepeat = seed
		}
	}
	variesByChance := repeated.improved+repeated.unstable > 0
	neededForProof := 1
	if variesByChance {
		neededForProof = minAffectedAmidChance + repeated.unstable
	}
	switch {
	case repeated.newlyAffected >= neededForProof:
		found.proven = true
		// Other messages have improved, so the totals understate the newly affected share.
		if repeated.improved > 0 {
			found.share = float64(repeated.newlyAffected) / float64(repeated.compared)
		}
	case seedToRepeat != 0 && !variesByChance:
		found.suspected = true
		found.repeatSeed = seedToRepeat
	}
	return found
}

// minAffectedAmidChance is by how many the newly affected messages must outnumber the unstable ones, if outcomes vary
// by chance. One is not enough, since two messages that race for one row can swap their outcomes in the same way twice.
const minAffectedAmidChance = 5

// messageComparison compares the runs with one seed, message by message.
type messageComparison struct {
	pairs         int
	compared      int // messages that all runs have finished
	newlyAffected int // affected in every run of the candidate, and in none of the baseline
	improved      int // the reverse
	unstable      int // affected in only some runs of a side
}

func (m *messageComparison) add(other messageComparison) {
	m.compared += other.compared
	m.newlyAffected += other.newlyAffected
	m.improved += other.improved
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

// compareMessages compares the runs with a seed by Outcome.Each, which has one character for each message, in
// sequence order. It leaves out the runs that have not recorded it.
func (s *outcomeSamples) compareMessages(seed uint64) messageComparison {
	isComparable := func(x sample) bool { return x.seed == seed && x.Each != "" }
	baseline := filter(s.baseline, isComparable)
	candidate := filter(s.candidate, isComparable)
	same := messageComparison{pairs: min(len(baseline), len(candidate))}
	if same.pairs == 0 {
		return same
	}
	for seq := range len(baseline[0].Each) {
		inBaseline, knownA := s.runsThatAffect(baseline, seq)
		inCandidate, knownB := s.runsThatAffect(candidate, seq)
		if !knownA || !knownB {
			continue
		}
		same.compared++
		baselineVaries := 0 < inBaseline && inBaseline < len(baseline)
		candidateVaries := 0 < inCandidate && inCandidate < len(candidate)
		switch {
		case baselineVaries || candidateVaries:
			same.unstable++
		case inBaseline == 0 && inCandidate > 0:
			same.newlyAffected++
		case inBaseline > 0 && inCandidate == 0:
			same.improved++
		}
	}
	return same
}

// runsThatAffect counts the runs that affect one message, and reports whether all have finished it.
func (s *outcomeSamples) runsThatAffect(samples []sample, seq int) (n int, known bool) {
	for _, x := range samples {
		if seq >= len(x.Each) || x.Each[seq] == result.OutcomeUnknown {
			return 0, false
		}
		isAffected := x.Each[seq] != result.OutcomeHas
		if s.isSkip() {
			isAffected = x.Each[seq] == result.OutcomeHas
		}
		if isAffected {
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
	minSeparatedRuns = 3     // the sides are separated if every run of the candidate is worse than all of the baseline
)

// compareShares compares the shares of affected messages. Both the totals over all runs and the
// individual runs must differ, because one fault or stall can affect many messages of a single run.
func (s *outcomeSamples) compareShares() regression {
	baseline := s.countAffected(s.baseline)
	candidate := s.countAffected(s.candidate)
	found := regression{
		share: max(0, candidate.affectedShare()-baseline.affectedShare()),
		// Runs with the same seed have the same messages, which count only once.
		messages: candidate.messages * float64(len(s.candidateSeeds())) / float64(len(s.candidate)),
	}
	if found.share == 0 {
		return found
	}
	// This is the two-proportion z-test.
	pooled := (baseline.affected + candidate.affected) / (baseline.messages + candidate.messages)
	standardErrors := found.share / math.Sqrt(pooled*(1-pooled)*(1/baseline.messages+1/candidate.messages))
	risk := stats.MannWhitney(baseline.runShares, candidate.runShares) / 2
	isSeparated := min(len(s.baseline), len(s.candidate)) >= minSeparatedRuns && slices.Min(candidate.runShares) > slices.Max(baseline.runShares)
	// Timing decides how many messages a fault hits, so a few such runs may be separated by chance.
	isSeparatedWithoutFault := isSeparated && !s.baseline[0].hadFault
	runsDiffer := risk < provingRisk || isSeparatedWithoutFault
	found.proven = standardErrors >= provingErrors && runsDiffer

	isNearlyProven := standardErrors >= suspiciousErrors && risk < suspiciousRisk
	isNewAndRepeated := baseline.affected == 0 && candidate.affectedRuns > 1
	found.suspected = isNearlyProven || isNewAndRepeated
	return found
}

// affectedCounts counts the affected messages of a side.
type affectedCounts struct {
	affected, messages float64
	affectedRuns       int
	runShares          []float64
}

func (h *affectedCounts) affectedShare() float64 { return h.affected / max(1, h.messages) }

func (s *outcomeSamples) countAffected(samples []sample) (h affectedCounts) {
	for _, x := range samples {
		affected := max(0, x.Of-x.Messages) // x.Messages of x.Of messages have the outcome
		if s.isSkip() {
			affected = x.Messages
		}
		if affected > 0 {
			h.affectedRuns++
		}
		h.affected += float64(affected)
		h.messages += float64(x.Of)
		h.runShares = append(h.runShares, float64(affected)/float64(max(1, x.Of)))
	}
	return h
}

// shareBound returns the share plus z standard errors, by Wilson's score interval. A negative z
// gives a lower bound.
func (r *regression) shareBound(z float64) float64 {
	n := max(1, r.messages)
	spread := z * math.Sqrt(r.share*(1-r.share)/n+z*z/(4*n*n))
	return min(1, (r.share+z*z/(2*n)+spread)/(1+z*z/n))
}

// stoppedShare detects a candidate that stops producing the outcome partway through every run,
// although the baseline never does. It returns the share of the messages after that point, or 0.
func (s *outcomeSamples) stoppedShare() float64 {
	// A run has stopped if more than minOpenShare of its messages, all at its end, lack the outcome (Outcome.Open),
	// and so long a streak is unlikely at the frequency that the outcome had before.
	const minOpenShare = 0.1
	const unlikely = 0.001
	openShare := func(x sample) float64 { return float64(x.Open) / float64(max(1, x.Open+x.Of)) }
	stopped := func(x sample) bool {
		return openShare(x) > minOpenShare && math.Pow(1-shareWith([]sample{x}), float64(x.Open)) < unlikely
	}
	continued := func(x sample) bool { return !stopped(x) }
	if len(s.candidate) < minSeparatedRuns || slices.ContainsFunc(s.baseline, stopped) || slices.ContainsFunc(s.candidate, continued) {
		return 0
	}
	return openShare(s.candidate[0])
}
