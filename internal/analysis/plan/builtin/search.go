package builtin

import (
	"cmp"
	"math"
	"slices"
)

// search finds the settings for a question. It sizes the first design. Where that meets an obstacle, the evidence calls
// for remedies, whose designs it sizes in turn. It goes on after a solution while a remedy may save handlers.
type search struct {
	question *question
	judge    *judge
	remedies []*remedy
	// confirmsEach makes every step ask the long simulation too. That is costly, so a search begins without it.
	confirmsEach bool

	pending   []trial
	seen      map[string]bool // the keys of all designs that were ever pending
	solutions []outcome
	failures  []outcome
	offers    []offer // remedies that the evidence has called for, but that a plan does not choose
}

// trial is a design that waits to be sized.
type trial struct {
	design
	mustSave bool // it adds a remedy to a solution, which only fewer handlers justify
}

// outcome is a sized design.
type outcome struct {
	sizing

	candidate  *candidate
	isCutShort []int // see sizeRange
	// marginMisses is what a solution misses with the safety margin.
	marginMisses []miss
}

func (o *outcome) handlers() int { return o.candidate.profile.TotalHandlers() }

// solve returns the finished search of a question. If the long simulation contradicts its result, the search
// goes on. That repeats no simulation, since the judge remembers them.
func solve(q *question, first design) *search {
	j := newJudge()
	remedies := remedyTable()
	s := &search{question: q, judge: j, remedies: remedies}
	s.run(first)

	if j.err == nil && s.isContradicted() {
		s = &search{question: q, judge: j, remedies: remedies, confirmsEach: true}
		s.run(first)
	}
	return s
}

// isContradicted reports whether the long simulation misses with the best solution, or meets with the closest miss.
func (s *search) isContradicted() bool {
	if best := s.best(); best != nil {
		return !s.isConfirmed(best)
	}

	// A formula needs no second opinion, and a run has no longer simulation.
	wasSimulated := slices.ContainsFunc(s.failures, func(o outcome) bool { return o.obstacle.isSimulated })
	return wasSimulated && !s.question.isOfRun() && s.isConfirmed(s.closest())
}

// alwaysTolerated does not stop the sizing, although it makes the plan missed.
func alwaysTolerated() tolerance { return tolerance{{kind: parksHopeless}: math.Inf(1)} }

func (s *search) isConfirmed(o *outcome) bool {
	return s.judge.judge(o.candidate, atFullLength).without(alwaysTolerated()).isMet()
}

// maxDesigns bounds a search. The longest chain of remedies, that of the first delays, has fewer steps.
const maxDesigns = 80

func (s *search) run(first design) {
	s.seen = map[string]bool{}
	s.add(trial{design: first})
	s.compareBreaker(first)
	if s.question.isOfRun() {
		s.addRunDesigns(first)
	}

	for tried := 0; len(s.pending) > 0 && tried < maxDesigns && s.judge.err == nil; tried++ {
		next := s.pending[0]
		s.pending = s.pending[1:]

		o, isWorthIt := s.size(&next)
		switch {
		case !isWorthIt:
			continue
		case o.isMet:
			s.solutions = append(s.solutions, o)
		default:
			s.failures = append(s.failures, o)
		}
		s.followEvidence(&o, next.mustSave || o.isMet)
	}
}

// compareBreaker adds the breaker as a rival of the first design, if that needs more attempts for the outage.
func (s *search) compareBreaker(first design) {
	q := s.question
	raisesAttempts := q.configure(first, q.sizesOfOne()).profile.Retry.Attempts > q.original.Retry.Attempts
	if !first.outlastsOutage || !raisesAttempts || q.isFixed(anyItem, breakerKey) {
		return
	}

	d := withBreaker(first)
	d.remedies = []*remedy{s.remedies[slices.IndexFunc(s.remedies, func(r *remedy) bool { return slices.Contains(r.keys, breakerKey) })]}
	s.add(trial{design: d})
}

// add makes a design pending. Those that keep more of the profile come first.
func (s *search) add(t trial) {
	if s.seen[t.key()] {
		return
	}

	s.seen[t.key()] = true
	s.pending = append(s.pending, t)
	slices.SortStableFunc(s.pending, func(a, b trial) int { return cmp.Compare(len(a.keptRemedies()), len(b.keptRemedies())) })
}

func (d *design) keptRemedies() []*remedy {
	return slices.DeleteFunc(slices.Clone(d.remedies), func(r *remedy) bool { return r.usage != kept })
}

// followEvidence adds the designs that the obstacle of an outcome calls for. Every solution must end all its misses, so
// the remedies for one suffice, and it takes the miss that has the fewest.
func (s *search) followEvidence(o *outcome, mustSave bool) {
	if o.obstacle == nil {
		return
	}

	misses := missesBeyondHandlers(o.obstacle)
	if len(misses) == 0 {
		misses = o.obstacle.misses
	}

	var byMiss [][]design
	for i := range misses {
		byMiss = append(byMiss, s.remediesFor(o, &misses[i]))
	}
	for _, d := range slices.MinFunc(byMiss, func(a, b []design) int { return cmp.Compare(len(a), len(b)) }) {
		s.add(trial{d, mustSave})
	}
}

// remediesFor returns the designs that the evidence of a miss calls for, and notes what it can only offer.
func (s *search) remediesFor(o *outcome, m *miss) (designs []design) {
	for _, r := range s.remedies {
		isUsed := slices.Contains(o.candidate.design.remedies, r)
		hasWorsened := slices.ContainsFunc(o.obstacle.misses, func(other miss) bool { return slices.Contains(r.worsens, other.concern()) })
		if isUsed && hasWorsened && !o.isMet {
			continue
		}

		for i := range m.causes {
			e := evidence{m, &m.causes[i]}
			if m.concern() != aboutNothingToChange && !e.isUnavoidable() && r.isCalledFor(e) {
				designs = append(designs, s.apply(r, &attempt{e, o.candidate, slices.Contains(o.isCutShort, e.item)})...)
			}
		}
	}
	return designs
}

// apply returns the designs with the next values of a remedy.
func (s *search) apply(r *remedy, a *attempt) (designs []design) {
	if r.usage == offered {
		s.noteOffers(r, r.offers(a)...)
		return nil
	}

	if r.values != nil {
		designs = r.values(a)
	}
	if s.question.isFixed(a.item, r.keys[0]) {
		if r.values == nil || len(designs) > 0 {
			s.noteOffers(r, offer{freed: r.keys})
		}
		return nil
	}

	designs = slices.DeleteFunc(designs, func(d design) bool { return d.key() == a.design.key() })
	for i := range designs {
		if d := &designs[i]; !slices.Contains(d.remedies, r) {
			d.remedies = append(slices.Clone(d.remedies), r)
		}
	}
	return designs
}
