package solve

import (
	"slices"

	"spillway/internal/model"
)

type verdictKey struct {
	settings string
	in       model.Case
}

// Verdict returns the misses of settings in all scenarios, with the figures of the first. It simulates them at most once
// in each case, and goroutines may call it.
func (s *Search) Verdict(settings Settings, c model.Case) (*model.Verdict, error) {
	return s.verdicts.Get(verdictKey{settings.Key(), c}, func() (*model.Verdict, error) {
		each, err := model.Map(model.Indexes(s.question.Scenarios), func(i int) (*model.Verdict, error) { return s.model.Judge(settings, i, c) })
		if err != nil {
			return nil, err
		}

		all := *each[0]
		for i, v := range each[1:] {
			all.Misses = slices.Concat(all.Misses, inScenario(i+1, v.Misses))
			all.MarginMisses = slices.Concat(all.MarginMisses, inScenario(i+1, v.MarginMisses))
			all.Storm = max(all.Storm, v.Storm)
		}
		return &all, nil
	})
}

func inScenario(index int, misses []model.Miss) []model.Miss {
	misses = slices.Clone(misses)
	for i := range misses {
		misses[i].Scenario = index
	}
	return misses
}

// judge is Verdict without the misses that no setting can end: those of a hopeless class, and the ignored ones.
func (s *Search) judge(settings Settings, c model.Case, ignored []model.Requirement) (*model.Verdict, error) {
	v, err := s.Verdict(settings, c)
	if err != nil {
		return nil, err
	}

	v = new(*v)
	v.Misses = slices.DeleteFunc(slices.Clone(v.Misses), func(m model.Miss) bool {
		return m.Kind == model.ParksHopeless || slices.Contains(ignored, m.Requirement)
	})
	return v, nil
}

// judgeBriefly judges settings with the margin. If larger sizes cannot end what they miss there, the measured speed decides.
func (s *Search) judgeBriefly(settings Settings, ranges []Range) (*model.Verdict, error) {
	slow, err := s.judge(settings, model.Pessimistic, nil)
	if err != nil || slow.IsMet() || s.question.IsAdvice {
		return slow, err
	}

	onlyLacksHandlers := len(beyondHandlers(slow.Misses)) == 0
	mayGrow := len(raisable(model.ItemsWhere(model.Evidence.LacksHandlers, slow.Misses...), settings.Sizes, ranges)) > 0
	retriesTooOften := slices.ContainsFunc(slow.Misses, func(m model.Miss) bool { return m.Concern() == model.AboutRetries })
	if (onlyLacksHandlers && mayGrow) || retriesTooOften { // faster handlers make no fewer retries
		return slow, nil
	}

	typical, err := s.judge(settings, model.Typical, nil)
	if err == nil {
		typical.MarginMisses = slow.Misses
	}
	return typical, err
}

// IsConfirmed reports whether a solution holds in the long simulation.
func (s *Search) IsConfirmed(o *Outcome) (bool, error) {
	v, err := s.judge(o.Settings, model.Final, nil)
	return err == nil && v.IsMet(), err
}

// KeepsMargin reports whether a solution, after a change, misses no more than its MarginMisses if the system is slower.
func (s *Search) KeepsMargin(o *Outcome) (bool, error) {
	var known []model.Requirement
	for _, miss := range o.MarginMisses {
		known = append(known, miss.Requirement)
	}
	v, err := s.judge(o.Settings, model.Pessimistic, known)
	return err == nil && v.IsMet(), err
}

// beyondHandlers returns the misses that more handlers alone do not end.
func beyondHandlers(misses []model.Miss) []model.Miss {
	return slices.DeleteFunc(slices.Clone(misses), func(m model.Miss) bool { return m.NeedsOnlyHandlers() })
}
