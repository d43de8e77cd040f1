package builtin

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
)

// This file finds the way out of a missed plan: a change that a plan does not make by itself.

// offer changes the question. A search of the changed question shows whether it helps.
type offer struct {
	sets               []string // arguments of --set
	words              []string // what each of them does, as an imperative
	freed              []string // keys whose values that search chooses
	alsoStates         string   // a key that the search chooses anyway, but a further plan would choose differently
	sizedByConcurrency []int    // as in a design
	rank               int      // the index of its last remedy in the table
}

func (o *offer) key() string {
	return fmt.Sprint(slices.Sorted(slices.Values(o.sets)), slices.Sorted(slices.Values(o.freed)), o.sizedByConcurrency)
}

// and returns two offers as one. A later value of a key replaces an earlier one.
func (o *offer) and(next *offer) offer {
	var sets, words []string
	for i, key := range keysOf(o.sets) {
		if !slices.Contains(keysOf(next.sets), key) {
			sets = append(sets, o.sets[i])
			words = append(words, o.words[i])
		}
	}

	return offer{
		sets:               append(sets, next.sets...),
		words:              append(words, next.words...),
		alsoStates:         cmp.Or(o.alsoStates, next.alsoStates),
		freed:              slices.Compact(slices.Sorted(slices.Values(slices.Concat(o.freed, next.freed)))),
		sizedByConcurrency: slices.Compact(slices.Sorted(slices.Values(slices.Concat(o.sizedByConcurrency, next.sizedByConcurrency)))),
	}
}

func keysOf(sets []string) (keys []string) {
	for _, set := range sets {
		key, _, _ := strings.Cut(set, "=")
		keys = append(keys, key)
	}
	return keys
}

func (s *search) noteOffers(r *remedy, offers ...offer) {
	for _, o := range offers {
		o.rank = slices.Index(s.remedies, r)
		s.offers = append(s.offers, o)
	}
	slices.SortStableFunc(s.offers, func(a, b offer) int { return a.rank - b.rank })
}

// maxOffers bounds the searches for a way out.
const maxOffers = 8

// wayOut is an offer that meets the objectives.
type wayOut struct {
	sets   []string // all that a further plan needs to find it
	search *search
	best   *outcome
}

// findWayOut returns the first offer of a failed search with which the objectives are met, or nil.
func findWayOut(failed *search) (way *wayOut, err error) {
	err = searchOffers(failed, func(o offer, s *search) (isDone bool) {
		if best := s.best(); best != nil && s.judge.judge(best.candidate, atFullLength).isMet() {
			way = &wayOut{sets: setsOf(&o, best.candidate), search: s, best: best}
		}
		return way != nil
	})
	return way, err
}

// searchOffers visits the search of each offer of another search, until a visit is done. It then adds to each offer those
// that its own search has called for.
func searchOffers(first *search, visit func(offer, *search) (isDone bool)) error {
	asked := first.question
	pending := slices.Clone(first.offers)
	seen := map[string]bool{(&offer{}).key(): true}
	for len(pending) > 0 && len(seen) <= maxOffers {
		o := pending[0]
		pending = pending[1:]
		if seen[o.key()] {
			continue
		}
		seen[o.key()] = true
		p, invalid := plan.WithSets(asked.original, o.sets)
		if invalid != nil { // the profile's other keys do not allow it
			continue
		}

		q := asked.withProfile(p)
		q.freed = o.freed
		d := q.firstDesign()
		d.sizedByConcurrency = o.sizedByConcurrency
		s := solve(q, d)
		if s.judge.err != nil || visit(o, s) {
			return s.judge.err
		}

		for i := range s.offers {
			pending = append(pending, o.and(&s.offers[i]))
		}
	}
	return nil
}

// setsOf returns an offer's arguments of --set, with the values of the keys that a further plan would not choose.
func setsOf(o *offer, solution *candidate) []string {
	next := *solution.question
	next.freed = nil
	next.req.KeysSetByUser = slices.Concat(next.req.KeysSetByUser, keysOf(o.sets))
	return append(slices.Clone(o.sets), solution.changes(func(s *setting) bool {
		return slices.Contains(o.freed, s.key) || s.key == o.alsoStates || next.isFixed(s.item, s.key)
	})...)
}

func offerSet(words, format string, args ...any) []offer {
	return []offer{{sets: []string{fmt.Sprintf(format, args...)}, words: []string{words}}}
}

