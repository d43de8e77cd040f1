//go:build servers

package generated

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	"spillway/internal/profile"
)

// This file draws the services whose events overtake each other, or whose handlers run side by side. Their
// statements have further placeholders for a message's CART and VERSION, and for the value that it has SEEN.

// The patterns.
const (
	everyEvent    = "every event"    // each event of a cart adds to it
	newestWins    = "newest wins"    // an event replaces an older version
	history       = "history"        // the same, with a row for each event that it has applied
	previousValue = "previous value" // the same, and the row keeps the value that was replaced
	balance       = "balance"        // threads add to shared rows
	credit        = "credit"         // threads refuse an overdraft without a lock, so a deposit may commit first
)

// The defects.
const (
	watermark  = "watermark"   // it takes a late event for a duplicate
	noGuard    = "no guard"    // a late event overwrites a newer one
	lostUpdate = "lost update" // it reads a row without a lock, and writes it
)

var raceDefects = map[string][]string{
	everyEvent:    {sound, sound, sound, watermark, watermark, repeat, skip},
	newestWins:    {sound, noGuard},
	history:       {sound, noGuard},
	previousValue: {sound, noGuard},
	balance:       {sound, sound, lostUpdate, lostUpdate, repeat},
	credit:        {sound},
}

// A cart has three events, which are openCarts messages apart.
const versions, openCarts = 3, 5

func cartOf(m int64) int64    { return m/(versions*openCarts)*openCarts + m%openCarts }
func versionOf(m int64) int64 { return 1 + m%(versions*openCarts)/openCarts }

func (s service) hasThreads() bool { return s.Pattern == balance || s.Pattern == credit }
func (s service) hasCarts() bool   { return raceDefects[s.Pattern] != nil && !s.hasThreads() }

func drawRacingService(r *rand.Rand) service {
	s := drawService(r)
	s.Pattern = pick(r, slices.Sorted(maps.Keys(raceDefects)))
	s.Defect = pick(r, raceDefects[s.Pattern])
	s.OnWire = r.IntN(3) > 0
	if s.Pattern == credit || s.Type == "bytea" { // bytes that are appended in another sequence are another value
		s.Type = "int"
	}
	if !s.hasCarts() {
		return s
	}
	if s.Pattern != everyEvent && r.IntN(2) == 0 { // the version makes it idempotent
		s.WithoutInbox = true
		s.Noise = "last id"
	}
	if r.IntN(3) > 0 { // the user has answered the question
		s.LateEvents = s.intendedLateEvents()
	}
	return s
}

// intendedLateEvents returns what the author of a service with carts would set.
func (s service) intendedLateEvents() string {
	if s.Pattern == everyEvent {
		return profile.LateEventsApply
	}
	return profile.LateEventsSkip
}

// racingStatements returns the effect of one message.
func (s service) racingStatements() []string {
	typ := columnTypes[s.Type]
	noise := noises[s.Noise]
	stepFrom := func(value string) string { return fmt.Sprintf("(select %s from (select %s v) s)", typ.step, value) }
	switch {
	case s.Pattern == credit:
		const amount = "(case when X % 2 = 1 then X else -2 * X end)"
		return []string{fmt.Sprintf("update t set v = v + %[1]s, noise = %[2]s where k = SKU and least(v, SEEN::int) + %[1]s >= 0", amount, noise)}
	case s.Defect == lostUpdate:
		return []string{fmt.Sprintf("update t set v = %s, noise = %s where k = SKU", stepFrom("SEEN::"+typ.sql), noise)}
	case s.Pattern == balance:
		return []string{fmt.Sprintf("update t set v = %s, noise = %s where k = SKU", typ.step, noise)}
	}
	isNewer := "version < VERSION"
	if s.Defect == noGuard || (s.Pattern == everyEvent && s.Defect != watermark) {
		isNewer = "true"
	}
	set := "v = " + stepFrom(s.zero())
	switch s.Pattern {
	case everyEvent:
		set = "v = " + typ.step
	case previousValue:
		set += ", previous = v"
	}
	update := fmt.Sprintf("update t set %s, version = greatest(version, VERSION), noise = %s where k = CART and %s", set, noise, isNewer)
	if s.Pattern == history {
		update = "with applied as (" + update + " returning k) insert into parent (k) select k || ' version ' || VERSION from applied"
	}
	return []string{fmt.Sprintf("insert into t (k, v) select CART, %s where not exists (select from t where k = CART)", s.zero()), update}
}

// drawRacingDrill returns the case of a seed with n messages, at least one cart's worth. Retries make events late.
func drawRacingDrill(r *rand.Rand, n int) drill {
	d := drill{service: drawRacingService(r), size: n, parked: -1}
	for i := range n + n/3 {
		e := effect{sku: r.IntN(5), amount: 1 + r.IntN(5), message: int64(i)}
		if d.hasCarts() && d.Pattern != everyEvent { // so that the last one shows
			e.amount = 1 + i
		}
		d.messages = append(d.messages, e)
	}
	victim := int64(r.IntN(2 * openCarts)) // it has a newer event
	order := d.delayed(r, victim)
	if parked := pick(r, order); r.IntN(5) == 0 && cartOf(parked) != cartOf(victim) {
		d.parked = parked
		order = slices.DeleteFunc(order, func(m int64) bool { return m == parked })
	}
	for _, m := range order {
		d.deliveries = append(d.deliveries, delivery{message: m, effect: &d.messages[m]})
	}
	last := &d.deliveries[len(d.deliveries)-1] // the victim's
	if d.hasThreads() {
		race(r, d.deliveries)
		last.effect.sku = d.deliveries[len(d.deliveries)-2].effect.sku
		last.readsEarly = true
	}
	if d.Defect == skip {
		last.effect = nil
	}
	d.redeliver(r, order, victim)
	return d
}

// delayed returns the order in which the messages are handled. Some are retried, and the victim comes last.
func (d *drill) delayed(r *rand.Rand, victim int64) (order []int64) {
	handledAt := map[int64]float64{}
	for m := range int64(d.size) {
		handledAt[m] = float64(m) + 4*r.Float64()
		if r.IntN(6) == 0 {
			handledAt[m] += 3 * openCarts * r.Float64()
		}
		order = append(order, m)
	}
	handledAt[victim] = float64(10 * d.size)
	slices.SortFunc(order, func(a, b int64) int { return cmp.Compare(handledAt[a], handledAt[b]) })
	return order
}

// race lets some deliveries read their row before the previous one has committed.
func race(r *rand.Rand, deliveries []delivery) {
	for i := 1; i < len(deliveries); i++ {
		deliveries[i].readsEarly = r.IntN(3) == 0
	}
}

// handleConcurrently is what threads make of a reference run: they race, and commit some neighbours in reverse.
func handleConcurrently(r *rand.Rand, deliveries []delivery) {
	for i := 1; i < len(deliveries); i += 2 {
		if r.IntN(3) == 0 {
			deliveries[i-1], deliveries[i] = deliveries[i], deliveries[i-1]
		}
	}
	race(r, deliveries)
}
