package solve

import (
	"slices"

	"spillway/internal/model"
)

// Search is a search for settings, and once Run has returned, its result.
type Search struct {
	Solutions []*Outcome // in the order in which they were found
	Untaken   []Call     // remedies that the evidence has called for, but that a plan does not choose

	model    Model
	question Question
	verdicts model.Memo[verdictKey, *model.Verdict]
	pending  []trial
	seen     map[string]bool // the keys of all designs that were ever pending
	failures []*Outcome
}

// Call is a remedy with the obstacle that calls for it.
type Call struct {
	Remedy
	Obstacle
}

// trial is a design that waits to be sized.
type trial struct {
	Design

	from          *Outcome // whose evidence has called for it; nil for a first design
	mustBeCheaper bool     // it adds a remedy to a solution, which only fewer handlers justify
}

const (
	// maxDesigns bounds a search. The longest chain of remedies, that of the first delays, has fewer steps.
	maxDesigns = 80
	// batchSize is the number of designs that are sized side by side.
	batchSize = 4
)

// Run searches until the long simulation has confirmed the preferred solution, or until no design is left.
func Run(m Model, q Question) (*Search, error) {
	s := &Search{model: m, question: q, seen: map[string]bool{}}
	s.addFirst(q.Designs)
	if q.IsAdvice {
		if err := s.followCurrent(); err != nil {
			return nil, err
		}
	}

	fallbacks := q.Fallbacks
	for {
		for len(s.pending) > 0 {
			if err := s.sizeBatch(); err != nil {
				return nil, err
			}
		}

		best, err := s.Best()
		switch {
		case err != nil:
			return nil, err
		case len(fallbacks) > 0 && (best == nil || !best.HasMargin()):
			s.addFirst(fallbacks)
			fallbacks = nil
			continue
		case best == nil:
			err := s.reconsiderClosest()
			return s, err
		case best.isConfirmed:
			return s, nil
		}
		if err := s.confirm(best); err != nil {
			return nil, err
		}
	}
}

// addFirst adds designs that no evidence has called for.
func (s *Search) addFirst(designs []Design) {
	for _, d := range designs {
		s.add(trial{Design: d})
	}
}

// add makes a design pending. Those that keep more of the user's settings come first.
func (s *Search) add(t trial) {
	if s.seen[t.key()] || len(s.seen) >= maxDesigns {
		return
	}
	s.seen[t.key()] = true
	s.pending = append(s.pending, t)
	slices.SortStableFunc(s.pending, func(a, b trial) int { return a.keptRemedies() - b.keptRemedies() })
}

func (t *trial) keptRemedies() int {
	return len(t.Remedies) - len(slices.DeleteFunc(slices.Clone(t.Remedies), Remedy.isKept))
}

// sizeBatch sizes the next designs, and follows their evidence.
func (s *Search) sizeBatch() error {
	n := 1
	for !s.question.IsAdvice && n < min(batchSize, len(s.pending)) && s.pending[n].keptRemedies() == s.pending[0].keptRemedies() {
		n++
	}
	batch := slices.Clone(s.pending[:n])
	s.pending = s.pending[n:]

	outcomes, err := model.Map(batch, s.size)
	if err != nil {
		return err
	}

	for i, o := range outcomes {
		if o != nil {
			s.record(o, batch[i].mustBeCheaper)
		}
	}
	return s.followStorm()
}

func (s *Search) record(o *Outcome, mustBeCheaper bool) {
	if o.IsMet {
		s.Solutions = append(s.Solutions, o)
	} else {
		s.failures = append(s.failures, o)
	}
	s.followEvidence(o, mustBeCheaper || o.IsMet)
}

// confirm simulates a solution at length. If that contradicts the brief simulations, it decides the sizes in their place.
func (s *Search) confirm(o *Outcome) error {
	v, err := s.judge(o.Settings, model.Final, nil)
	if err != nil {
		return err
	}
	if v.IsMet() && len(v.MarginMisses) == 0 {
		o.isConfirmed = true
		return nil
	}

	s.Solutions = slices.DeleteFunc(s.Solutions, func(other *Outcome) bool { return other == o })
	resized, err := s.sizeAtLength(o.Design, o.Sizes)
	if err == nil {
		resized.MarginMisses = slices.Concat(resized.MarginMisses, o.MarginMisses)
		s.record(resized, false)
	}
	return err
}

// reconsiderClosest gives a search without a solution a second opinion, since the brief simulations are coarser.
func (s *Search) reconsiderClosest() error {
	if s.question.IsAdvice || !slices.ContainsFunc(s.failures, func(o *Outcome) bool { return o.isSimulated }) {
		return nil
	}
	closest, err := s.closest()
	if err != nil {
		return err
	}
	if v, err := s.judge(closest.Settings, model.Final, nil); err != nil || !v.IsMet() {
		return err
	}

	o, err := s.sizeAtLength(closest.Design, make([]int, len(closest.Sizes)))
	if err != nil || !o.IsMet {
		return err
	}
	slow, err := s.judge(o.Settings, model.Pessimistic, nil)
	if err == nil {
		o.MarginMisses = slices.Concat(o.MarginMisses, slow.Misses)
		s.Solutions = append(s.Solutions, o)
	}
	return err
}
