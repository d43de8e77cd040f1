package drilldoc

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"spillway/internal/drill"
	"spillway/internal/report/document"
	"spillway/internal/result"
)

// maxScreenRows is more than any suite has. Of more drills than that, which are random, the screen omits those that passed.
const maxScreenRows = 100

// statuses has the words and the colour of each status.
var statuses = map[drill.Status]struct {
	row, counted string
	tone         document.Tone
}{
	drill.Pass:         {"pass", "passed", document.Good},
	drill.Fail:         {"FAIL", "failed", document.Bad},
	drill.Inconclusive: {"????", "inconclusive", document.Warn},
	drill.Skipped:      {"skip", "skipped", document.Neutral},
}

// outcomeTables says what each drill showed, and links to the page of its run.
func outcomeTables(rows []drill.Result, isBuiltIn bool, folder document.Folder) []document.Block {
	head := []string{"outcome", "drill", "what it showed"}
	shown := document.Table{Importance: document.Essential, Head: head, IsList: true}
	passed := document.Table{Head: head, IsList: true}
	if slices.ContainsFunc(rows, func(o drill.Result) bool { return o.Status == drill.Inconclusive }) {
		shown.Hint = "A drill with ???? is inconclusive: it has neither passed nor failed."
	}

	for i := range rows {
		o := &rows[i]
		title := document.Link{Text: titleOf(o)}
		if o.RunID != "" {
			title.Href = folder.RunHref(o.Name)
		}

		lines := outcomeLines(o, isBuiltIn)
		row := []document.Cell{
			{Text: statuses[o.Status].row, Tone: statuses[o.Status].tone},
			{Links: []document.Link{title}},
			{Text: lines[0], Below: lines[1:], IsProse: true},
		}
		if o.Status == drill.Pass && len(rows) > maxScreenRows {
			passed.Rows = append(passed.Rows, row)
		} else {
			shown.Rows = append(shown.Rows, row)
		}
	}
	return []document.Block{shown, passed}
}

// titleOf returns the title of a drill. A built-in one has only a name.
func titleOf(o *drill.Result) string { return cmp.Or(o.Title, o.Name) }

// outcomeLines returns at least one line: what a drill showed or why it did not pass, and then what qualifies that.
func outcomeLines(o *drill.Result, isBuiltIn bool) []string {
	lines := []string{o.Line()}
	if evidence := Evidence(o); isBuiltIn && evidence != "" {
		lines = append(slices.Clone(o.Reasons), evidence)
	}

	for i, p := range o.Problems {
		if i > 0 && i < o.Diagnoses { // a further defect, which a Fix refers to
			lines = append(lines, result.Joined(": ", p.What, p.Why))
		}
	}
	return slices.Concat(lines, o.Diff, EarlierAttempts(o), o.Notes)
}

// Evidence summarises the evidence of a drill's faults, followed by its message counts.
func Evidence(o *drill.Result) string {
	var parts []string
	for name, value := range o.Evidence {
		text := drill.ValueText(value)
		if strings.HasSuffix(string(name), "_seconds") {
			text = result.DurationText(value)
		}
		parts = append(parts, result.EvidenceLabel(name)+" "+text)
	}
	slices.Sort(parts)

	if m := o.Messages; m != nil {
		parts = append(parts, fmt.Sprintf("%d offered, %d applied, %d parked, %d duplicates absorbed", m.Offered, m.Applied, m.Parked, m.DuplicateDeliveries))
		if !slices.Contains(o.NotMeasured, "messages.lost") {
			parts = append(parts, fmt.Sprintf("%d lost", m.Lost))
		}
		if m.Lost > 0 && o.Status == drill.Pass {
			parts = append(parts, "which this drill expects")
		}
	}
	return strings.Join(parts, ", ") + result.NotChecked(o.Checks.Unchecked())
}

// EarlierAttempts describes the earlier attempts of a drill, one per line.
func EarlierAttempts(o *drill.Result) (lines []string) {
	for i, summary := range o.Earlier {
		lines = append(lines, fmt.Sprintf("attempt %d %s", i+1, summary))
	}
	return lines
}

// runsTable says what each drill does, and how long it took.
func runsTable(drills []drill.Result) document.Table {
	t := document.Table{Head: []string{"drill", "what happens", "time", "run"}}
	for i := range drills {
		o := &drills[i]
		took := document.NoValue
		if o.Attempts > 0 {
			took = result.DurationText(o.Seconds)
		}
		t.Rows = append(t.Rows, []document.Cell{{Text: titleOf(o)}, document.Prose(o.Description), {Text: took}, {Text: cmp.Or(o.RunID, document.NoValue)}})
	}
	return t.WithoutEmptyColumns()
}
