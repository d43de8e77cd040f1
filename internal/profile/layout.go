package profile

import "strings"

// layout is the text of a valid profile, with LF line endings. Its methods find where each value starts and ends, which
// the YAML parser does not say. All positions are byte offsets.
type layout string

// place is where a value is written.
type place struct {
	from       int  // after the colon, dash, bracket or comma that precedes the value
	start, end int  // of the value itself; both are from if it is left out
	indent     int  // column of its key or dash; within brackets, that of the enclosing key
	inFlow     bool // within brackets
	isItem     bool // of a list

	leadingComments []string // between from and start
	comments        []string // between start and end
}

// document returns the place of the whole profile.
func (l layout) document() place {
	from := l.skipSpace(0)
	if strings.HasPrefix(string(l[from:]), "---") {
		from += len("---")
	}
	return l.scan(place{from: from, indent: -1})
}

// children returns the places of the first n values of the mapping or the list at a place.
func (l layout) children(parent place, n int, isMapping bool) (places []place) {
	child := place{indent: l.column(parent.start), isItem: !isMapping}
	next := parent.start
	if child.inFlow = l[next] == '{' || l[next] == '['; child.inFlow {
		child.indent = max(0, parent.indent)
	}

	for len(places) < n && next < parent.end {
		child.from = next + 1 // after the dash, the bracket or the comma
		if isMapping && child.inFlow {
			child.from = l.keyEnd(l.skipSpace(next + 1))
		} else if isMapping {
			child.from = l.keyEnd(next)
		}
		places = append(places, l.scan(child))
		next = l.skipSpace(places[len(places)-1].end)
	}
	return places
}

// keyEnd returns the position after the colon of the key that starts at i.
func (l layout) keyEnd(i int) int {
	if l.isOneOf(i, `"'`) {
		i = l.quoteEnd(i)
		return i + strings.IndexByte(string(l[i:]), ':') + 1
	}
	for i < len(l) && (l[i] != ':' || !l.isOneOf(i+1, " \t\n")) {
		i++
	}
	return min(i+1, len(l))
}

// scan completes a place whose from is known.
func (l layout) scan(at place) place {
	at.start = at.from
	at.end = at.from
	depth := 0
	var comments []string // since the last content
	for i := at.from; i < len(l); {
		switch {
		case depth == 0 && l.endsValue(i, at):
			return at
		case l.isOneOf(i, " \t\n"):
			i++
		case l[i] == '#' && (i == 0 || l.isOneOf(i-1, " \t\n")):
			comments = append(comments, string(l[i:l.lineEnd(i)]))
			i = l.lineEnd(i)
		default:
			startsScalar := at.end == at.from || l.isOneOf(at.end-1, "[{,:-") || strings.Contains(string(l[at.end:i]), "\n")
			if at.end == at.from {
				at.start = i
				at.leadingComments = comments
			} else {
				at.comments = append(at.comments, comments...)
			}
			comments = nil
			i, depth = l.skipContent(i, depth, startsScalar)
			at.end = i
		}
	}
	return at
}

// endsValue reports whether the character at i, which is outside the value's own brackets, follows the value.
func (l layout) endsValue(i int, at place) bool {
	if at.inFlow {
		return l.isOneOf(i, ",]}")
	}
	if l[i] != '\n' {
		return false
	}
	next := l.skipSpace(i)
	startsItem := l.isOneOf(next, "-") && l.isOneOf(next+1, " \n")
	isOwnItem := !at.isItem && l.column(next) == at.indent && startsItem
	return l.column(next) <= at.indent && !isOwnItem
}

// skipContent returns the position after the character, the quoted text or the block of text at i, and the number of
// brackets that are open there.
func (l layout) skipContent(i, depth int, startsScalar bool) (next, newDepth int) {
	switch {
	case startsScalar && l.isOneOf(i, `"'`):
		return l.quoteEnd(i), depth
	case startsScalar && depth == 0 && l.isOneOf(i, "|>"):
		return l.blockEnd(i), depth
	case (startsScalar || depth > 0) && l.isOneOf(i, "[{"):
		return i + 1, depth + 1
	case depth > 0 && l.isOneOf(i, "]}"):
		return i + 1, depth - 1
	default:
		return i + 1, depth
	}
}

// quoteEnd returns the position after the quoted text that starts at start.
func (l layout) quoteEnd(start int) int {
	for i := start + 1; i < len(l); i++ {
		isBackslashEscape := l[start] == '"' && l[i] == '\\'
		isDoubledQuote := l[start] == '\'' && strings.HasPrefix(string(l[i:]), "''")
		if isBackslashEscape || isDoubledQuote {
			i++
		} else if l[i] == l[start] {
			return i + 1
		}
	}
	return len(l)
}

// blockEnd returns the end of the lines of text that follow the | or > at i. The first of them sets their indentation.
func (l layout) blockEnd(i int) int {
	end := l.lineEnd(i)
	nextText := func() int { return len(l) - len(strings.TrimLeft(string(l[end:]), " \n")) }
	for indent := max(1, l.column(nextText())); nextText() < len(l) && l.column(nextText()) >= indent; {
		end = l.lineEnd(nextText())
	}
	return end
}

// skipSpace returns the first position from i that is neither white space nor in a comment.
func (l layout) skipSpace(i int) int {
	for l.isOneOf(i, " \t\n#") {
		if l[i] == '#' {
			i = l.lineEnd(i)
		} else {
			i++
		}
	}
	return i
}

func (l layout) isOneOf(i int, characters string) bool {
	return i < len(l) && strings.IndexByte(characters, l[i]) >= 0
}

func (l layout) column(i int) int { return i - strings.LastIndexByte(string(l[:i]), '\n') - 1 }

func (l layout) lineEnd(i int) int {
	line, _, _ := strings.Cut(string(l[i:]), "\n")
	return i + len(line)
}
