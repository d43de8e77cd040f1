package search

import (
	"context"
	"slices"

	"spillway/internal/analysis/advice"
	"spillway/internal/model"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// Advise simulates the run that shows the bottleneck of a finished rate search, with the objectives as its thresholds.
// The stored run stays as it is.
func (s *Series) Advise(ctx context.Context, simulate advice.Simulator) {
	search := s.Searches[0]
	b, rate := search.Bottleneck()
	i := slices.IndexFunc(search.Probes, func(p Probe) bool { return p.Bottleneck == b && p.result != nil })
	hasBottleneckRun := b != nil && i >= 0
	if !hasBottleneckRun || !search.IsRate() || search.NoRate() != nil {
		return
	}

	p := *search.ProfileFor(rate)
	p.Thresholds = nil
	for _, slo := range s.SLOs {
		p.Thresholds = append(p.Thresholds, slo.TextIn(&p))
	}
	res := search.Probes[i].result.Clone()
	res.Thresholds = result.Evaluate(s.SLOs, res)

	advice.Give(ctx, model.Run{Result: res, Profile: &p}, simulate)
	if isNoChangeNeeded := res.Advice != nil && res.Advice.Change == nil && res.Advice.NotSimulated == ""; isNoChangeNeeded {
		res = search.Probes[i].result // the rate has failed, so the rules advise
	}
	search.Probes[i].Bottleneck = describe.BottleneckToMend(res)
	search.advice = res.Advice
}
