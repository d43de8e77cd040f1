package builtin

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan/solve"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
)

// This file finds the way out of a missed plan: a change that a plan does not make by itself.

// offer changes the question. A search of the changed question shows whether it helps.
type offer struct {
	sets               []string // arguments of --set
	words              []string // what each of them does, as an imperative; "" if it only follows from another
	freed              []string // keys whose values that search chooses
	alsoStates         string   // a key that the search chooses anyway, but a further plan would choose differently
	sizedByConcurrency []int    // as in a design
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

// maxOffers bounds the searches for a way out.
const maxOffers = 8

// wayOut is an offer that meets the objectives.
type wayOut struct {
	sets     []string // all that a further plan needs to find it
	settings *candidate
	verdict  *model.Verdict
}

// findWayOut returns the first offer of a failed search with which the objectives are met, or nil.
func findWayOut(asked *question, failed *solve.Search) (way *wayOut, err error) {
	err = searchOffers(asked, failed, func(o offer, q *question, s *solve.Search) (isDone bool, err error) {
		best, err := s.Best()
		if best == nil {
			return false, err
		}
		if best, err = withSmallestPool(q, s, best); err != nil {
			return false, err
		}

		v, err := s.Verdict(best.Settings, model.Final)
		if err == nil && v.IsMet() {
			c := q.configure(best.Design, best.Sizes)
			way = &wayOut{sets: setsOf(&o, c), settings: c, verdict: v}
		}
		return way != nil, err
	})
	return way, err
}

// searchOffers visits the search of each offer of another search, until a visit is done. It then adds to each offer those
// that its own search has called for.
func searchOffers(asked *question, first *solve.Search, visit func(offer, *question, *solve.Search) (isDone bool, err error)) error {
	pending := offersOf(asked, first)
	seen := map[string]bool{(&offer{}).key(): true}
	for len(pending) > 0 && len(seen) <= maxOffers {
		o := pending[0]
		pending = pending[1:]
		if seen[o.key()] {
			continue
		}
		seen[o.key()] = true

		p, invalid := model.WithSets(asked.original, o.sets)
		if invalid != nil { // the profile's other keys do not allow it
			continue
		}
		q, invalid := asked.withProfile(p)
		if invalid != nil { // nor do the conditions of a scenario
			continue
		}
		q.freed = o.freed
		d := q.firstDesign()
		d.SizedByConcurrency = o.sizedByConcurrency

		s, err := search(q, d)
		if err != nil {
			return err
		}
		if isDone, err := visit(o, q, s); isDone || err != nil {
			return err
		}
		for _, next := range offersOf(q, s) {
			pending = append(pending, o.and(&next))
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
		return slices.Contains(o.freed, s.key) || s.key == o.alsoStates || next.IsFixed(s.item, s.key)
	})...)
}

func offerSet(words, format string, args ...any) []offer {
	return []offer{{sets: []string{fmt.Sprintf(format, args...)}, words: []string{words}}}
}

func offerPriority(a *obstacle) []offer {
	const usual = 9
	load := &a.Profile.Load
	if load.PriorityOf(a.ClassIndex) > load.PriorityOf(a.Rival) {
		return nil
	}
	return offerSet("give "+a.Class+" a priority", "load.classes.%d.priority=%d", a.ClassIndex, max(usual, load.PriorityOf(a.Rival)+1))
}

// offerOwnQueue moves the class to a new item of topology.queues, which has its name. If it waits behind the rate limit of
// another class, that one moves, and keeps its limit.
func offerOwnQueue(a *obstacle) []offer {
	name := a.Class
	if a.WaitsBehindLimit() {
		name = a.Profile.Load.Classes[a.Rival].Name
	}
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

	alone := model.DefaultProfile()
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
func offerHigherRateLimit(a *obstacle) (offers []offer) {
	const spare = 1.25
	original := a.question.original
	quota := cmp.Or(original.Workers.Service.Quota, math.Inf(1))
	raise := func(key string, current, share float64) {
		limit := model.RoundedUp(spare * a.AttemptRate(max(1, share*a.Profile.Load.Rate)) / workermodel.MessagesPerCall(a.Profile))
		if limit <= current {
			limit = 2 * current
		}
		if current > 0 && current < quota {
			value := format.Exact(min(quota, limit))
			offers = append(offers, offerSet("raise the rate limit to "+value, "%s=%s", key, value)...)
		}
	}

	raise(model.RateLimitKey, original.Workers.RateLimit, 1)
	if workermodel.HasQueues(original) {
		raise(workermodel.KeyOfItem(original, a.Item, model.RateLimitKey), workermodel.WorkersOf(original, a.Item).RateLimit, workermodel.ShareOfQueue(original, a.Item))
	}
	return offers
}

func offerLargerBatch(a *obstacle) []offer {
	size := a.Profile.Workers.Batch.Size
	if size == 0 {
		return nil
	}
	return offerSet(fmt.Sprint("use batches of ", 2*size), "%s=%d", "workers.batch.size", 2*size)
}

func offerConcurrency(a *obstacle) []offer {
	if !a.question.IsFixed(a.Item, model.CountKey) || a.question.IsFixed(a.Item, model.ConcurrencyKey) {
		return nil
	}
	return []offer{{freed: []string{model.ConcurrencyKey}, sizedByConcurrency: []int{a.Item}}}
}

// offerShorterOutage lets the retries give up a part of the outage that they survive today.
func offerShorterOutage(a *obstacle) []offer {
	if a.Scenario.Outage > 0 {
		return nil
	}
	return []offer{{freed: []string{model.TiersKey}, alsoStates: model.AttemptsKey}}
}

// offersOf returns what a search has called for but not taken, the smallest change first.
func offersOf(q *question, s *solve.Search) (offers []offer) {
	byRemedy := map[solve.Remedy]func(*obstacle) []offer{
		solve.LongerTimeout:          offerLongerTimeout,
		solve.LongerHandlerTimeout:   func(a *obstacle) []offer { return offerLongerHandlerTimeout(a.Model, someCalls) },
		solve.RetriesInTiers:         func(a *obstacle) []offer { return offerTiers(a.question.original) },
		solve.Priority:               offerPriority,
		solve.OwnQueue:               offerOwnQueue,
		solve.HigherRateLimit:        offerHigherRateLimit,
		solve.LargerBatch:            offerLargerBatch,
		solve.ConcurrencyBesideCount: offerConcurrency,
		solve.ShorterSurvivedOutage:  offerShorterOutage,
	}

	for _, call := range slices.SortedStableFunc(slices.Values(s.Untaken), func(a, b solve.Call) int { return cmp.Compare(a.Remedy, b.Remedy) }) {
		if key := call.Remedy.Key(); key != "" { // the user has set it
			offers = append(offers, offer{freed: []string{key}})
		} else {
			offers = append(offers, byRemedy[call.Remedy](obstacleOf(q, &call.Obstacle))...)
		}
	}
	return offers
}
