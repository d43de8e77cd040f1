package builtin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/solve"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
)

// This file asks the plan's search about a run. That question has the run's load, faults and seed. Its search removes
// no workers, changes no key that it need not, and may take what a plan only offers.

// newRunQuestion returns the question of a run with a profile. m is the model of that run.
func newRunQuestion(m *workermodel.Model, p *profile.Profile) *question {
	current := workermodel.RunWith(m, p)
	return &question{
		req:         plan.Request{Scenario: m.Scenario},
		original:    p,
		scenarios:   []*workermodel.Model{current},
		current:     current,
		isOfRun:     true,
		itemsOfRun:  max(1, len(m.Profile.Topology.Queues)),
		forecasts:   &model.Memo[string, *workermodel.Forecast]{},
		withProfile: func(other *profile.Profile) (*question, error) { return newRunQuestion(m, other), nil },
	}
}

// change is a solution for a run.
type change struct {
	solution *candidate
	offer    // with all its settings
}

// keys returns the number of keys that a change sets, without those that only follow another.
func (c *change) keys() int {
	return len(slices.DeleteFunc(slices.Clone(c.sets), func(set string) bool {
		return strings.HasPrefix(set, "workers.ack_batch=") || set == model.PoolKey+"=0"
	}))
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

func (c *change) handlers() int { return c.solution.Profile.TotalHandlers() }

// findChanges returns the solutions of a run's question and of its offers, each with the fix of a mistake: those with the fewest
// handlers first, and then those with the fewest keys. After an error, it returns the solutions of the searches that have ended.
// Without any, the error wraps errNothingFound.
func findChanges(ofRun *question, fix offer) (changes []change, err error) {
	fixed, err := model.WithSets(ofRun.original, fix.sets)
	if err != nil {
		return nil, errNothingFound
	}
	asked := newRunQuestion(ofRun.current, fixed)

	collect := func(o offer, q *question, s *solve.Search) (isDone bool, _ error) {
		for _, found := range s.Solutions {
			if isConfirmed, _ := s.IsConfirmed(found); !isConfirmed { // an error means that the events are used up
				continue
			}

			solution := q.configure(found.Design, found.Sizes)
			all := fix.and(&o)
			all = all.and(new(offerOf(solution.changes(func(*setting) bool { return true }))))
			if _, invalid := model.WithSets(ofRun.original, all.sets); invalid == nil {
				changes = append(changes, change{solution, all})
			}
		}

		// No offer can beat the present handlers with one key.
		isSmallest := func(c change) bool { return c.handlers() <= fixed.TotalHandlers() && c.keys() <= max(1, len(fix.sets)) }
		return slices.ContainsFunc(changes, isSmallest), nil
	}

	s, err := search(asked, asked.firstDesign())
	if err != nil {
		return nil, err
	}
	if isDone, _ := collect(offer{}, asked, s); !isDone {
		err = searchOffers(asked, s, collect)
	}

	slices.SortStableFunc(changes, func(a, b change) int { return cmp.Or(a.handlers()-b.handlers(), a.keys()-b.keys()) })
	if len(changes) == 0 && err == nil {
		err = nothingFound(s)
	}
	return changes, err
}

// nothingFound returns errNothingFound with what the closest settings of a search still miss.
func nothingFound(s *solve.Search) error {
	closest, err := s.Choice()
	if err != nil { // the events are used up
		return errNothingFound
	}
	v, err := s.Verdict(closest.Settings, model.Final)
	if err != nil || v.IsMet() {
		return errNothingFound
	}
	return fmt.Errorf("%w; at best, %s", errNothingFound, plan.MissText(&v.Misses[0]))
}
