package gate

import (
	"math"
	"slices"

	"spillway/internal/analysis/stats"
	"spillway/internal/result"
)

// This file decides whether an outcome is worse in the candidate, or differs by chance. A message is harmed if it is
// parked or vanishes, or if it lacks a table, an effect or an event.

// worsening is the evidence that the candidate harms more messages than the baseline, or other ones.
type worsening struct {
	proven    bool
	suspected bool    // more pairs may prove it
	share     float64 // of the messages that only the candidate harms
	messages  float64 // the number of distinct messages behind share
	// repeatSeed is the seed of a pair whose runs differ, if a second pair with it would tell why. Otherwise it is 0.
	repeatSeed uint64
}

func (s *outcomeSamples) worsening() worsening { return s.byMessages(s.byCounts()) }

// byMessages adds what the runs with one seed show.
func (s *outcomeSamples) byMessages(w worsening) worsening {
	if slices.ContainsFunc(s.a, func(x sample) bool { return x.hadFault }) { // timing decides which messages a fault hits
		return w
	}
	var repeated sameMessages
	var unrepeated uint64
	for _, seed := range s.seeds() {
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
	case repeated.newlyHarmed > 0 && !byChance, repeated.newlyHarmed >= minAmongChance+repeated.unstable:
		w.proven = true
		if repeated.spared > 0 { // the counts show only the balance
			w.share = float64(repeated.newlyHarmed) / float64(repeated.compared)
		}
	case unrepeated != 0 && !byChance:
		w.suspected = true
		w.repeatSeed = unrepeated
	}
	return w
}

// minAmongChance is the number of newly harmed messages that prove a change beside others whose outcome varies. Two
// messages that race for one row can swap their outcomes in the same way twice.
const minAmongChance = 5

// sameMessages compares the runs with one seed, message by message.
type sameMessages struct {
	pairs       int
	compared    int // messages that all runs have finished
	newlyHarmed int // in each run of the candidate, and in none of the baseline
	spared      int // the reverse
	unstable    int // in some runs of a side, and not in the others
}

func (m *sameMessages) add(other sameMessages) {
	m.compared += other.compared
	m.newlyHarmed += other.newlyHarmed
	m.spared += other.spared
	m.unstable += other.unstable
}

// seeds returns the distinct seeds of the candidate's runs.
func (s *outcomeSamples) seeds() (seeds []uint64) {
	for _, x := range s.b {
		if !slices.Contains(seeds, x.seed) {
			seeds = append(seeds, x.seed)
		}
	}
	return seeds
}

func (s *outcomeSamples) compareMessages(seed uint64) sameMessages {
	isOther := func(x sample) bool { return x.seed != seed || x.Each == "" }
	a := slices.DeleteFunc(slices.Clone(s.a), isOther)
	b := slices.DeleteFunc(slices.Clone(s.b), isOther)
	same := sameMessages{pairs: min(len(a), len(b))}
	if same.pairs == 0 {
		return same
	}
	for seq := range len(a[0].Each) {
		inA, knownA := s.runsThatHarm(a, seq)
		inB, knownB := s.runsThatHarm(b, seq)
		if !knownA || !knownB {
			continue
		}
		same.compared++
		switch {
		case inA%len(a) != 0 || inB%len(b) != 0:
			same.unstable++
		case inA == 0 && inB > 0:
			same.newlyHarmed++
		case inA > 0 && inB == 0:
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

// Limits of byCounts. The first two are standard errors of the difference between the sides' shares. The others
// are one-sided p-values of the rank-sum test on the shares of the runs.
const (
	provingErrors    = 4
	suspiciousErrors = 3
	provingRisk      = 0.005
	suspiciousRisk   = 0.051 // the least that three runs of each side can show is 0.05
	minSeparatedRuns = 3
)

// byCounts compares the shares of harmed messages. The messages of all runs together must differ, and so must the
// runs, since one fault or stall harms many messages at once.
func (s *outcomeSamples) byCounts() worsening {
	a := s.harmOf(s.a)
	b := s.harmOf(s.b)
	w := worsening{share: max(0, b.share()-a.share()), messages: b.messages * float64(len(s.seeds())) / float64(len(s.b))}
	if w.share == 0 {
		return w
	}
	pooled := (a.harmed + b.harmed) / (a.messages + b.messages)
	standardErrors := w.share / math.Sqrt(pooled*(1-pooled)*(1/a.messages+1/b.messages))
	risk := stats.MannWhitney(a.runShares, b.runShares) / 2
	isSeparated := min(len(s.a), len(s.b)) >= minSeparatedRuns && slices.Min(b.runShares) > slices.Max(a.runShares)
	w.proven = standardErrors >= provingErrors && (risk < provingRisk || isSeparated && !s.a[0].hadFault)
	w.suspected = standardErrors >= suspiciousErrors && risk < suspiciousRisk || a.harmed == 0 && b.harmedRuns > 1
	return w
}

// harm counts the harmed messages of a side.
type harm struct {
	harmed, messages float64
	harmedRuns       int
	runShares        []float64
}

func (h *harm) share() float64 { return h.harmed / max(1, h.messages) }

func (s *outcomeSamples) harmOf(samples []sample) (h harm) {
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

// shareBound returns the share plus some standard errors, by Wilson's interval. They may be negative.
func (w *worsening) shareBound(z float64) float64 {
	n := max(1, w.messages)
	spread := z * math.Sqrt(w.share*(1-w.share)/n+z*z/(4*n*n))
	return min(1, (w.share+z*z/(2*n)+spread)/(1+z*z/n))
}

// stoppedShare returns the share of the messages that the candidate leaves without the outcome at the end of every run,
// although the baseline never does. It is 0 otherwise.
func (s *outcomeSamples) stoppedShare() float64 {
	const unlikely = 0.001
	openShare := func(x sample) float64 { return float64(x.Open) / float64(max(1, x.Open+x.Of)) }
	stopped := func(x sample) bool {
		return openShare(x) > 0.1 && math.Pow(1-shareWith([]sample{x}), float64(x.Open)) < unlikely
	}
	if len(s.b) < minSeparatedRuns || slices.ContainsFunc(s.a, stopped) || slices.ContainsFunc(s.b, func(x sample) bool { return !stopped(x) }) {
		return 0
	}
	return openShare(s.b[0])
}
