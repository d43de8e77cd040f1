// Package values finds what a change of a service stores or publishes differently. A [Series] compares the runs of
// each pair of a gate, which had the same messages. Package rows says which values are equal.
//
// As in package rows, "want" is the run of the base, and "got" the run that is compared with it. A loss is a value of
// want that got has changed or lacks. The writers of a table or row are the messages that changed it. Published events
// are compared like rows, with a table for each route. Whether a message wrote a table at all is its outcome, which the
// gate judges without this package.
//
// Invariants: a change is proven only if three pairs with one seed have it in the same rows, the runs of the base
// agree, and the order of the commits does not explain it. What was left out is named. Only Change.Example has
// the values of a row, and it is not saved.
package values

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"spillway/internal/validate/rows"
)

// Findings are what the pairs so far have shown.
type Findings struct {
	Compared  []string `json:"compared"` // tables and routes
	Omitted   []string `json:"omitted"`
	Entangled []string `json:"entangled"` // tables that a pair could not compare, since they mix in orders that only one side applied
	Added     []string `json:"added"`
	Changed   []Change `json:"changed"`
}

// Change is a column, a path or a set of rows in which the candidate differs from the base.
type Change struct {
	Name       string `json:"name"`
	Proof      Proof  `json:"proof"`
	Rows       int    `json:"rows"`
	Of         int    `json:"of"`
	IsWholeRow bool   `json:"whole_row"` // see rows.Field
	IsGone     bool   `json:"gone"`
	InEvents   bool   `json:"in_events"`
	IsEffect   bool   `json:"effect,omitempty"` // service.writes.effects lists it
	Example    string `json:"-"`
}

// weight ranks the changes with one name by their number of rows. In a tie, a missing value outranks a changed one.
func (c *Change) weight() int {
	if c.IsGone {
		return 2*c.Rows + 1
	}
	return 2 * c.Rows
}

// Proof is how well a change is established.
type Proof string

// The proofs.
const (
	Unrepeated Proof = "unrepeated" // a further pair did not have it in the same rows
	Reordered  Proof = "reordered"  // it has repeated, but only where the sides committed in different orders
	Suspected  Proof = "suspected"  // a further pair with the same seed will tell
	Erratic    Proof = "erratic"    // every pair has it, but in other rows, while the runs of the base agree
	Proven     Proof = "proven"
)

func (p Proof) strength() int {
	return slices.Index([]Proof{Unrepeated, Reordered, Suspected, Erratic, Proven}, p)
}

// NeedsRepeat reports whether the next pair should have the seed of the last.
func (f *Findings) NeedsRepeat() bool {
	return slices.ContainsFunc(f.Changed, func(c Change) bool { return c.Proof == Suspected })
}

// IsIncomplete reports whether the rows, or those of a table that messages write, could not be compared.
func (f *Findings) IsIncomplete() bool {
	return slices.Contains(f.Omitted, AllRows) || slices.ContainsFunc(f.Entangled, func(table string) bool { return !slices.Contains(f.Compared, table) })
}

const (
	pairsToProve = 3
	// If both sides deviate by chance, at most 0.4 % of the series see a deviation in this many runs of the candidate
	// and in no run of the base.
	pairsForErratic = 4
	// If this many rows keep their value although the base's runs differ in commit order, that order does not decide it.
	minRowsDespiteOrder = 5
	// A field that has been a suspect this many times is not investigated again.
	maxSuspicions = 2
)

// Series compares pairs. The zero value has had none. To resume one, set Findings.
type Series struct {
	Findings

	seed       uint64
	base       *Run // of the last pair
	suspects   map[rows.Field]*suspect
	varying    map[rows.Field]bool // between runs of the base
	suspicions map[rows.Field]int
}

// suspect is a loss (a value of the base that the candidate lacks) that every pair with the
// current seed has had. Its Rows are those that all of them have.
type suspect struct {
	loss
	pairs int
	// These fields rule out the commit order as the cause; see comparison.isReordered.
	unexplained  int             // the pairs that differed in a row whose writers were not reordered
	inOrder      map[string]bool // by row: it differed in some pair, although its writers were not reordered
	despiteOrder map[string]bool // by row: two runs of the base agreed, although its writers were reordered
}

