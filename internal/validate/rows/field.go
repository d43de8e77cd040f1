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
	cells []cell // one for each item that has the field, in the order of the items

	namesMessage  bool // some of its values name a message
	identifiesRow bool
	isEffect      bool
	rank          int // lower ranks are compared first
}

// cell holds the values (atoms) of one field in one row (item).
type cell struct {
	*item
	atoms []atom
}

func (f *field) anyAtom(test func(atom) bool) bool {
	return slices.ContainsFunc(f.cells, func(c cell) bool { return slices.ContainsFunc(c.atoms, test) })
}

func (f *field) allAtoms(test func(atom) bool) bool {
	return !f.anyAtom(func(a atom) bool { return !test(a) })
}

// distinctTexts returns the texts on each side.
func (f *field) distinctTexts() (got, want map[string]bool) {
	got = map[string]bool{}
	want = map[string]bool{}
	for _, c := range f.cells {
		side := want
		if c.isGot {
			side = got
		}
		for _, a := range c.atoms {
			side[a.text] = true
		}
	}
	return got, want
}

// equality is how the values of a field are compared. The zero value wants identical texts.
type equality struct {
	masksUUIDs     bool    // UUIDs that only one run has are random, and all count as equal
	maxError       float64 // relative, for floating-point numbers
	unitsPerSecond float64 // the unit of times, such as 1000 for milliseconds; 0 for other values
}

func (eq equality) isExact() bool { return eq.maxError == 0 && !eq.comparesTimes() }

// comparesTimes reports whether the values are times, which are equal at about the same point of their runs.
func (eq equality) comparesTimes() bool { return eq.unitsPerSecond != 0 }

// Floating-point sums depend on the order of the additions. These relative errors allow for that.
const maxErrorOfDouble, maxErrorOfReal = 1e-9, 1e-4

// usualEquality returns how a field is compared until reference runs show that it needs a weaker equality.
func (t *table) usualEquality(f *field) equality {
	var exact equality
	if f.part == times {
		got, want := f.distinctTexts()
		for text := range got {
			if want[text] { // both runs have this time, so the field does not follow the clock
				return exact
			}
		}
		return equality{unitsPerSecond: 1}
	}
	typ := strings.TrimSuffix(t.schema.Columns[f.column].Type, "[]")
	isQuantity := f.part == content && !f.identifiesRow
	mayBeFloat := isQuantity && typ != "numeric" && f.allAtoms(isNumeric) // PostgreSQL's numeric is an exact decimal
	// In JSON or text, only its many decimals give a floating-point number away.
	looksLikeFloat := func(a atom) bool { return !isInteger(a) && longFraction.MatchString(a.text) }
	switch {
	case !mayBeFloat:
		return exact
	case typ == "real":
		return equality{maxError: maxErrorOfReal}
	case typ == "double precision" || f.anyAtom(looksLikeFloat):
		return equality{maxError: maxErrorOfDouble}
	default:
		return exact
	}
}

// mismatch has the cells of a field in a group whose two sides differ.
type mismatch struct {
	group     int
	got, want []cell
}

