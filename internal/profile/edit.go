package profile

import (
	"bytes"
	"errors"
	"regexp"
	"slices"
	"strings"
)

// ErrLayout is returned by Edit for a text that it cannot change safely.
var ErrLayout = errors.New("its layout cannot be edited safely; change it by hand")

// Edit returns the text of a profile with overrides written into it. All else stays as it is, including comments. The
// result is the profile that Parse returns for the same arguments, so a stated key that an override lowers changes too.
// The error is that of Parse, or ErrLayout.
func Edit(source Source, sets []Set, checks ...Check) ([]byte, error) {
	want, err := Parse(source, sets, checks...)
	if err != nil {
		return nil, err
	}

	stated := ExplicitKeys(source)
	for _, a := range want.Adjusted {
		if a.Except == "" && slices.Contains(stated, tablePath(a.Path)) {
			sets = append(slices.Clone(sets), Set{Path: a.Path, Value: a.To})
		}
	}
	for _, s := range sets {
		if source.Data = withSet(source, s); source.Data == nil {
			return nil, ErrLayout
		}
	}

	// The layout is found by a simpler scanner than that of YAML, so the result must prove itself.
	got, err := Parse(source, nil, checks...)
	if err != nil || !bytes.Equal(MarshalWithSecrets(got), MarshalWithSecrets(want)) {
		return nil, ErrLayout
	}
	return source.Data, nil
}

// withSet returns the text with one valid override written into it, or nil.
func withSet(source Source, s Set) []byte {
	before, problems := parseSource(source)
	if len(problems) > 0 {
		return nil
	}
	after := before.clone()
	newDecoder(after).apply(after, s)

	text := layout(source.Data)
	return []byte(text.edited(text.document(), before, after))
}

// edited returns the text after the one change between two versions of the value at a place.
func (l layout) edited(at place, before, after *node) string {
	if after.isFromSet() || before.kind == null {
		return l.replaced(at, after)
	}

	old, changed := before.children(), after.children()
	places := l.children(at, len(old), before.kind == mapping)
	i := slices.IndexFunc(changed, (*node).hasChange)
	switch {
	case i < 0 || len(places) != len(old):
		return string(l)
	case i < len(old):
		return l.edited(places[i], old[i], changed[i])
	case len(old) == 0:
		return l.replaced(at, after)
	default:
		added := &node{kind: after.kind, entries: after.entries[min(i, len(after.entries)):], items: after.items[min(i, len(after.items)):]}
		return l.extended(places[i-1], added)
	}
}

// replaced returns the text with another value at a place. The comments within the old value follow the new one.
func (l layout) replaced(at place, value *node) string {
	text := value.flowText()
	if string(l[at.start:at.end]) == text {
		return string(l)
	}

	start, comments := at.start, at.comments
	if gap := l[at.from:at.start]; at.start == at.end || strings.Contains(string(gap), "\n") { // the value moves up to its key
		start = at.from
		text = " " + text
		comments = slices.Concat(at.leadingComments, comments)
	}

	lineEnd := l.lineEnd(at.end)
	text += string(l[at.end:lineEnd])
	for _, comment := range comments {
		text += "\n" + strings.Repeat(" ", at.indent+indentStep) + comment
	}
	return string(l[:start]) + text + string(l[lineEnd:])
}

// extended returns the text with the children of added after the last child of a mapping or a list.
func (l layout) extended(last place, added *node) string {
	if last.inFlow {
		text := added.flowText()
		return string(l[:last.end]) + ", " + text[1:len(text)-1] + string(l[last.end:])
	}
	lineEnd := l.lineEnd(last.end)
	return string(l[:lineEnd]) + added.blockText(last.indent) + string(l[lineEnd:])
}

func (n *node) isFromSet() bool { return n.at.line == 0 }

func (n *node) hasChange() bool {
	return n.isFromSet() || slices.ContainsFunc(n.children(), (*node).hasChange)
}

func (n *node) children() []*node {
	children := slices.Clone(n.items)
	for _, e := range n.entries {
		children = append(children, e.value)
	}
	return children
}

// blockText formats the children of a mapping or a list, each after a line break.
func (n *node) blockText(indent int) (text string) {
	margin := "\n" + strings.Repeat(" ", indent)
	for _, item := range n.items {
		text += margin + "- " + item.flowText()
	}
	for _, e := range n.entries {
		text += margin + yamlWord(e.key) + ":"
		isListOfSections := len(e.value.items) > 0 && e.value.items[0].kind == mapping
		if len(e.value.entries) > 0 || isListOfSections {
			text += e.value.blockText(indent + indentStep)
		} else {
			text += " " + e.value.flowText()
		}
	}
	return text
}

// flowText formats a value on one line.
func (n *node) flowText() string {
	var parts []string
	for _, item := range n.items {
		parts = append(parts, item.flowText())
	}
	for _, e := range n.entries {
		parts = append(parts, yamlWord(e.key)+": "+e.value.flowText())
	}

	switch n.kind {
	case scalar:
		return yamlWord(n.text)
	case mapping:
		return "{" + strings.Join(parts, ", ") + "}"
	case sequence:
		return "[" + strings.Join(parts, ", ") + "]"
	default:
		return "null"
	}
}

var plainScalar = regexp.MustCompile(`^-?[A-Za-z0-9_][A-Za-z0-9_./%<>=+-]*$`)

// yamlWord returns a scalar in quotes only if it needs them. The decoder reads a number from either form.
func yamlWord(text string) string {
	if plainScalar.MatchString(text) && !strings.EqualFold(text, "null") {
		return text
	}
	return quote(text)
}
