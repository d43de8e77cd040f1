package format

import (
	"strings"
	"unicode/utf8"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// MaxHeadline is the most runes of a headline. With the longest verdict, it has 160.
const MaxHeadline = 160 - len("RECOMMENDED  ")

// Headline says what to change and what that brings: "Priority for reset and 3 workers: reset age 82 ms".
type Headline struct {
	Changes   []string // at least one, the most important first
	Qualifier string   // follows the changes, with its own leading space
	Outcomes  []string // the most important first
	Suffix    string   // a reservation, with its own leading punctuation
}

// String returns at most MaxHeadline runes. It counts the changes and the outcomes that do not fit.
func (h Headline) String() string {
	const minKept = 2
	changes := len(h.Changes)
	outcomes := len(h.Outcomes)

	for {
		text := h.text(changes, outcomes)
		switch {
		case FitsHeadline(text):
			return text
		case outcomes > minKept:
			outcomes--
		case changes > 1:
			changes--
		case outcomes > 0:
			outcomes--
		default:
			return string([]rune(text)[:MaxHeadline-1]) + "…"
		}
	}
}

func (h Headline) text(changes, outcomes int) string {
	text := result.Capitalised(List(firstAndCount(h.Changes, changes, "more change"))) + h.Qualifier
	if outcomes > 0 {
		text += ": " + strings.Join(h.Outcomes[:outcomes], ", ")
	}
	if others := len(h.Outcomes) - outcomes; outcomes > 0 && others > 0 {
		text += " and " + result.Plural(others, "more figure")
	}
	return text + h.Suffix
}

// firstAndCount returns the first n texts, and a count of any others.
func firstAndCount(texts []string, n int, noun string) []string {
	if len(texts) <= n {
		return texts
	}
	return append(texts[:n:n], result.Plural(len(texts)-n, noun))
}

// FitsHeadline reports whether a text has at most MaxHeadline runes.
func FitsHeadline(text string) bool { return utf8.RuneCountInString(text) <= MaxHeadline }

// ShortName names a path of result.json for a headline, much as the user may type it: "reset age".
func ShortName(path string) string {
	class, path := result.SplitClass(path)
	name := profile.ShortPath(path)
	switch {
	case path == "retry_storm.peak_returns_per_second": // a plan has it for the size
		name = "storm"
	case name == path:
		name = strings.ToLower(result.NameOf(path))
	}
	return result.Joined(" ", class, name)
}

// List joins texts as in "a, b and c".
func List(texts []string) string {
	if len(texts) < 2 {
		return strings.Join(texts, "")
	}
	last := len(texts) - 1
	return strings.Join(texts[:last], ", ") + " and " + texts[last]
}
