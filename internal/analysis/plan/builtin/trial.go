package builtin

import (
	"maps"
	"math"
	"slices"
)

// This file sizes one design of a search: with the safety margin, or else at the measured speed.

// size returns the outcome of a trial. isWorthIt is false if the design cannot beat the solutions so far.
func (s *search) size(t *trial) (o outcome, isWorthIt bool) {
	s.question.req.ReportStep(retriesOf(s.question.configure(t.design, s.question.sizesOfOne()).profile).String())
	if len(s.solutions) == 0 {
		return s.sizeFreely(t.design, alwaysTolerated()), true
	}

	leader := slices.MinFunc(s.solutions, func(a, b outcome) int { return a.handlers() - b.handlers() })
	factor := s.handlersToBeat(t, &leader)
	mostHandlers := factor * float64(leader.handlers())
	z, isCutShort := s.sizerFor(t.design, withMargin, alwaysTolerated())
	s.limitTo(z, &t.design, &leader, factor)
	if float64(s.question.configure(t.design, z.most).profile.TotalHandlers()) > mostHandlers && (len(z.most) == 1 || !s.savesAny(t, z.most, &leader)) {
		return outcome{}, false
	}

	o = s.outcomeOf(t.design, tryMostFirst(z), isCutShort)
	if !o.isMet && len(leader.marginMisses) > 0 { // a solution without the margin may replace one that has none either
		if free := s.sizeFreely(t.design, alwaysTolerated()); free.isMet && float64(free.handlers()) <= mostHandlers {
			return free, true
		}
	}
	return o, !o.isMet || float64(o.handlers()) <= mostHandlers
}

// equalHandlers is the factor up to which two numbers of handlers count as equal, since chance moves them as much.
const equalHandlers = 1.05

// handlersToBeat returns the most handlers that a trial may need, as a fraction of those of the leading solution.
func (s *search) handlersToBeat(t *trial, leader *outcome) float64 {
	isNew := func(r *remedy) bool { return !slices.Contains(leader.candidate.design.remedies, r) }
	switch {
	case slices.ContainsFunc(t.keptRemedies(), isNew) && !s.question.isOfRun():
		return 0.5
	case t.mustSave:
		return 1 / equalHandlers
	default:
		return equalHandlers
	}
}

// limitTo lowers the sizer's upper limit to a fraction of the leader's handlers in each item.
func (s *search) limitTo(z *sizer, d *design, leader *outcome, factor float64) {
	for i := range z.most {
		count, concurrency := s.question.workersAt(d, i, 1)
		leading := workersOf(leader.candidate.profile, i)
		size := int(factor * float64(leading.Count*leading.Concurrency) / float64(count*concurrency))
		z.most[i] = max(z.least[i], min(z.most[i], size))
	}
}

// savesAny reports whether a design of several items has fewer handlers than the leader at some sizes.
func (s *search) savesAny(t *trial, sizes []int, leader *outcome) bool {
	return s.question.configure(t.design, sizes).profile.TotalHandlers() < leader.handlers()
}

// tryMostFirst is sizer.smallest for sizes that are likely to fail. It then costs one simulation.
func tryMostFirst(z *sizer) sizing {
	v := z.judge(z.most)
	if len(shortItems(v)) > 0 || (!v.isMet() && slices.Equal(z.least, z.most)) {
		return sizing{sizes: z.most, obstacle: v}
	}
	return z.smallest()
}

