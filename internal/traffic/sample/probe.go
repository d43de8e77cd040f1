package sample

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"spillway/internal/validate/rows"
)

// Probe is what a service has stored of the unchanged sample.
type Probe struct {
	*Kept
	run    *rows.Run
	places map[fieldID][]place
	// tookEffect means that the template's messages have written the same tables, so no changed field was refused.
	tookEffect bool
}

// NewProbe takes the changes of a run with the unchanged sample, and the tables that the template's messages wrote.
func NewProbe(k *Kept, run *rows.Run, templateTables []string) *Probe {
	p := &Probe{Kept: k, run: run, places: map[fieldID][]place{}}
	for _, f := range k.fields {
		if places := placesOf(f.field, run); places != nil {
			p.places[f.id()] = places
		}
	}
	p.tookEffect = len(templateTables) > 0 && p.IsWrittenIn(templateTables)
	return p
}

// IsWrittenIn reports whether the tables include each in which a field of the sample was stored.
func (p *Probe) IsWrittenIn(tables []string) bool {
	for _, places := range p.places {
		if slices.ContainsFunc(places, func(at place) bool { return !slices.Contains(tables, at.table) }) {
			return false
		}
	}
	return true
}

// DoubtsTemplate reports whether the rows of the sample speak against the template. They do if it changes a field that
// refers to a row or would not fit, or varies no stored field, or none of a unique index. Only a run can tell.
func (p *Probe) DoubtsTemplate() bool {
	template := Candidate{values: p.changed}
	isRefused := func(f keptField) bool { return p.parentOf(f) != "" || p.overflows(f) != nil }
	isStoredKey := func(f keptField) bool { return p.places[f.id()] != nil && template.varies(f) }
	isConstant := func(set []keptField) bool { return len(set) > 0 && !slices.ContainsFunc(set, template.varies) }
	return slices.ContainsFunc(p.changedFields(), isRefused) || !slices.ContainsFunc(p.fields, isStoredKey) || slices.ContainsFunc(p.uniqueSets(), isConstant)
}

// Candidate is a template that may work. Only a run can tell.
type Candidate struct {
	Bodies []string // one for each type of message

	blamed []keptField        // their values in the old template are given up
	keys   []keptField        // they get new ones
	values map[fieldID]string // the template of each field that is not the sample's
}

// KeepsID reports whether the field that message.id names, if any, still has {{id}}.
func (c *Candidate) KeepsID(idPlace string) bool {
	return !slices.ContainsFunc(slices.Concat(c.blamed, c.keys), func(f keptField) bool { return idPlace == "body:"+f.pointer() })
}

// maxCandidates bounds the runs, each of which starts the service.
const maxCandidates = 5

// Candidates returns the templates to try, the most likely first.
func (p *Probe) Candidates() (all []Candidate) {
	suspects := p.suspects()
	for i, blamed := range suspects {
		ranks := 1
		if i == len(suspects)-1 {
			ranks = maxCandidates
		}
		for rank := range ranks {
			c, ok := p.candidate(blamed, rank)
			isOld := maps.Equal(c.values, p.changed) && len(p.unmatched) == 0
			if ok && !isOld && !slices.ContainsFunc(all, func(other Candidate) bool { return slices.Equal(other.Bodies, c.Bodies) }) {
				all = append(all, c)
			}
		}
	}
	return all[:min(len(all), maxCandidates)]
}

// suspects returns the sets of changed fields that may be to blame, small ones first.
func (p *Probe) suspects() (sets [][]keptField) {
	changed := p.changedFields()
	if p.tookEffect {
		return [][]keptField{nil}
	}
	if proven := slices.DeleteFunc(slices.Clone(changed), func(f keptField) bool { return p.parentOf(f) == "" && p.overflows(f) == nil }); len(proven) > 0 {
		return [][]keptField{proven, changed}
	}
	if len(p.unmatched) > 0 {
		sets = append(sets, nil)
	}
	if len(changed) < maxCandidates-1 {
		for _, f := range slices.Backward(changed) { // an id tends to come first, and is rarely to blame
			sets = append(sets, []keptField{f})
		}
	}
	return append(sets, changed)
}

// parentOf returns the table with an earlier row that a field refers to, or "".
func (p *Probe) parentOf(f keptField) string {
	for _, at := range p.places[f.id()] {
		if at.parent != "" {
			return at.parent
		}
	}
	return ""
}

// overflows returns a column that is too small for the template's value of a field, or nil.
func (p *Probe) overflows(f keptField) *place {
	value := p.changed[f.id()]
	isLong := strings.Contains(value, "{{run}}{{") || strings.Contains(value, "{{now_ms}}")
	for _, at := range p.places[f.id()] {
		overflowsInteger := at.columnType == "integer" && isLong
		overflowsSmallint := at.columnType == "smallint" && (isLong || strings.HasPrefix(value, numberMark))
		if overflowsInteger || overflowsSmallint {
			return &at
		}
	}
	return nil
}

