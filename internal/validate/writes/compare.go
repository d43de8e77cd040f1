package writes

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Meaning is what a difference means.
type Meaning uint8

// The meanings. Only the first two are proof of a defect.
const (
	Duplicate Meaning = iota // an effect was repeated
	Missing                  // an effect is missing
	Unlisted                 // the user has not said whether the kind is an effect
	Unstable                 // the kind also differs between reference runs, or the service was still writing it
)

// Difference is a kind that a drill wrote differently from its reference run.
type Difference struct {
	Kind    Kind
	Meaning Meaning
	More    bool    // the drill wrote more
	Seqs    []int64 // the messages concerned; nil if only the totals differ
	// Writes and ReferenceWrites count the written rows in the drill and in its reference run: those of the first
	// message, or all.
	Writes, ReferenceWrites int64
}

// Verdict is the result of a comparison.
type Verdict struct {
	Differences []Difference
	// Unknown is why some writes could not be compared, or "".
	Unknown string
	// LossKnown means that the reference run tells which of the absent messages are lost. The others, Ignored, write
	// nothing in a reference run either.
	LossKnown bool
	Ignored   []int64
}

// comparison is the state of Compare.
type comparison struct {
	Verdict
	drill, reference, reversed *Tally
	absent                     map[int64]bool
}

// Compare judges the tally of a drill. absent are the messages that neither a commit names nor a queue
// holds. reversed may be nil. It is needed only if something differs, and without it decided is then false.
func Compare(drill, reference, reversed *Tally, absent []int64) (v Verdict, decided bool) {
	c := &comparison{drill: drill, reference: reference, reversed: reversed, absent: map[int64]bool{}}
	if !c.run(absent) {
		return Verdict{}, false
	}
	return c.Verdict, true
}

func (c *comparison) run(absent []int64) (decided bool) {
	for _, seq := range absent {
		if c.reference.Named[seq] == nil && !c.reference.unfinished[seq] {
			c.Ignored = append(c.Ignored, seq)
		} else {
			c.absent[seq] = true
		}
	}
	c.LossKnown = len(c.absent) == 0
	if !c.LossKnown {
		if c.reversed == nil {
			return false
		}
		c.LossKnown = c.namesAlike() && c.waitedLongEnough() && !slices.ContainsFunc(absent, func(seq int64) bool { return c.reference.unfinished[seq] })
	}
	c.Unknown = c.blindSpot()
	if c.drill.Overflow || c.reference.Overflow {
		return true
	}
	for _, k := range kindsOf(c.drill, c.reference) {
		if !c.judge(k) {
			return false
		}
	}
	return true
}

// namesAlike reports whether the order of the messages has no bearing on which of them write.
func (c *comparison) namesAlike() bool {
	return maps.EqualFunc(c.reference.Named, c.reversed.Named, func(_, _ *Span) bool { return true })
}

// waitedLongEnough reports whether the drill gave the service the time that its later commits take in a
// reference run.
func (c *comparison) waitedLongEnough() bool {
	return c.reference.QuietTime() == minQuiet || len(c.drill.Busy) > 0 || c.drill.Quiet >= c.reference.QuietTime()/2
}

// blindSpot returns why equal amounts would not show that the effects are equal, or "".
func (c *comparison) blindSpot() string {
	rules, kinds := c.drill.Rules, kindsOf(c.reference)
	blind := slices.DeleteFunc(slices.Concat(slices.Sorted(maps.Keys(c.drill.Blind)), slices.Sorted(maps.Keys(c.reference.Blind))), rules.IgnoresTable)
	switch {
	case c.drill.Overflow || c.reference.Overflow:
		return fmt.Sprintf("the service wrote more than %d tables or %d columns", MaxTables, MaxKinds)
	case len(blind) > 0:
		return "the updates of " + blind[0] + " do not show what they changed; create the table before the service is ready, or with replica identity full, or list it in service.writes.ignore"
	case len(kinds) == 0:
		return "the service wrote nothing in the reference run"
	}
	for _, entry := range rules.Effects {
		if !slices.ContainsFunc(kinds, func(k Kind) bool { return listed([]string{entry}, k.Name()) || listed([]string{entry}, k.Table) }) {
			return fmt.Sprintf("service.writes.effects has %s, which the reference run did not write; it wrote %s", entry, namesOf(kinds))
		}
	}
	return ""
}

func namesOf(kinds []Kind) string {
	const maxListed = 10
	var names []string
	for _, k := range kinds[:min(len(kinds), maxListed)] {
		names = append(names, k.Name())
	}
	return strings.Join(slices.Compact(names), ", ")
}

// judge records how a kind differs.
func (c *comparison) judge(k Kind) (decided bool) {
	if c.drill.Blind[k.Table] || c.reference.Blind[k.Table] {
		return true
	}
	p := pair{got: c.drill, want: c.reference, kind: k, absent: c.absent}
	found := p.differences(Amount.Equals)
	if len(found) == 0 {
		return true
	}
	if found[0].Seqs == nil && !p.hasSameMessages() {
		if c.Unknown == "" {
			c.Unknown = "the commits that write " + k.Name() + " do not each name one message, and some messages were not applied, so the totals say nothing"
		}
		return true
	}
	if c.reversed == nil {
		return false
	}
	references := pair{got: c.reversed, want: c.reference, kind: k}
	stable := len(references.differences(Amount.Equals)) == 0
	if !stable && p.alikeApartFromOrder(c.reversed) {
		return true
	}
	for _, d := range found {
		d.Meaning = c.meaning(&d, stable)
		c.Differences = append(c.Differences, d)
	}
	return true
}

// meaning returns what a difference means. stable is set if the reversed run wrote its kind as the reference run did.
func (c *comparison) meaning(d *Difference, stable bool) Meaning {
	switch busy := slices.Contains(slices.Concat(c.drill.Busy, c.reference.Busy, c.reversed.Busy), d.Kind); {
	case !stable || busy || !d.More && !c.waitedLongEnough():
		return Unstable
	case !c.isEffect(d.Kind):
		return Unlisted
	case d.More:
		return Duplicate
	default:
		return Missing
	}
}

// isEffect reports whether the user has listed a kind. A table stands for its rows, and for its columns only
// if a reference run adds no row and removes none: next to rows, a column may well count revisions.
func (c *comparison) isEffect(k Kind) bool {
	effects := c.drill.Rules.Effects
	hasRows := len(c.reference.Amounts[Kind{Table: k.Table}])+len(c.reference.Amounts[Kind{Table: k.Table, Deletes: true}]) > 0
	return listed(effects, k.Name()) || listed(effects, k.Table) && !hasRows
}