// sizeFreely returns the smallest sizes of a design that hold with the margin. If there are none, but some hold at the
// measured speed, it takes at least those of the tightest limits that do hold with the margin. Otherwise a looser limit
// would need more handlers than this one.
func (s *search) sizeFreely(d design, tolerated tolerance) outcome {
	slow, isCutShort := s.sizerFor(d, withMargin, tolerated)
	withSlack := slow.smallest()
	if withSlack.isMet || s.question.isOfRun() {
		return s.outcomeOf(d, withSlack, isCutShort)
	}
	if slices.ContainsFunc(withSlack.obstacle.misses, func(m miss) bool { return m.concern() == aboutRetries }) {
		return s.outcomeOf(d, withSlack, isCutShort) // faster handlers make no fewer retries
	}

	how := asMeasured
	if s.confirmsEach {
		how = atFullLength
	}
	measured, _ := s.sizerFor(d, how, tolerated)
	measured.most = slow.most
	if v := measured.judge(withSlack.sizes); v.isSimulated && hasSameObstacle(v, withSlack.obstacle) {
		return s.outcomeOf(d, sizing{sizes: withSlack.sizes, obstacle: v}, isCutShort)
	}
	tight := measured.smallest()
	if !tight.isMet {
		return s.outcomeOf(d, tight, isCutShort)
	}

	reachable, sizes := slow.lowestFigures()
	maps.Copy(reachable, tolerated)
	relaxed, _ := s.sizerFor(d, withMargin, reachable)
	if found := relaxed.smallest(); found.isMet {
		sizes = found.sizes
	}
	for i := range sizes {
		measured.least[i] = max(sizes[i], tight.sizes[i])
	}
	if found := measured.smallest(); found.isMet {
		tight = found
	}

	tight.obstacle = slow.judge(tight.sizes)
	o := s.outcomeOf(d, tight, isCutShort)
	o.marginMisses = tight.obstacle.misses
	if tight.obstacle.isMet() { // by chance
		o.obstacle = nil
	}
	return o
}

// hasSameObstacle reports whether the measured speed fails at the sizes where the margin has, for a reason that other sizes
// do not end. That spares a second search.
func hasSameObstacle(measured, slow *verdict) bool {
	wereLargest := onlyLacksHandlers(slow)
	return needsAnotherRemedy(measured) || (wereLargest && len(shortItems(measured)) > 0)
}

func (s *search) sizerFor(d design, how simulationMode, tolerated tolerance) (z *sizer, isCutShort []int) {
	z = &sizer{judge: func(sizes []int) *verdict {
		c := s.question.configure(d, sizes)
		v := s.judge.judge(c, how).without(tolerated)
		if v.isMet() && s.confirmsEach {
			return s.judge.judge(c, atFullLength).without(tolerated)
		}
		return v
	}}
	z.least, z.most, isCutShort = s.question.sizeRange(d, how)
	return z, isCutShort
}

func (s *search) outcomeOf(d design, found sizing, isCutShort []int) outcome {
	return outcome{sizing: found, candidate: s.question.configure(d, found.sizes), isCutShort: isCutShort}
}

// closest returns what a search without a solution shows: the first design with the fewest misses, with enough workers
// for the other objectives, and no fewer than the profile has.
func (s *search) closest() *outcome {
	distance := func(o *outcome) int {
		if slices.ContainsFunc(o.obstacle.misses, func(m miss) bool { return len(m.causes) > 0 && m.causes[0].isByFormula }) {
			return math.MaxInt32 // no simulation has counted its misses
		}
		return max(1, len(missesBeyondHandlers(o.obstacle)))
	}
	failure := slices.MinFunc(s.failures, func(a, b outcome) int { return distance(&a) - distance(&b) })
	d := failure.candidate.design

	tolerated := alwaysTolerated()
	misses := missesBeyondHandlers(failure.obstacle)
	if len(misses) == 0 {
		misses = failure.obstacle.misses
	}
	for i := range misses {
		tolerated[misses[i].missKey] = math.Inf(1)
	}

	z, _ := s.sizerFor(d, withMargin, tolerated)
	for i := range z.least {
		if !slices.Contains(d.sizedByConcurrency, i) {
			z.least[i] = min(z.most[i], max(z.least[i], workersOf(s.question.original, i).Count))
		}
	}
	found := z.smallest()
	if !found.isMet {
		found.sizes = z.least
	}
	found.isMet = false
	return new(s.outcomeOf(d, found, nil))
}

// nearestFailure returns the settings that came clearly nearer to their limits than some misses do, or nil.
func (s *search) nearestFailure(than []miss) (nearest *outcome) {
	excess := func(misses []miss) (worst float64) {
		for i := range misses {
			worst = max(worst, misses[i].figure/misses[i].limit)
		}
		return worst
	}

	toBeat := excess(than)
	for i := range s.failures {
		if o := &s.failures[i]; o.obstacle.isSimulated && worseFactor*excess(o.obstacle.misses) < toBeat {
			nearest = o
			toBeat = excess(o.obstacle.misses)
		}
	}
	return nearest
}
