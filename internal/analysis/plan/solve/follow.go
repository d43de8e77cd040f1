package solve

import (
	"slices"

	"spillway/internal/model"
)

// This file turns the evidence against some settings into further designs.

// followCurrent follows the evidence against the user's own settings.
func (s *Search) followCurrent() error {
	current := Settings{Design: s.question.Designs[0]}
	for _, r := range s.model.Sizes(current.Design) {
		current.Sizes = append(current.Sizes, r.Current)
	}

	v, err := s.judge(current, model.Pessimistic, nil)
	if err == nil {
		s.followEvidence(&Outcome{Settings: current, obstacle: v.Misses}, false)
	}
	return err
}

// followEvidence adds the designs that the obstacle of an outcome calls for. Every solution must end all its misses, so
// the remedies for one suffice, and it takes the miss that has the fewest.
func (s *Search) followEvidence(o *Outcome, mustBeCheaper bool) {
	isOverQuota := func(e model.Evidence) bool { return e.OverQuota }
	droppedLimit := slices.Contains(o.Remedies, RateLimit) && !o.SharedLimit && o.QueueLimits == nil
	if droppedLimit && len(model.ItemsWhere(isOverQuota, o.obstacle...)) > 0 { // the limit mends that, and was tried
		return
	}

	var fewest []Design
	for i, miss := range hardest(o.obstacle) {
		if designs := s.remediesFor(o, &miss); i == 0 || len(designs) < len(fewest) {
			fewest = designs
		}
	}
	for _, d := range fewest {
		s.add(trial{d, o, mustBeCheaper})
	}
}

// hardest returns the misses that more handlers alone do not end, or else all.
func hardest(misses []model.Miss) []model.Miss {
	if beyond := beyondHandlers(misses); len(beyond) > 0 {
		return beyond
	}
	return misses
}

// remediesFor returns the designs that the evidence of a miss calls for.
func (s *Search) remediesFor(o *Outcome, miss *model.Miss) (designs []Design) {
	for i, row := range &table {
		r := Remedy(i)
		hasWorsened := slices.ContainsFunc(o.obstacle, func(other model.Miss) bool { return slices.Contains(row.worsens, other.Concern()) })
		if slices.Contains(o.Remedies, r) && hasWorsened && !o.IsMet {
			continue
		}

		for k := range miss.Causes {
			e := model.Evidence{Miss: miss, Cause: &miss.Causes[k]}
			if e.Concern() != model.AboutNothingToChange && !e.IsUnavoidable() && row.isCalledFor(e) {
				designs = append(designs, s.apply(r, &Obstacle{e, o.Settings})...)
			}
		}
	}
	return designs
}

// apply returns the designs with the next values of a remedy, or else notes that it may only be offered.
func (s *Search) apply(r Remedy, at *Obstacle) []Design {
	if table[r].usage == offered {
		s.Untaken = append(s.Untaken, Call{r, *at})
		return nil
	}

	designs := s.model.Steps(r, at)
	if s.model.IsFixed(at.Item, r.Key()) {
		if r == MoreWorkers || len(designs) > 0 {
			s.Untaken = append(s.Untaken, Call{r, *at})
		}
		return nil
	}

	designs = slices.DeleteFunc(designs, func(d Design) bool { return d.key() == at.key() })
	for i := range designs {
		if d := &designs[i]; !slices.Contains(d.Remedies, r) {
			d.Remedies = append(slices.Clone(d.Remedies), r)
		}
	}
	return designs
}

// followStorm tries a longer last delay if all the cheapest solutions cause a retry storm, and change the retries anyway.
func (s *Search) followStorm() error {
	if len(s.Solutions) == 0 || s.model.IsFixed(0, model.TiersKey) {
		return nil
	}
	equals := cheapestOf(s.Solutions)
	verdicts, err := s.briefVerdicts(equals)
	if err != nil {
		return err
	}

	v := calmest(verdicts)
	keepsRetries := verdicts[0].Survives == s.question.Survives // the first solution is the smallest change
	if v.Storm <= calmStorm || keepsRetries {
		return nil
	}
	from := equals[slices.Index(verdicts, v)]
	for _, d := range s.apply(LongerLastDelay, &Obstacle{model.Evidence{Miss: &model.Miss{}, Cause: &model.Cause{}}, from.Settings}) {
		s.add(trial{Design: d, from: from})
	}
	return nil
}
