package writes

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Twins provides the calm runs that a drill is compared with.
type Twins interface {
	// Twin returns the tally of a calm run of the first n messages, or of more if it is AllOwned.
	Twin(n int64) (*Tally, error)
	// Control returns the tally of the twin's messages in reverse order.
	Control(twin *Tally) (*Tally, error)
}

// Pairing connects a run to the others of its drills.
type Pairing struct {
	Twins    Twins        // nil for a calm run
	Record   func(*Tally) // receives the tally of a calm run if all its commits were read; may be nil
	Reversed int64        // see NewNames
	Refuses  bool         // under steady load, the service left some messages without an effect
}

// Outcome is what a difference means.
type Outcome uint8

// The outcomes. Only the first two are proof of a defect.
const (
	Duplicate Outcome = iota // an effect was repeated
	Missing                  // an effect is missing
	Unlisted                 // the user has not said whether the kind is an effect
	Unstable                 // the kind also differs between calm runs, or the service was still writing it
)

// Difference is a kind that a drill wrote differently from its twin.
type Difference struct {
	Kind    Kind
	Outcome Outcome
	More    bool    // the drill wrote more
	Seqs    []int64 // the messages concerned; nil if only the totals differ
	// Writes and CalmWrites count the written rows in the drill and in its twin: those of the first
	// message, or all.
	Writes, CalmWrites int64
}

// Verdict is the result of a comparison.
type Verdict struct {
	Differences []Difference
	// Unknown is why some writes could not be compared, or "".
	Unknown string
	// LossKnown means that the twin tells which of the absent messages are lost. The others, Ignored, write
	// nothing in a calm run either.
	LossKnown bool
	Ignored   []int64
}

// comparison is the state of Compare.
type comparison struct {
	Verdict
	drill, twin, control *Tally
	twins                Twins
	absent               map[int64]bool
}

// Compare judges the tally of a drill. absent are the messages that neither a commit names nor a queue
// holds. The control runs only if something differs.
func Compare(drill *Tally, absent []int64, twins Twins) (Verdict, error) {
	twin, err := twins.Twin(drill.Messages)
	if err != nil {
		return Verdict{}, fmt.Errorf("the calm run failed: %w", err)
	}
	c := &comparison{drill: drill, twin: twin, twins: twins, absent: map[int64]bool{}}
	if err := c.run(absent); err != nil {
		return Verdict{}, fmt.Errorf("the calm run in reverse order failed: %w", err)
	}
	return c.Verdict, nil
}

func (c *comparison) run(absent []int64) error {
	for _, seq := range absent {
		if c.twin.named[seq] == nil && !c.twin.unfinished[seq] {
			c.Ignored = append(c.Ignored, seq)
		} else {
			c.absent[seq] = true
		}
	}
	if c.LossKnown = len(c.absent) == 0; !c.LossKnown {
		if err := c.needControl(); err != nil {
			return err
		}
		c.LossKnown = c.namesAlike() && c.waitedLongEnough() && !slices.ContainsFunc(absent, func(seq int64) bool { return c.twin.unfinished[seq] })
	}
	if c.Unknown = c.blindSpot(); c.drill.overflow || c.twin.overflow {
		return nil
	}
	for _, k := range kindsOf(c.drill, c.twin) {
		if err := c.judge(k); err != nil {
			return err
		}
	}
	return nil
}

func (c *comparison) needControl() (err error) {
	if c.control == nil {
		c.control, err = c.twins.Control(c.twin)
	}
	return err
}

// namesAlike reports whether the order of the messages has no bearing on which of them write.
func (c *comparison) namesAlike() bool {
	return maps.EqualFunc(c.twin.named, c.control.named, func(_, _ *span) bool { return true })
}

// waitedLongEnough reports whether the drill gave the service the time that its later commits take in a
// calm run.
func (c *comparison) waitedLongEnough() bool {
	return c.twin.patience() == minQuiet || len(c.drill.busy) > 0 || c.drill.quiet >= c.twin.patience()/2
}

// blindSpot returns why equal amounts would not show that the effects are equal, or "".
func (c *comparison) blindSpot() string {
	rules, kinds := c.drill.rules, kindsOf(c.twin)
	blind := slices.DeleteFunc(slices.Concat(slices.Sorted(maps.Keys(c.drill.blind)), slices.Sorted(maps.Keys(c.twin.blind))), rules.IgnoresTable)
	switch {
	case c.drill.overflow || c.twin.overflow:
		return fmt.Sprintf("the service wrote more than %d tables or %d columns", maxTables, maxKinds)
	case len(blind) > 0:
		return "the updates of " + blind[0] + " do not show what they changed; create the table before the service is ready, or with replica identity full, or list it in service.writes.ignore"
	case len(kinds) == 0:
		return "the service wrote nothing in the calm run"
	}
	for _, entry := range rules.Effects {
		if !slices.ContainsFunc(kinds, func(k Kind) bool { return listed([]string{entry}, k.Name()) || listed([]string{entry}, k.Table) }) {
			return fmt.Sprintf("service.writes.effects has %s, which the calm run did not write; it wrote %s", entry, namesOf(kinds))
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
func (c *comparison) judge(k Kind) error {
	if c.drill.blind[k.Table] || c.twin.blind[k.Table] {
		return nil
	}
	p := pair{got: c.drill, want: c.twin, kind: k, absent: c.absent}
	found := p.differences(amount.equals)
	if len(found) == 0 {
		return nil
	}
	if found[0].Seqs == nil && !p.hasSameMessages() {
		if c.Unknown == "" {
			c.Unknown = "the commits that write " + k.Name() + " do not each name one message, and some messages were not applied, so the totals say nothing"
		}
		return nil
	}
	if err := c.needControl(); err != nil {
		return err
	}
	calm := pair{got: c.control, want: c.twin, kind: k}
	stable := len(calm.differences(amount.equals)) == 0
	if !stable && p.alikeApartFromOrder(c.control) {
		return nil
	}
	for _, d := range found {
		d.Outcome = c.outcome(&d, stable)
		c.Differences = append(c.Differences, d)
	}
	return nil
}

// outcome returns what a difference means. stable is set if the control wrote its kind as the twin did.
func (c *comparison) outcome(d *Difference, stable bool) Outcome {
	switch busy := slices.Contains(slices.Concat(c.drill.busy, c.twin.busy, c.control.busy), d.Kind); {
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
// if a calm run adds no row and removes none: next to rows, a column may well count revisions.
func (c *comparison) isEffect(k Kind) bool {
	effects := c.drill.rules.Effects
	hasRows := len(c.twin.amounts[Kind{Table: k.Table}])+len(c.twin.amounts[Kind{Table: k.Table, Deletes: true}]) > 0
	return listed(effects, k.Name()) || listed(effects, k.Table) && !hasRows
}
