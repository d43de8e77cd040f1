package outcomes

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"spillway/internal/result"
	"spillway/internal/validate/account"
	"spillway/internal/validate/followups"
)

// Evidence is what the audit of a run has found.
type Evidence struct {
	Offered    int64
	Truth      *account.Truth
	Exceptions iter.Seq[account.Exception]
	IsBad      func(seq int64) bool // whether load.bad made a message invalid
	Published  *followups.Run       // nil unless all events of a consumer were recorded

	HasCommits   bool   // no commit was missed, and some name a message
	ByCommits    bool   // the commits stand in for service.done
	KnowsEffects bool   // Truth has marked the messages without an effect
	Queue        string // to which a producer's events go; "" for a consumer
	ListsEach    bool   // record each message's outcome too, as a gate needs
}

func (e *Evidence) isProducer() bool { return e.Queue != "" }

// counter counts outcomes among the messages that the service has finished.
type counter struct {
	*Evidence

	problems []account.Problem // by sequence number
	finished []bool            // by sequence number
}

// Count returns the outcomes of a run. Likely causes come first: a parked message explains a missing row or event.
func (r *Recorder) Count(e *Evidence) []result.Outcome {
	r.mu.Lock()
	defer r.mu.Unlock()
	c := newCounter(e)
	all := []result.Outcome{c.count(result.OutcomeParked, "", c.isParked)}
	seesHandling := e.HasCommits || e.Truth.ChecksEffects()
	if seesHandling && !e.isProducer() {
		all = append(all, c.count(result.OutcomeVanished, "", func(seq int64) bool {
			_, hasCommit := r.firstCommit[seq]
			return c.hasVanished(seq, hasCommit)
		}))
	}
	if e.HasCommits {
		for _, table := range r.tablesInOrder() {
			o := c.countSightings(result.OutcomeTable, table, r.tables[table])
			o.Listed = r.rules.HasEffectIn(table)
			all = append(all, o)
		}
	}
	if e.KnowsEffects {
		all = append(all, c.count(result.OutcomeEffect, "", e.Truth.TookEffect))
	}
	if e.isProducer() {
		all = append(all, c.count(result.OutcomeEvent, e.Queue, c.wasQueued))
	}
	return append(all, c.countEvents()...)
}

// tablesInOrder returns the tables with listed effects in the order of the profile, and then the others.
func (r *Recorder) tablesInOrder() []string {
	return slices.SortedFunc(maps.Keys(r.tables), func(a, b string) int {
		return cmp.Or(cmp.Compare(r.rules.Position(a), r.rules.Position(b)), cmp.Compare(a, b))
	})
}

func newCounter(e *Evidence) *counter {
	span := min(e.Offered, result.MaxOutcomeMessages)
	c := &counter{Evidence: e, problems: make([]account.Problem, span), finished: make([]bool, span)}
	for x := range e.Exceptions {
		if x.Seq >= span { // the exceptions are in sequence order
			break
		}
		c.problems[x.Seq] = x.Problems
	}
	const undecided = account.Stuck | account.NotAudited | account.EventPending
	for seq := range span {
		// Each request to a producer counts, even one that was refused or has no event in the queue.
		wasSent := e.isProducer() || c.wasQueued(seq)
		c.finished[seq] = wasSent && c.problems[seq]&undecided == 0 && !e.IsBad(seq)
	}
	return c
}

// wasQueued reports whether a message reached a queue. A lost one did, since the broker confirmed it.
func (c *counter) wasQueued(seq int64) bool {
	return c.Truth.Found(seq) || c.Truth.Settled(seq) || c.problems[seq]&(account.Lost|account.Parked) != 0
}

func (c *counter) isParked(seq int64) bool {
	parkedWithoutEffect := c.Truth.Parked(seq) && !c.Truth.TookEffect(seq)
	return c.problems[seq]&account.Parked != 0 || parkedWithoutEffect
}

func (c *counter) hasVanished(seq int64, hasCommit bool) bool {
	if c.ByCommits && c.HasCommits {
		// The account's losses will not do here: expect.without_effect lets a message without a commit pass as handled.
		leftTrace := hasCommit || c.Truth.TookEffect(seq) || c.isParked(seq)
		return !leftTrace
	}
	return c.problems[seq]&account.Lost != 0
}

func (c *counter) count(kind result.OutcomeKind, name string, has func(seq int64) bool) result.Outcome {
	return c.countUpTo(int64(len(c.finished)), kind, name, has)
}

// countSightings counts the messages that wrote a table or published to a route. If a job or a relay may do that, it
// may not have reached the messages after the last sighting, so those count as open.
func (c *counter) countSightings(kind result.OutcomeKind, name string, s *sightings) result.Outcome {
	if s.follows {
		return c.countUpTo(s.last, kind, name, s.has.At)
	}
	return c.count(kind, name, s.has.At)
}

// countUpTo counts how many finished messages have an outcome (Messages), out of those up to the sequence number last
// (Of). Later ones are open.
func (c *counter) countUpTo(last int64, kind result.OutcomeKind, name string, has func(seq int64) bool) result.Outcome {
	o := result.Outcome{Kind: kind, Name: name}
	each := make([]byte, len(c.finished))
	for i, finished := range c.finished {
		each[i] = result.OutcomeUnknown
		switch seq := int64(i); {
		case !finished:
		case seq > last:
			o.Open++
		case has(seq):
			each[i] = result.OutcomeHas
			o.Messages++
			o.Of++
		default:
			each[i] = result.OutcomeLacks
			o.Of++
		}
	}
	if c.ListsEach {
		o.Each = string(each)
	}
	return o
}

// countEvents returns an outcome for each route to which a consumer has published. If a route has only untraced events,
// which name no message, the number of events stands in for that of the messages.
func (c *counter) countEvents() (all []result.Outcome) {
	if c.Published == nil {
		return nil
	}
	routes := routesOf(c.Published)
	for _, route := range slices.Sorted(maps.Keys(routes)) {
		all = append(all, c.countSightings(result.OutcomeEvent, route, routes[route]))
	}
	for _, route := range slices.Sorted(maps.Keys(c.Published.Untraced)) {
		if routes[route] == nil {
			events := int64(c.Published.Untraced[route])
			all = append(all, result.Outcome{Kind: result.OutcomeEvent, Name: route, Messages: events, Of: int64(len(c.Published.Messages)), Untraced: true})
		}
	}
	return all
}