// findMismatches compares a field within each group.
func (t *table) findMismatches(f *field, eq equality) (found []mismatch) {
	groups := map[int]*mismatch{}
	for _, c := range f.cells {
		if c.reported { // its whole row is already reported as extra or missing
			continue
		}
		if groups[c.group] == nil {
			groups[c.group] = &mismatch{group: c.group}
		}
		if m := groups[c.group]; c.isGot {
			m.got = append(m.got, c)
		} else {
			m.want = append(m.want, c)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(groups)) {
		if m := groups[id]; !t.sidesAgree(m, eq) {
			found = append(found, *m)
		}
	}
	return found
}

func (t *table) sidesAgree(m *mismatch, eq equality) bool {
	if !eq.isExact() {
		got, want := withoutCommon(pointsOf(m.got, eq), pointsOf(m.want, eq))
		return slices.EqualFunc(got, want, func(a, b point) bool { return t.withinTolerance(a, b, eq) })
	}
	surplus := map[string]int{}
	for _, c := range m.got {
		surplus[t.canonicalText(c, eq)]++
	}
	for _, c := range m.want {
		surplus[t.canonicalText(c, eq)]--
	}
	return !slices.ContainsFunc(slices.Collect(maps.Values(surplus)), func(n int) bool { return n != 0 })
}

// canonicalText returns a text that equal cells share. The atoms of a cell are a multiset.
func (t *table) canonicalText(c cell, eq equality) string {
	if len(c.atoms) == 1 && !eq.masksUUIDs {
		return c.atoms[0].key + c.atoms[0].text
	}
	texts := make([]string, len(c.atoms))
	for i, a := range c.atoms {
		texts[i] = a.key + a.text
		if eq.masksUUIDs {
			texts[i] = uuidPattern.ReplaceAllStringFunc(texts[i], t.maskUnsharedUUID)
		}
	}
	slices.Sort(texts)
	return strings.Join(texts, "\x00,")
}

func (t *table) maskUnsharedUUID(id string) string {
	if id = strings.ToLower(id); t.got.hasUUID(id) && t.want.hasUUID(id) {
		return id
	}
	return "<uuid>"
}

// divideGroups splits each group by the values of a field, so that later fields are compared only
// among the rows that agree in this one. It also extends the labels of those rows.
func (t *table) divideGroups(f *field, eq equality) {
	type subgroup struct {
		group int
		text  string
	}
	suitsLabel := f.part != layout && !eq.masksUUIDs // a whole list or a random UUID tells the user nothing
	ids := map[subgroup]int{}
	for _, c := range f.cells {
		s := subgroup{c.group, t.canonicalText(c, eq)}
		if _, seen := ids[s]; !seen {
			t.lastGroup++
			ids[s] = t.lastGroup
		}
		c.group = ids[s]
		if suitsLabel && f.improvesLabel(c.label) {
			c.label = append(c.label, labelPart{f.column + f.path, cellsText([]cell{c})})
		}
	}
}

// improvesLabel reports whether a row's label should show the field. Any field can start a label, but only one that
// identifies the row can extend it.
func (f *field) improvesLabel(label []labelPart) bool {
	const maxParts = 2
	if len(label) == 0 {
		return true
	}
	isShown := label[0].name == f.column+f.path // a foreign key has two fields of one name: content and parent
	return f.identifiesRow && len(label) < maxParts && !isShown
}

// point is an atom that is compared with a tolerance.
type point struct {
	atom
	run   *Run
	value float64 // the number, or for a time the seconds from the middle of its run
}

// pointsOf returns the atoms of the cells in sorted order, so that two sides can be compared pairwise.
func pointsOf(cells []cell, eq equality) (points []point) {
	for _, c := range cells {
		for _, a := range c.atoms {
			p := point{a, c.run, a.number}
			if eq.comparesTimes() {
				p.value = c.run.sinceMiddle(a.number / eq.unitsPerSecond)
			}
			points = append(points, p)
		}
	}
	slices.SortFunc(points, func(a, b point) int { return cmp.Or(strings.Compare(a.key, b.key), cmp.Compare(a.value, b.value)) })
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

func (t *table) withinTolerance(a, b point, eq equality) bool {
	switch {
	case a.key != b.key || !a.isNumber || !b.isNumber:
		return false
	case !eq.comparesTimes():
		return math.Abs(a.value-b.value) <= eq.maxError*max(math.Abs(a.value), math.Abs(b.value), 1)
	case a.run.isPeriodStart(a.number/eq.unitsPerSecond) && b.run.isPeriodStart(b.number/eq.unitsPerSecond):
		return true // each is the start of its run's minute, hour or day, as date_trunc gives it
	default:
		return math.Abs(a.value-b.value) <= timeTolerance(t.got.run, t.want.run).Seconds()
	}
}
