package rows

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
)

// field has the values of one fieldID on both sides of a comparison.
type field struct {
	fieldID
	cells []cell // of the items that have it, in their order

	names      bool // some of its values name a message
	identifies bool
	isEffect   bool
	rank       int
}

// cell is a field of one item.
type cell struct {
	*item
	atoms []atom
}

func (f *field) all(test func(atom) bool) bool {
	return !slices.ContainsFunc(f.cells, func(c cell) bool {
		return slices.ContainsFunc(c.atoms, func(a atom) bool { return !test(a) })
	})
}

// distinct returns the texts on each side.
func (f *field) distinct() (got, want map[string]bool) {
	sides := map[bool]map[string]bool{true: {}, false: {}}
	for _, c := range f.cells {
		for _, a := range c.atoms {
			sides[c.ofGot][a.text] = true
		}
	}
	return sides[true], sides[false]
}

// equality is how the values of a field are compared. The zero value wants identical texts.
type equality struct {
	masksUUIDs bool    // a UUID that only one run has equals any other such
	maxError   float64 // relative, for floating-point numbers
	scale      float64 // for times that move with their run: units per second
}

func (e equality) isExact() bool { return e.maxError == 0 && e.scale == 0 }

// The relative errors that the order of additions explains.
const maxErrorOfDouble, maxErrorOfReal = 1e-9, 1e-4

// usualEquality returns how a field is compared until reference runs show that it needs a weaker equality.
func (t *table) usualEquality(f *field) equality {
	typ := strings.TrimSuffix(t.schema.Columns[f.column].Type, "[]")
	switch {
	case f.part == times:
		got, want := f.distinct()
		for text := range got {
			if want[text] { // so they do not move with the run
				return equality{}
			}
		}
		return equality{scale: 1}
	case f.part != content || typ == "numeric" || f.identifies || !f.all(func(a atom) bool { return a.isNumber }):
		return equality{}
	case typ == "real":
		return equality{maxError: maxErrorOfReal}
	case typ == "double precision" || !f.all(func(a atom) bool { return isInteger(a) || !longFraction.MatchString(a.text) }):
		return equality{maxError: maxErrorOfDouble}
	default:
		return equality{}
	}
}

// mismatch has the cells of a field in a group whose two sides differ.
type mismatch struct {
	group     int
	got, want []cell
}

// mismatches compares a field within each group.
func (t *table) mismatches(f *field, e equality) (found []mismatch) {
	groups := map[int]*mismatch{}
	for _, c := range f.cells {
		if c.settled {
			continue
		}
		if groups[c.group] == nil {
			groups[c.group] = &mismatch{group: c.group}
		}
		if m := groups[c.group]; c.ofGot {
			m.got = append(m.got, c)
		} else {
			m.want = append(m.want, c)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(groups)) {
		if m := groups[id]; !t.agree(m, e) {
			found = append(found, *m)
		}
	}
	return found
}

func (t *table) agree(m *mismatch, e equality) bool {
	if !e.isExact() {
		got, want := withoutCommon(pointsOf(m.got, e), pointsOf(m.want, e))
		return slices.EqualFunc(got, want, func(a, b point) bool { return t.near(a, b, e) })
	}
	surplus := map[string]int{}
	for _, c := range m.got {
		surplus[t.render(c, e)]++
	}
	for _, c := range m.want {
		surplus[t.render(c, e)]--
	}
	return !slices.ContainsFunc(slices.Collect(maps.Values(surplus)), func(n int) bool { return n != 0 })
}

// render returns a text that equal cells share. The atoms of a cell are a multiset.
func (t *table) render(c cell, e equality) string {
	if len(c.atoms) == 1 && !e.masksUUIDs {
		return c.atoms[0].key + c.atoms[0].text
	}
	texts := make([]string, len(c.atoms))
	for i, a := range c.atoms {
		texts[i] = a.key + a.text
		if e.masksUUIDs {
			texts[i] = uuidPattern.ReplaceAllStringFunc(texts[i], t.mask)
		}
	}
	slices.Sort(texts)
	return strings.Join(texts, "\x00,")
}

func (t *table) mask(id string) string {
	if id = strings.ToLower(id); t.got.hasUUID(id) && t.want.hasUUID(id) {
		return id
	}
	return "<uuid>"
}

// divide splits the groups by a field, so that the fields after it are compared together with it.
func (t *table) divide(f *field, e equality) {
	type subgroup struct {
		group int
		text  string
	}
	const maxLabel = 2
	ids := map[subgroup]int{}
	for _, c := range f.cells {
		s := subgroup{c.group, t.render(c, e)}
		if ids[s] == 0 {
			t.groups++
			ids[s] = t.groups
		}
		c.group = ids[s]
		if f.part != layout && !e.masksUUIDs && (len(c.label) == 0 || f.identifies && len(c.label) < maxLabel) {
			c.label = append(c.label, f.column+f.path+"="+show([]cell{c}))
		}
	}
}

// point is an atom that is compared with a tolerance.
type point struct {
	atom
	run *Run
	at  float64 // the number; of a time, the seconds from the middle of its run
}

func pointsOf(cells []cell, e equality) (points []point) {
	for _, c := range cells {
		for _, a := range c.atoms {
			p := point{a, c.run, a.number}
			if e.scale != 0 {
				p.at = c.run.sinceMiddle(a.number / e.scale)
			}
			points = append(points, p)
		}
	}
	slices.SortFunc(points, func(a, b point) int { return cmp.Or(strings.Compare(a.key, b.key), cmp.Compare(a.at, b.at)) })
	return points
}

// withoutCommon removes the points that are identical on both sides.
func withoutCommon(got, want []point) (onlyGot, onlyWant []point) {
	without := func(points, others []point) []point {
		left := map[atom]int{}
		for _, p := range others {
			left[p.atom]++
		}
		return slices.DeleteFunc(slices.Clone(points), func(p point) bool {
			left[p.atom]--
			return left[p.atom] >= 0
		})
	}
	return without(got, want), without(want, got)
}

func (t *table) near(a, b point, e equality) bool {
	switch {
	case a.key != b.key || !a.isNumber || !b.isNumber:
		return false
	case e.scale == 0:
		return math.Abs(a.at-b.at) <= e.maxError*max(math.Abs(a.at), math.Abs(b.at), 1)
	case a.run.isBucket(a.number/e.scale) && b.run.isBucket(b.number/e.scale):
		return true
	default:
		return math.Abs(a.at-b.at) <= tolerance(t.got.run, t.want.run).Seconds()
	}
}
