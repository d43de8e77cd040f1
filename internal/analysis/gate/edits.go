package gate

import (
	"cmp"
	"math"
	"regexp"
	"slices"
	"strings"
)

// This file matches the old and the new text of SQL statements that a change has edited. The match
// is a guess, so it only affects which statement a failure names, and never the verdict or a figure.

// withEdits returns the runs as if the baseline had run each edited statement under its new text.
func (p pairedRuns) withEdits() pairedRuns {
	newText := p.matchEditedStatements()
	out := pairedRuns{candidate: p.candidate}
	for _, r := range p.baseline {
		run := *r
		work := *r.Work
		run.Work = &work
		work.Statements = slices.Clone(work.Statements)
		for i, s := range work.Statements {
			work.Statements[i].Text = cmp.Or(newText[s.Text], s.Text)
		}
		out.baseline = append(out.baseline, &run)
	}
	return out
}

// matchEditedStatements maps the text of a statement that vanished to that of the one that replaced
// it. The most similar ones are paired first.
func (p pairedRuns) matchEditedStatements() map[string]string {
	type edit struct {
		from, to string
		likeness float64
	}
	var possible []edit
	vanished, added := p.unmatchedStatements()
	for _, from := range vanished {
		for _, to := range added {
			if likeness := from.similarityTo(to); likeness > 0 {
				possible = append(possible, edit{from.text, to.text, likeness})
			}
		}
	}
	slices.SortStableFunc(possible, func(a, b edit) int { return cmp.Compare(b.likeness, a.likeness) })
	newText := map[string]string{}
	taken := map[string]bool{}
	for _, e := range possible {
		if newText[e.from] == "" && !taken[e.to] {
			newText[e.from] = e.to
			taken[e.to] = true
		}
	}
	return newText
}

// unmatchedStatements returns the statements that messages cause only in the baseline, and only in the candidate.
func (p pairedRuns) unmatchedStatements() (vanished, added []statementOutline) {
	for _, text := range p.statementTexts() {
		switch was, now := callCounter.mediansPerMessage(p, text); {
		case was > 0 && now == 0:
			vanished = append(vanished, outlineOf(text, was))
		case was == 0 && now > 0:
			added = append(added, outlineOf(text, now))
		}
	}
	return vanished, added
}

// statementOutline has the features by which an edited statement is recognised.
type statementOutline struct {
	text        string
	verb, table string   // table is "" if it names none
	words       []string // sorted and distinct
	calls       float64  // per message
}

var (
	// writtenTable matches a write, also in or after a WITH query, but not FOR UPDATE or DO UPDATE.
	writtenTable = regexp.MustCompile(`(?:^|[()])\s*(insert|update|delete|merge)\s+(?:(?:into|from|only)\s+)*([\pL\pN_.]+)`)
	readTable    = regexp.MustCompile(`\bfrom\s+([\pL\pN_.]+)`)
	sqlWord      = regexp.MustCompile(`[\pL_][\pL\pN_]*`)
)

func outlineOf(text string, calls float64) statementOutline {
	plain := strings.ToLower(strings.ReplaceAll(text, `"`, ""))
	o := statementOutline{text: text, verb: sqlWord.FindString(plain), calls: calls}
	o.words = slices.Compact(slices.Sorted(slices.Values(sqlWord.FindAllString(plain, -1))))
	if m := writtenTable.FindStringSubmatch(plain); m != nil {
		o.verb = m[1]
		o.table = m[2]
	} else if m := readTable.FindStringSubmatch(plain); m != nil {
		o.verb = "select"
		o.table = m[1]
	}
	return o
}

// minSharedWords is the share of their words that statements on different tables, or with different
// verbs, must have in common. Keywords alone give short statements about a third.
const minSharedWords = 0.5

// similarityTo returns 0 if other cannot be an edit of o, and otherwise a score that grows with
// their similarity. An edit either keeps the verb and the table, or keeps the number of calls and
// most words, as when a table is renamed.
func (o statementOutline) similarityTo(other statementOutline) float64 {
	shared := jaccardIndex(o.words, other.words)
	sameCalls := math.Abs(o.calls-other.calls) <= 0.1*o.calls // messages in progress blur the count
	sameTarget := o.table != "" && o.table == other.table && o.verb == other.verb
	switch {
	case sameTarget && sameCalls:
		return 1.1 + shared // the calls decide only between texts that are about as similar
	case sameTarget:
		return 1 + shared
	case sameCalls && shared >= minSharedWords:
		return shared
	default:
		return 0
	}
}
