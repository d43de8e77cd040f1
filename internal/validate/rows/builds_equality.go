package rows

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// This file says which values of two builds are equal.

// buildEquality returns how a field is compared between two builds. No reversed run shows which fields vary, so it
// recognises Unix times and random UUIDs by their values.
func (t *table) buildEquality(f *field) equality {
	eq := t.usualEquality(f)
	scale := t.epochScale(f)
	isUnixTime := f.part == content && scale != 0 && !f.namesMessage
	if isUnixTime && !maps.Equal(f.distinctTexts()) {
		return equality{unitsPerSecond: scale}
	}
	eq.masksUUIDs = f.hasUUID()
	return eq
}

// unmatchedCells returns the cells that only want has (lost), and those that only got has (spare). Values that are
// equal within a tolerance cannot be looked up in a map, so it sorts both sides and walks them as in a merge.
func (t *table) unmatchedCells(want, got []cell, eq equality) (lost, spare []cell) {
	type sortable struct {
		cell
		text  string  // the number of atoms and, for an exact comparison, their text
		value float64 // for a comparison with a tolerance, the first point
	}
	compare := func(a, b sortable) int { return cmp.Or(strings.Compare(a.text, b.text), cmp.Compare(a.value, b.value)) }
	sorted := func(cells []cell) (all []sortable) {
		for _, c := range cells {
			s := sortable{cell: c, text: strconv.Itoa(len(c.atoms)) + " "}
			if eq.isExact() {
				s.text += t.canonicalText(c, eq)
			} else if len(c.atoms) > 0 {
				s.value = pointsOf([]cell{c}, eq)[0].value
			}
			all = append(all, s)
		}
		slices.SortStableFunc(all, compare)
		return all
	}
	others := sorted(got)
	for _, w := range sorted(want) {
		isEqual := func(g sortable) bool {
			if g.text != w.text {
				return false
			}
			return eq.isExact() || t.sidesAgree(&mismatch{got: []cell{g.cell}, want: []cell{w.cell}}, eq)
		}
		for len(others) > 0 && compare(others[0], w) < 0 && !isEqual(others[0]) {
			spare = append(spare, others[0].cell)
			others = others[1:]
		}
		if len(others) > 0 && isEqual(others[0]) {
			others = others[1:]
		} else {
			lost = append(lost, w.cell)
		}
	}
	for _, g := range others {
		spare = append(spare, g.cell)
	}
	return lost, spare
}

// pruneLayout removes the new and the ignored paths from the items of a list, so that the rest is still compared.
func (c *buildComparison) pruneLayout(f *field) {
	if f.part != layout {
		return
	}
	leftOut := slices.Concat(c.Added, c.Omitted)
	for _, x := range f.cells {
		for i, a := range x.atoms {
			x.atoms[i].text = encodeJSON(withoutPaths(a.text, c.nameOf(f), leftOut))
		}
	}
}

// withoutPaths returns the value at a path without some paths within it, or nil if nothing is left.
func withoutPaths(value any, path string, leftOut []string) any {
	switch v := value.(type) {
	case string:
		if document, ok := parseDocument(v); ok {
			return withoutPaths(document, path, leftOut)
		}
	case []any:
		for i := range v {
			v[i] = withoutPaths(v[i], path+"/*", leftOut)
		}
	case map[string]any:
		for name, member := range v {
			step := name
			if isMapKey(name) {
				step = "*"
			}
			v[name] = withoutPaths(member, path+"/"+step, leftOut)
		}
		if maps.DeleteFunc(v, func(_ string, member any) bool { return member == nil }); len(v) == 0 {
			return nil
		}
	case json.Number:
		value, _ = plainNumber(v.String())
	}
	if slices.Contains(leftOut, path) {
		return nil
	}
	return value
}