// keysWithout returns the stored fields that could name a message, the best first, if some lose their old template.
func (p *Probe) keysWithout(blamed []keptField) (keys []keptField) {
	for _, f := range p.fields {
		isRefused := slices.ContainsFunc(blamed, f.repeats) && p.changed[f.id()] == p.varied(f)
		if p.mayVary(f) && !isRefused && !slices.ContainsFunc(keys, f.repeats) {
			keys = append(keys, f)
		}
	}
	slices.SortStableFunc(keys, func(a, b keptField) int { return cmp.Compare(p.merit(b), p.merit(a)) })
	return keys
}

var (
	timeValue = regexp.MustCompile(`^\d{4}-\d\d-\d\d`)
	// measure matches a number, a version, or an IP address, none of which has room for a key.
	measure = regexp.MustCompile(`^[\d.,:+-]*$`)
)

func (f field) isTime() bool { return timeValue.MatchString(f.value) }

// mayVary reports whether a field is stored, and could have another value in each message.
func (p *Probe) mayVary(f keptField) bool {
	_, isSecret := p.secrets[f.id()]
	places := p.places[f.id()]
	isTooSmall := slices.ContainsFunc(places, func(at place) bool { return at.columnType == "smallint" })
	switch {
	case isSecret || places == nil:
		return false
	case p.parentOf(f) != "" || isTooSmall:
		return false
	case f.isWord() && (f.isNamedLikeID() || p.isUnique(f)):
		return true
	default:
		return f.quoted && !f.isTime() && !measure.MatchString(f.value)
	}
}

// merit ranks a field as a key. A single word without digits comes last, since it is often one of a few choices.
func (p *Probe) merit(f keptField) (merit int) {
	_, isChanged := p.changed[f.id()]
	for _, holds := range []bool{
		f.isNamedLikeID() || !f.isWord() || strings.ContainsAny(f.value, digits),
		p.isUnique(f), isChanged, f.isToken(), f.isWord() && f.quoted && f.isNamedLikeID(), !f.isInteger(),
	} {
		merit *= 2
		if holds {
			merit++
		}
	}
	return merit
}

func (p *Probe) isUnique(f keptField) bool {
	return slices.ContainsFunc(p.uniqueSets(), func(set []keptField) bool { return slices.ContainsFunc(set, f.repeats) })
}

// uniqueSets returns the fields that are stored in each unique index. One of each set must differ between messages.
func (p *Probe) uniqueSets() (sets [][]keptField) {
	for _, table := range slices.Sorted(maps.Keys(p.run.Tables)) {
		for _, columns := range p.run.Tables[table].Keys {
			isIndexed := func(at place) bool { return at.table == table && slices.Contains(columns, at.column) }
			sets = append(sets, slices.DeleteFunc(slices.Clone(p.fields), func(f keptField) bool { return !slices.ContainsFunc(p.places[f.id()], isIndexed) }))
		}
	}
	return sets
}

// candidate returns the templates without the changes of some fields. Each type of message gets its key of the
// given rank, or its last, and one field of each unique index varies. ok is false if a type has no key.
func (p *Probe) candidate(blamed []keptField, rank int) (c Candidate, ok bool) {
	c = Candidate{blamed: blamed, values: maps.Clone(p.changed)}
	for _, f := range p.fields {
		if slices.ContainsFunc(blamed, f.repeats) {
			delete(c.values, f.id())
		}
	}
	keys := p.keysWithout(blamed)
	for i := range p.documents {
		own := slices.DeleteFunc(slices.Clone(keys), func(f keptField) bool { return f.document != i || p.isShared(f) })
		if len(own) == 0 {
			return c, false
		}
		key := own[min(rank, len(own)-1)]
		if isPlainNumber := p.tookEffect && key.isInteger() && c.values[key.id()] != p.varied(key); !c.varies(key) || isPlainNumber {
			p.vary(&c, key)
		}
	}
	for _, set := range append(p.uniqueSets(), slices.DeleteFunc(slices.Clone(blamed), func(f keptField) bool { return !p.isShared(f) })) {
		best := slices.IndexFunc(keys, func(f keptField) bool { return slices.ContainsFunc(set, f.repeats) })
		if best >= 0 && !slices.ContainsFunc(set, c.varies) {
			p.vary(&c, keys[best])
		}
	}
	c.Bodies = p.bodies(c.values)
	return c, true
}

// vary makes a field a key of a candidate, with those that repeat it.
func (p *Probe) vary(c *Candidate, key keptField) {
	for _, f := range p.fields {
		if key.repeats(f) {
			c.values[f.id()] = p.varied(key)
		}
	}
	c.keys = append(c.keys, key)
}

func (c *Candidate) varies(f keptField) bool { return identifying.MatchString(c.values[f.id()]) }

// identifying matches a template whose values differ between messages.
var identifying = regexp.MustCompile(`\{\{\s*(id|uuid|seq|order)\b`)
