package gate

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"spillway/internal/result"
)

// This file finds and describes the statements that grew.

// growth is a statement's counter per message, in the baseline and the candidate.
type growth struct {
	text     string
	was, now float64
	weight   float64 // ranks the statements
	isGuess  bool    // was rests on a guess of which statement, if any, this one has replaced
}

// grownStatements returns the statements among texts whose counter grew, the largest growth first.
func (counter *statementCounter) grownStatements(runs pairedRuns, texts []string) (grown []growth) {
	for _, text := range texts {
		was, now := counter.mediansPerMessage(runs, text)
		weight := now - was
		// Rank a query above the BEGIN that comes with it, which reads no blocks.
		if _, read := blockCounter.mediansPerMessage(runs, text); read == 0 {
			weight /= 2
		}
		if weight > 0 {
			grown = append(grown, growth{text: text, was: was, now: now, weight: weight})
		}
	}
	slices.SortStableFunc(grown, func(a, b growth) int { return cmp.Compare(b.weight, a.weight) })
	return grown
}

// causeText describes the statement whose counter grew most, and lists the others that grew. It
// returns "" if none did. An edited statement is ranked against its likely earlier form, whose figures are not shown.
func (counter *statementCounter) causeText(runs pairedRuns, texts []string) string {
	vanished, added := runs.unmatchedStatements()
	grown := counter.grownStatements(runs.withEdits(), texts)
	if len(grown) == 0 {
		return ""
	}
	for i, g := range grown {
		grown[i].isGuess = len(vanished) > 0 && slices.ContainsFunc(added, func(o statementOutline) bool { return o.text == g.text })
	}
	first := counter.describeGrowth(runs, grown[0])
	others := slices.DeleteFunc(grown[1:], func(g growth) bool { return g.isGuess || g.isSlight() })
	// Name as many of the other statements as fit in maxCause.
	for shown := len(others); ; shown-- {
		if text := first + listGrowths(others, shown); shown == 0 || utf8.RuneCountInString(text) <= maxCause {
			return text
		}
	}
}

const (
	maxCause = 200 // runes of a reason that the first line of a screen still shows
	maxOther = 50  // runes of each statement after the first
)

// isSlight reports whether messages in progress, or a page split, may explain a growth.
func (g growth) isSlight() bool { return g.now-g.was < max(0.2, 0.1*g.was) }

func (counter *statementCounter) describeGrowth(runs pairedRuns, g growth) string {
	quoted := result.Statement{Text: g.text}.Quoted()
	was := g.was
	now := g.now
	switch callsWas, callsNow := callCounter.mediansPerMessage(runs, g.text); {
	case g.isGuess && counter.unit == "":
		return fmt.Sprintf("%s is new or edited, and runs %s per message", quoted, timesText(now))
	case g.isGuess:
		return fmt.Sprintf("%s is new or edited, and touches %s %s per message", quoted, roundedCountText(now), counter.unit)
	case counter.unit == "":
		return fmt.Sprintf("%s now runs %s per message, was %s", quoted, timesText(now), roundedCountText(was))
	case callsWas > 0 && now/callsNow-was/callsWas > (now-was)/callsNow/2: // most of the growth is within each call
		return fmt.Sprintf("%s now touches %s %s per call, was %s",
			quoted, roundedCountText(now/callsNow), counter.unit, roundedCountText(was/callsWas))
	default:
		return fmt.Sprintf("%s now touches %s %s per message, was %s", quoted, roundedCountText(now), counter.unit, roundedCountText(was))
	}
}

func timesText(calls float64) string {
	if text := roundedCountText(calls); text != "1" {
		return text + " times"
	}
	return "once"
}

// listGrowths returns a clause that names the first statements and counts the rest, or "" for none.
func listGrowths(grown []growth, shown int) string {
	var items []string
	for _, g := range grown[:shown] {
		quoted := result.Abridged(result.Statement{Text: g.text}.Quoted(), maxOther)
		items = append(items, fmt.Sprintf("%s (%s per message, was %s)", quoted, roundedCountText(g.now), roundedCountText(g.was)))
	}
	if rest := len(grown) - shown; rest > 0 {
		items = append(items, result.Plural(rest, "other statement"))
	}
	if len(items) == 0 {
		return ""
	}
	return "; also grew: " + strings.Join(items, ", ")
}

// roundedCountText formats a count per message or per call. Messages in progress make such a count inexact, so it
// rounds to a whole number within 3 % of one and from 10 on, and otherwise to one decimal: 1.98 is "2".
func roundedCountText(x float64) string {
	if whole := math.Round(x); x >= 10 || math.Abs(x-whole) < 0.03*whole {
		return result.NumberText(whole)
	}
	return strconv.FormatFloat(math.Round(10*x)/10, 'f', -1, 64)
}