func offerPriority(a *attempt) []offer {
	const usual = 9
	load := &a.profile.Load
	if load.PriorityOf(a.cause.class) > load.PriorityOf(a.rival) {
		return nil
	}
	return offerSet("give "+a.miss.class+" a priority", "load.classes.%d.priority=%d", a.cause.class, max(usual, load.PriorityOf(a.rival)+1))
}

// offerOwnQueue moves the class to a new item of topology.queues, which has its name.
func offerOwnQueue(a *attempt) []offer {
	name := a.miss.class
	items := slices.Clone(a.question.original.Topology.Queues)
	if len(items) == 0 {
		items = []profile.Queue{{Name: "others", Count: 1}}
	}

	var texts []string
	for _, item := range append(items, profile.Queue{Name: name, Count: 1}) {
		classes := slices.DeleteFunc(slices.Clone(item.Classes), func(class string) bool { return class == name })
		if len(texts) == len(items) {
			classes = []string{name}
		}
		texts = append(texts, queueText(&item, classes))
	}
	words := "give " + name + " a queue of its own"
	if last := len(items) - 1; a.question.isNewQueue(last) { // this offer replaces the one that has added that queue
		words = "give " + items[last].Name + " and " + name + " a queue each"
	}
	return offerSet(words, "topology.queues=[%s]", strings.Join(texts, ", "))
}

// queueText returns an item of topology.queues for --set, with other classes.
func queueText(item *profile.Queue, classes []string) string {
	keys := []string{"name: " + item.Name}
	if len(classes) > 0 {
		keys = append(keys, "classes: ["+strings.Join(classes, ", ")+"]")
	}
	if item.Count > 1 {
		keys = append(keys, fmt.Sprint("count: ", item.Count))
	}

	alone := plan.DefaultProfile()
	alone.Topology.Queues = []profile.Queue{*item}

	var workers, breaker []string
	for _, change := range alone.Changes() {
		key, isOfWorkers := strings.CutPrefix(change.Path, profile.QueuePath(0)+".workers.")
		if inner, isOfBreaker := strings.CutPrefix(key, "breaker."); isOfBreaker {
			breaker = append(breaker, inner+": "+change.Value)
		} else if isOfWorkers {
			workers = append(workers, key+": "+change.Value)
		}
	}

	if len(breaker) > 0 {
		workers = append(workers, "breaker: {"+strings.Join(breaker, ", ")+"}")
	}
	if len(workers) > 0 {
		keys = append(keys, "workers: {"+strings.Join(workers, ", ")+"}")
	}
	return "{" + strings.Join(keys, ", ") + "}"
}

// offerHigherRateLimit raises a limit of the profile to what the load needs, or else doubles it, within any quota.
func offerHigherRateLimit(a *attempt) (offers []offer) {
	const spare = 1.25
	original := a.question.original
	quota := cmp.Or(original.Workers.Service.Quota, math.Inf(1))
	raise := func(key string, current, share float64) {
		limit := plan.RoundedUp(spare * a.attemptRate(max(1, share*a.profile.Load.Rate)) / messagesPerCall(a.profile))
		if limit <= current {
			limit = 2 * current
		}
		if current > 0 && current < quota {
			value := format.Exact(min(quota, limit))
			offers = append(offers, offerSet("raise the rate limit to "+value, "%s=%s", key, value)...)
		}
	}

	raise(rateLimitKey, original.Workers.RateLimit, 1)
	if hasQueues(original) {
		raise(keyOfItem(original, a.item, rateLimitKey), workersOf(original, a.item).RateLimit, shareOfQueue(original, a.item))
	}
	return offers
}

func offerLargerBatch(a *attempt) []offer {
	size := a.profile.Workers.Batch.Size
	if size == 0 {
		return nil
	}
	return offerSet(fmt.Sprint("use batches of ", 2*size), "%s=%d", batchSizeKey, 2*size)
}

func offerConcurrency(a *attempt) []offer {
	if !a.question.isFixed(a.item, countKey) || a.question.isFixed(a.item, concurrencyKey) {
		return nil
	}
	return []offer{{freed: []string{concurrencyKey}, sizedByConcurrency: []int{a.item}}}
}

// offerShorterOutage lets the retries give up a part of the outage that they survive today.
func offerShorterOutage(a *attempt) []offer {
	if a.req.Outage > 0 {
		return nil
	}
	return []offer{{freed: []string{tiersKey}, alsoStates: attemptsKey}}
}
