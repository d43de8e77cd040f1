// Package explaindoc builds the documents of the command explain: the problems of a run, and the story of one message.
package explaindoc

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/report/document"
	"spillway/internal/result"
	"spillway/internal/result/journal"
)

// meanings define the problems.
var meanings = map[string]string{
	journal.Lost:          "confirmed by the broker, and found neither in the database nor in a queue",
	journal.NotAudited:    "not found, but the audit was incomplete",
	journal.Duplicated:    "took effect more than once",
	journal.WithoutEffect: "recorded as handled, without an effect",
	journal.Stuck:         "not handled, and still in a work or retry queue",
	journal.Parked:        "not handled, and moved to a dead-letter queue",
	journal.Unacked:       "handled, but still in a work queue",
	journal.WritesDiffer:  "caused other writes than in a reference run",

	journal.OrderWithoutEvent:    "the order is committed, and its event was neither delivered nor found in a queue",
	journal.EventWithoutOrder:    "the event was published, and no order is committed",
	journal.AcceptedWithoutOrder: "the response was 2xx, and no order is committed",
	journal.ChangedEventID:       "the event was published again with another id",
	journal.EventPending:         "the order is committed, and its event may yet be published",
}

// Run returns the document of a run's problems. dir is the run's directory.
func Run(s *journal.Summary, dir string) *document.Document {
	offered := result.CountText(s.Offered)
	d := &document.Document{Headline: fmt.Sprintf("Run %s: %s of %s messages had a problem.", s.Run, result.CountText(s.Messages), offered)}
	if s.Messages == 0 {
		d.Headline = fmt.Sprintf("Run %s: none of %s messages was found lost, duplicated, stuck or parked.", s.Run, offered)
	}

	example := ""
	for _, problem := range s.Problems {
		lines := append([]string{problem.Sentence() + "."}, problem.FirstIDs...)
		if len(problem.FirstIDs) > 0 {
			example = cmp.Or(example, problem.FirstIDs[0])
			lines = append(lines, andMore(problem.Count-int64(len(problem.FirstIDs))))
		}
		d.Section(problem.Name+": "+meanings[problem.Name]).Note(document.Essential, "", lines...)
	}
	d.Section("Notes").Note(document.Essential, "", s.Notes...)

	if example != "" {
		d.Section("").Add(
			document.Note{Label: "Messages", Code: []string{filepath.Join(dir, journal.FileMessages)}},
			document.Note{Label: "Timeline", Code: []string{journal.Command(dir) + " " + profile.ShellWord(example)}},
		)
	}
	return d
}

// Message returns the document of one message.
func Message(e *journal.Explanation) *document.Document {
	d := &document.Document{}
	switch e.Status {
	case journal.StatusListed:
		d.Headline = fmt.Sprintf("Message %s (sequence %d) of run %s", e.Message.ID, e.Seq, e.Run)
		d.Section("").Note(document.Essential, "", description(e)...)
		d.Section("Timeline (seconds on the run's clock, and UTC)").Add(timeline(e))
	case journal.StatusNoProblem:
		d.Headline = fmt.Sprintf("Message %d of run %s was not found lost, duplicated, stuck or parked. Only such messages have a timeline.", e.Seq, e.Run)
	default:
		d.Headline = fmt.Sprintf("Message %d of run %s is not listed, and may have had a problem: only %s of the %s messages with a problem are listed.",
			e.Seq, e.Run, result.CountText(e.Summary.Listed), result.CountText(e.Summary.Messages))
	}

	if e.Log != nil {
		d.Section("Service log").Add(document.Note{Texts: logLines(e.Log), IsUnwrapped: true})
	}
	d.Section("Notes").Note(document.Essential, "", e.Notes...)
	return d
}

func description(e *journal.Explanation) (lines []string) {
	m := e.Message
	for _, problem := range m.Problems {
		lines = append(lines, problem+": "+meanings[problem])
	}
	if m.Key != "" {
		lines = append(lines, "business key "+m.Key)
	}
	if len(m.Queues) > 0 {
		lines = append(lines, "found in: "+strings.Join(m.Queues, ", "))
	}

	for _, f := range e.Faults {
		lines = append(lines, fmt.Sprintf("active fault: %s, from %.3f s to %.3f s", f.Kind, f.StartSeconds, f.EndSeconds))
	}
	if _, _, seen := m.Span(); seen && len(e.Faults) == 0 {
		lines = append(lines, "no fault was active from when it was due until it was last seen")
	}
	return lines
}

// timeline merges the events of the message with the starts and ends of its faults.
func timeline(e *journal.Explanation) document.Table {
	events := slices.Clone(e.Message.Events)
	if due := e.Message.DueSeconds; due != nil {
		events = slices.Insert(events, 0, journal.Event{AtSeconds: *due, Name: "due"})
	}
	for _, f := range e.Faults {
		start := journal.Event{AtSeconds: f.StartSeconds, Name: "FAULT", Detail: f.Kind + " starts"}
		end := journal.Event{AtSeconds: f.EndSeconds, Name: "FAULT", Detail: f.Kind + " ends"}
		events = append(events, start, end)
	}
	slices.SortStableFunc(events, func(a, b journal.Event) int { return cmp.Compare(a.AtSeconds, b.AtSeconds) })

	t := document.Table{IsList: true}
	for _, event := range events {
		t.AddRow(fmt.Sprintf("%9.4f", event.AtSeconds), e.Summary.WallTime(event.AtSeconds).Format("15:04:05.000"), event.Name, event.Detail)
	}
	if e.Message.Incomplete {
		t.Hint = "This timeline may be incomplete; see the notes."
	}
	return t
}

func logLines(l *journal.Log) (lines []string) {
	for _, line := range l.Lines {
		lines = append(lines, fmt.Sprintf("%s:%d: %s", line.File, line.Line, line.Text))
	}
	lines = append(lines, andMore(l.Matches-int64(len(l.Lines))))

	if l.Matches == 0 && len(l.Files) > 0 {
		lines = append(lines, fmt.Sprintf("No line of %s contains %s.", strings.Join(l.Files, ", "), result.Joined(" or ", "the id", l.Key)))
	}
	return append(lines, l.Notes...)
}

// andMore counts what a list leaves out, or returns "".
func andMore(n int64) string {
	if n <= 0 {
		return ""
	}
	return "and " + result.CountText(n) + " more"
}
