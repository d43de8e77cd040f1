package words

import (
	"strings"
	"unicode/utf8"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// MaxHeadline is the most runes of a headline. With the longest verdict, it has 160.
const MaxHeadline = 160 - len("RECOMMENDED  ")

// FirstThatFits returns the first text that is short enough for a headline, or else the last.
func FirstThatFits(texts ...string) string {
	for _, text := range texts {
		if text != "" && utf8.RuneCountInString(text) <= MaxHeadline {
			return text
		}
	}
	return texts[len(texts)-1]
}

// Changes names at most n changes for a headline, as in "the breaker, 12 workers and the other settings below".
func Changes(changes []string, n int) string {
	if len(changes) > n {
		changes = append(changes[:n:n], "the other settings below")
	}
	return format.List(changes)
}

// Figure names a path of result.json within a sentence, as in "the oldest-message age of reset".
func Figure(path string) string {
	name := result.LowerFirst(result.NameOf(path))
	if _, measure := result.SplitClass(path); strings.HasPrefix(measure, "messages.") {
		return "the number of " + name
	}
	return "the " + name
}

// AgainstLimit follows the value of a figure, as in ", within its limit of 2 s". It is "" without a limit.
func AgainstLimit(t profile.Threshold, isMet bool) string {
	switch {
	case t.Op == "" || (isMet && t.Op == "=="):
		return ""
	case isMet:
		return ", within its limit of " + format.Limit(t)
	default:
		return ", which misses its limit of " + format.Limit(t)
	}
}
