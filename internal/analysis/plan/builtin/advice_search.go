package builtin

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
	"spillway/internal/settings"
	"spillway/loadgen/arrival"
)

// This file asks the plan's search about a run. That question has the run's load, faults and seed. Its search removes
// no workers, changes no key that it need not, and may take what a plan only offers.

// asRun is what a model needs to simulate a run.
type asRun struct {
	shape        arrival.Shape // nil for a constant rate
	items        int           // of the run's topology.queues, or 1
	allowsParked bool          // valid messages may run out of retries
	eventsLeft   int64         // of all simulations together
}

// A change must hold for the run's seed and others, with handlers and servers slower by adviceMargin. adviceEvents take
// about 3 s, and a simulation counts as at least minEventsOfRun, for the time that its result takes.
const (
	adviceSeeds    = 5
	adviceMargin   = 0.1
	adviceEvents   = 16_000_000
	minEventsOfRun = 8_000
)

var errTooManyEvents = errors.New("the run is too large for a search")

func newRunQuestion(run plan.Run, objectives []profile.Threshold, c *Calibration) (*question, error) {
	load := run.Profile.Load
	facts := &asRun{eventsLeft: adviceEvents, items: max(1, len(run.Profile.Topology.Queues))}
	if len(load.Shape) > 0 { // the formulas take its mean rate
		var err error
		if facts.shape, err = settings.Shape(&load, noReplay); err != nil {
			return nil, err
		}
		load.Rate = facts.shape.Integral(facts.shape.Span()) / facts.shape.Span().Seconds()
	}

	req := plan.Request{Rate: load.Rate, SLOs: objectives, Stacks: 1, Queues: 1}
	for _, fault := range run.Profile.Faults { // the remedies are for the longest
		if fault.For > req.Outage && fault.HitsHandlers() {
			req.OutageOf = plan.OfDependency
			req.Dependency = &fault
		}
		req.Outage = max(req.Outage, fault.For)
	}

	var questionFor func(p *profile.Profile) *question
	questionFor = func(p *profile.Profile) *question {
		m := newModel(req, p, c, adviceMargin)
		m.run = facts
		m.profile.Seed = run.Result.Run.Seed
		m.profile.Load.Rate = load.Rate
		return &question{req: req, original: p, current: m, withProfile: questionFor}
	}
	return questionFor(run.Profile), nil
}

// simulateAsRun simulates the run with a model's settings. With the margin, it goes on with other seeds until one has a miss.
func simulateAsRun(m *model, how simulationMode) (f *Forecast, err error) {
	seeds := 1
	if how == withMargin {
		seeds = adviceSeeds
	}

	for i := range seeds {
		if m.run.eventsLeft <= 0 {
			return nil, errTooManyEvents
		}

		p := *m.profile
		p.Seed += uint64(i)
		if f, err = (simulator{traffic: m.run.shape}).once(&p, m.calibration, i, plan.SearchEvents); err != nil {
			return nil, err
		}
		m.run.eventsLeft -= max(minEventsOfRun, f.FirstRun.Events)

		if v := (verdict{misses: missesBySimulation(m, f)}); !v.without(alwaysTolerated()).isMet() {
			break
		}
	}
	return f, nil
}

func (q *question) isOfRun() bool { return q.current.run != nil }

// isNewQueue reports whether an offer has added an item to the queues of a run. It needs only one worker.
func (q *question) isNewQueue(item int) bool {
	return q.isOfRun() && item >= q.current.run.items
}

// addRunDesigns adds the rivals of more workers: more handlers in each, another prefetch, and all that the evidence of the
// present settings calls for.
func (s *search) addRunDesigns(first design) {
	q := s.question
	var sizes []int
	concurrent := first
	for i := range q.items() {
		sizes = append(sizes, workersOf(q.original, i).Count)
		if !q.isNewQueue(i) {
			concurrent.sizedByConcurrency = append(concurrent.sizedByConcurrency, i)
		}
	}

	present := q.configure(first, sizes)
	if v := s.judge.judge(present, withMargin).without(alwaysTolerated()); !v.isMet() {
		s.followEvidence(&outcome{sizing: sizing{obstacle: v}, candidate: present}, false)
	}

	s.add(trial{design: concurrent})
	s.add(trial{design: q.withFittedPrefetch(first)})
}

// change is a solution for a run.
type change struct {
	solution *candidate
	offer    offer
	sets     []string
}

// keys returns the number of keys that a change sets, without the ack batch, which only follows the prefetch.
func (c *change) keys() int {
	return len(slices.DeleteFunc(keysOf(c.sets), func(key string) bool { return key == "workers.ack_batch" }))
}

// remedies returns the last parts of the keys of a change. Workers, handlers and their prefetch count as one.
func (c *change) remedies() (names []string) {
	for _, key := range keysOf(c.sets) {
		name := key[strings.LastIndexByte(key, '.')+1:]
		if !slices.Contains([]string{"count", "concurrency", "prefetch", "ack_batch"}, name) {
			names = append(names, name)
		}
	}
	return names
}

// hasRival reports whether another change does without a remedy of this one. A change of the workers alone is rivalled by
// one that has a remedy in their place.
func (c *change) hasRival(other change) bool {
	lacksOne := func(own, others []string) bool {
		return slices.ContainsFunc(own, func(name string) bool { return !slices.Contains(others, name) })
	}

	if own := c.remedies(); len(own) > 0 {
		return lacksOne(own, other.remedies())
	}
	isInTheirPlace := len(other.remedies()) > 0 && lacksOne(keysOf(c.sets), keysOf(other.sets))
	return isInTheirPlace && other.handlers() <= 2*c.handlers()
}

func (c *change) handlers() int { return c.solution.profile.TotalHandlers() }

// findChanges returns the solutions of a run's question and of its offers: those with the fewest handlers first, and then
// those with the fewest keys. After an error, it returns the solutions of the searches that have ended.
func findChanges(q *question) (changes []change, err error) {
	collect := func(o offer, s *search) (isDone bool) {
		for i := range s.solutions {
			solution := s.solutions[i].candidate
			sets := append(slices.Clone(o.sets), solution.changes(func(*setting) bool { return true })...)
			if _, invalid := plan.WithSets(q.original, sets); invalid == nil && s.isConfirmed(&s.solutions[i]) {
				changes = append(changes, change{solution, o, sets})
			}
		}
		// No offer can beat the present handlers with one key.
		return slices.ContainsFunc(changes, func(c change) bool { return c.handlers() <= q.original.TotalHandlers() && c.keys() <= 1 })
	}

	s := solve(q, q.firstDesign())
	if err = s.judge.err; err == nil && !collect(offer{}, s) {
		err = searchOffers(s, collect)
	}

	slices.SortStableFunc(changes, func(a, b change) int { return cmp.Or(a.handlers()-b.handlers(), a.keys()-b.keys()) })
	return changes, err
}
