package sample

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file says what a probe has shown.

// Stored lists the fields of the sample that were stored, with their columns and types.
func (p *Probe) Stored() string {
	var texts []string
	for _, f := range p.fields {
		places := p.places[f.id()]
		if places == nil {
			continue
		}
		at := places[max(0, slices.IndexFunc(places, func(at place) bool { return at.whole }))]
		if text := f.pointer() + " in " + at.String(); !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
	}
	if texts == nil {
		return "the unchanged sample wrote " + profile.Printable(strings.Join(slices.Sorted(maps.Keys(p.run.Tables)), ", ")) + ", but none of its fields was found there"
	}
	return "the unchanged sample stored " + listFields(texts)
}

// String returns the column with its type.
func (at place) String() string { return fmt.Sprintf("%s.%s (%s)", at.table, at.column, at.columnType) }

// Proven returns the cause that a candidate has proven by working, and how to adopt it. paths are the files of its
// bodies, and idPlace is message.id.
func (p *Probe) Proven(c *Candidate, paths []string, idPlace string) result.Finding {
	var edits []string
	for _, f := range c.blamed {
		if !slices.ContainsFunc(c.keys, f.repeats) {
			edits = append(edits, f.pointer()+" as in the sample")
		}
	}
	for _, f := range c.keys {
		edits = append(edits, f.pointer()+" as "+c.values[f.id()])
	}
	if len(p.unmatched) > 0 {
		edits = append(edits, "no other fields than the sample's")
	}
	finding := p.cause(c)
	finding.Fix = "a template with " + listFields(edits) + " worked; to use it, "
	if !c.KeepsID(idPlace) {
		finding.Fix += "remove message.id from the profile, and "
	}
	var commands []string
	for i, d := range p.documents {
		commands = append(commands, "cp "+profile.ShellPath(paths[i])+" "+profile.ShellPath(d.templatePath))
	}
	finding.Fix += "run: " + strings.Join(commands, " && ")
	return finding
}

// cause says why the template did not work, although a candidate does.
func (p *Probe) cause(c *Candidate) result.Finding {
	isOtherStored := func(f keptField) bool { return p.places[f.id()] != nil && !slices.ContainsFunc(c.keys, f.repeats) }
	switch {
	case len(c.blamed) > 0:
		return p.blame(c.blamed)
	case !p.tookEffect:
		return result.Finding{What: p.templatesWith(nil) + " has other fields than its sample, and takes no effect", Why: "they differ in " + listFields(p.unmatched)}
	case slices.ContainsFunc(c.keys, p.isUnique) && slices.ContainsFunc(p.changedFields(), isOtherStored):
		return result.Finding{What: listFields(pointersOf(c.keys)) + " in " + p.templatesWith(c.keys) + " must differ between messages", Why: "a unique index has the value"}
	default:
		return p.unnamed()
	}
}

// blame says that the template's values of some fields are refused, and why if the rows tell.
func (p *Probe) blame(fields []keptField) result.Finding {
	var reasons []string
	for _, f := range fields {
		value := p.changed[f.id()]
		switch column := p.overflows(f); {
		case p.parentOf(f) != "":
			reasons = append(reasons, value+" must be the key of an existing row of "+p.parentOf(f))
		case column != nil:
			reasons = append(reasons, value+" does not fit "+column.String())
		default:
			reasons = append(reasons, "the service takes the sample's value, but not "+value)
		}
	}
	return result.Finding{
		What: "no message took effect because of " + listFields(pointersOf(fields)) + " in " + p.templatesWith(fields),
		Why:  listFields(reasons),
	}
}

// unnamed says why no row names a message that took effect.
func (p *Probe) unnamed() result.Finding {
	changed := p.changedFields()
	file := p.templatesWith(changed)
	const what = "no row names a message, because "
	switch {
	case changed == nil:
		return result.Finding{What: what + "all messages of " + file + " are equal"}
	case slices.ContainsFunc(changed, func(f keptField) bool { return p.places[f.id()] != nil }):
		return result.Finding{What: what + "the values of " + listFields(pointersOf(changed)) + " in " + file + " do not identify one"}
	default:
		return result.Finding{What: what + "the service does not store " + listFields(pointersOf(changed)) + " of " + file}
	}
}

// Unproven returns what is known if the sample takes effect, but no candidate has worked.
func (p *Probe) Unproven() result.Finding {
	const orDone = "set service.done, which tells the handled messages in another way"
	file := p.templatesWith(nil)
	changed := p.changedFields()
	seeded := slices.IndexFunc(changed, func(f keptField) bool { return p.parentOf(f) != "" })
	switch {
	case p.tookEffect:
		finding := p.unnamed()
		finding.Fix = "in " + file + ", put {{id}} or a key such as order-{{seq}} into a field that the service stores, or " + orDone
		if i := slices.IndexFunc(p.fields, p.isOnlyKeyOfOldRow); i >= 0 {
			finding.Fix = p.seedAdvice(p.fields[i])
		}
		return finding
	case seeded >= 0:
		finding := p.blame(changed[seeded : seeded+1])
		finding.Fix = p.seedAdvice(changed[seeded])
		return finding
	default:
		differing := listFields(slices.Concat(pointersOf(changed), p.unmatched))
		return result.Finding{
			What: "the unchanged sample takes effect, but no message of " + file + " does",
			Why:  "they differ in " + differing,
			Fix:  "give " + differing + " values that the service accepts; if they refer to rows, add one for each message with setup.seed",
		}
	}
}

// NeedsSeed reports whether the template changes a field that refers to an earlier row.
func (p *Probe) NeedsSeed() bool {
	return slices.ContainsFunc(p.changedFields(), func(f keptField) bool { return p.parentOf(f) != "" })
}

// isOnlyKeyOfOldRow reports whether a field refers to an earlier row, and no stored field could name a message instead.
func (p *Probe) isOnlyKeyOfOldRow(f keptField) bool {
	return p.parentOf(f) != "" && !slices.ContainsFunc(p.fields, p.mayVary)
}

// seedAdvice says how to give each message a row of its own.
func (p *Probe) seedAdvice(f keptField) string {
	const rows = "generate_series(0, 9999) n"
	table := profile.Printable(p.parentOf(f))
	key := f.sequenced() // a seed cannot draw the same UUID
	if p.isShared(f) {
		key = p.varied(f)
	}
	expression := "'" + seqPlaceholder.ReplaceAllStringFunc(strings.ReplaceAll(key, "'", "''"), func(text string) string {
		width, _ := strconv.Atoi(seqPlaceholder.FindStringSubmatch(text)[1]) // 0 without one
		return "' || to_char(n, 'FM" + strings.Repeat("9", max(0, seqWidth-width-1)) + strings.Repeat("0", max(1, width)) + "') || '"
	}) + "'"
	advice := fmt.Sprintf("with setup.seed, insert a row into %s for each message, with the keys %s from %s", table, strings.TrimSuffix(expression, " || ''"), rows)
	if key != p.changed[f.id()] {
		advice += fmt.Sprintf(", and write %s as %s", f.pointer(), key)
	}
	return profile.Printable(advice)
}

var seqPlaceholder = regexp.MustCompile(`\{\{(?:seq|order) ?(\d*)\}\}`)

func pointersOf(fields []keptField) (pointers []string) {
	for _, f := range fields {
		if !slices.Contains(pointers, f.pointer()) {
			pointers = append(pointers, f.pointer())
		}
	}
	return pointers
}