// Add compares a pair. successors has the new name of each table that the change renames.
func (s *Series) Add(seed uint64, base, change *Run, successors map[string]string) {
	if s.varying == nil {
		s.varying = map[rows.Field]bool{}
		s.suspicions = map[rows.Field]int{}
	}
	base = base.withNames(successors)
	betweenBases := &comparison{}
	if s.base != nil && seed == s.seed {
		betweenBases = compare(base, s.base)
		for _, l := range slices.Concat(betweenBases.losses, compare(s.base, base).losses) {
			s.varying[l.Field] = true
			s.Omitted = append(s.Omitted, l.Name)
		}
	} else {
		s.suspects = map[rows.Field]*suspect{}
	}
	s.seed = seed
	s.base = base
	pair := compare(change, base)
	s.Compared = union(s.Compared, pair.compared)
	s.Added = union(s.Added, pair.added)
	s.Entangled = union(s.Entangled, pair.entangled)
	s.Omitted = union(s.Omitted, slices.Concat(pair.omitted, pair.entangled))
	s.judgeLosses(pair, betweenBases)
}

func (s *Series) judgeLosses(pair, betweenBases *comparison) {
	s.Changed = slices.DeleteFunc(slices.Clone(s.Changed), func(c Change) bool { return c.Proof == Suspected })
	lostRows := map[rows.Field]map[string][]int64{}
	for _, l := range pair.losses {
		lostRows[l.Field] = l.Rows
		if s.suspects[l.Field] == nil && s.suspicions[l.Field] < maxSuspicions {
			s.suspicions[l.Field]++
			s.suspects[l.Field] = &suspect{loss: l, inOrder: map[string]bool{}, despiteOrder: map[string]bool{}}
		}
	}
	maps.DeleteFunc(s.suspects, func(f rows.Field, _ *suspect) bool { return s.varying[f] })
	for field, x := range s.suspects {
		proof := Suspected
		if !slices.Contains(pair.entangled, x.table) { // otherwise the pair says nothing
			proof = x.addPair(lostRows[field], pair, betweenBases)
		}
		s.Changed = append(s.Changed, Change{plainName(x.Name), proof, x.Count, x.Of, x.IsWholeRow, x.IsGone, x.inEvents, pair.isEffect(&x.loss), x.Example})
		if proof != Suspected {
			delete(s.suspects, field)
		}
	}
	slices.SortStableFunc(s.Changed, func(a, b Change) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), b.Proof.strength()-a.Proof.strength(), b.weight()-a.weight())
	})
	s.Changed = slices.CompactFunc(s.Changed, func(a, b Change) bool { return a.Name == b.Name })
}

// addPair adds the rows in which a further pair differs.
func (x *suspect) addPair(lost map[string][]int64, pair, betweenBases *comparison) Proof {
	x.pairs++
	if slices.ContainsFunc(slices.Collect(maps.Values(lost)), func(writers []int64) bool { return !pair.isReordered(writers) }) {
		x.unexplained++
	}
	inOrder := 0
	despiteOrder := 0
	for id, writers := range x.Rows {
		if _, repeats := lost[id]; !repeats {
			delete(x.Rows, id)
			continue
		}
		x.inOrder[id] = x.inOrder[id] || !pair.isReordered(writers)
		if x.inOrder[id] {
			inOrder++
		}
		x.despiteOrder[id] = x.despiteOrder[id] || betweenBases.isReordered(writers)
		if x.despiteOrder[id] {
			despiteOrder++
		}
	}
	noCommonRow := len(x.Rows) == 0
	switch {
	case noCommonRow && x.unexplained < x.pairs:
		return Unrepeated
	case noCommonRow && x.pairs >= pairsForErratic:
		return Erratic
	case noCommonRow, x.pairs < pairsToProve:
		return Suspected
	case x.IsEverywhere, inOrder > 0, despiteOrder >= minRowsDespiteOrder, betweenBases.isSum(&x.loss):
		return Proven // the order of commits cannot explain it
	default:
		return Reordered
	}
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// plainName returns a name that fits into a commit trailer.
func plainName(name string) string {
	return strings.TrimSpace(strings.Map(func(r rune) rune {
		if r == ';' || r < ' ' {
			return '?'
		}
		return r
	}, name))
}
