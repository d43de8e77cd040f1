package terminal

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/profile"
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

// page builds terminal output. Each line has its control characters escaped.
type page struct{ strings.Builder }

func (p *page) line(format string, args ...any) {
	p.WriteString(strings.TrimRight(result.Plain(fmt.Sprintf(format, args...)), " ") + "\n")
}

// Journal returns the summary for a terminal. dir is the run's directory.
func Journal(s *journal.Summary, dir string) string {
	var p page
	if s.Messages == 0 {
		p.line("Run %s: none of %s messages was found lost, duplicated, stuck or parked.", s.Run, result.CountText(s.Offered))
		writeList(&p.Builder, "Notes", s.Notes)
		return p.String()
	}
	p.line("Run %s: %s of %s messages had a problem.", s.Run, result.CountText(s.Messages), result.CountText(s.Offered))
	example := ""
	for _, problem := range s.Problems {
		p.line("")
		p.line("%s: %s", problem.Name, meanings[problem.Name])
		p.line("  %s.", problem.Sentence())
		for _, id := range problem.FirstIDs {
			p.line("    %s", id)
			example = cmp.Or(example, id)
		}
		if more := problem.Count - int64(len(problem.FirstIDs)); more > 0 && len(problem.FirstIDs) > 0 {
			p.line("    and %s more", result.CountText(more))
		}
	}
	writeList(&p.Builder, "Notes", s.Notes)
	if example != "" {
		p.line("")
		p.line("Messages: %s", filepath.Join(dir, journal.FileMessages))
		p.line("Timeline: %s %s", journal.Command(dir), profile.ShellWord(example))
	}
	return p.String()
}

// Explanation returns the explanation for a terminal.
func Explanation(e *journal.Explanation) string {
	var p page
	switch e.Status {
	case journal.StatusListed:
		describeMessage(e, &p)
		writeTimeline(e, &p)
	case journal.StatusNoProblem:
		p.line("Message %d of run %s was not found lost, duplicated, stuck or parked. Only such messages have a timeline.", e.Seq, e.Run)
	default:
		p.line("Message %d of run %s is not listed, and may have had a problem: only %s of the %s messages with a problem are listed.",
			e.Seq, e.Run, result.CountText(e.Summary.Listed), result.CountText(e.Summary.Messages))
	}
	if e.Log != nil {
		writeServiceLog(e.Log, &p)
	}
	writeList(&p.Builder, "Notes", e.Notes)
	return p.String()
}

func describeMessage(e *journal.Explanation, p *page) {
	m := e.Message
	p.line("Message %s (sequence %d) of run %s", m.ID, m.Seq, e.Run)
	for _, problem := range m.Problems {
		p.line("  %s: %s", problem, meanings[problem])
	}
	if m.Key != "" {
		p.line("  business key %s", m.Key)
	}
	if len(m.Queues) > 0 {
		p.line("  found in: %s", strings.Join(m.Queues, ", "))
	}
	for _, f := range e.Faults {
		p.line("  active fault: %s, from %.3f s to %.3f s", f.Kind, f.StartSeconds, f.EndSeconds)
	}
	if _, _, seen := m.Span(); seen && len(e.Faults) == 0 {
		p.line("  no fault was active from when it was due until it was last seen")
	}
}

// writeTimeline prints the events of the message, merged with the starts and ends of its faults.
func writeTimeline(e *journal.Explanation, p *page) {
	m := e.Message
	var events []journal.Event
	if m.DueSeconds != nil {
		events = append(events, journal.Event{AtSeconds: *m.DueSeconds, Name: "due"})
	}
	events = append(events, m.Events...)
	for _, f := range e.Faults {
		events = append(events, journal.Event{
			AtSeconds: f.StartSeconds,
			Name:      "FAULT",
			Detail:    f.Kind + " starts",
		}, journal.Event{AtSeconds: f.EndSeconds, Name: "FAULT", Detail: f.Kind + " ends"})
	}
	slices.SortStableFunc(events, func(a, b journal.Event) int { return cmp.Compare(a.AtSeconds, b.AtSeconds) })
	p.line("")
	p.line("Timeline (seconds on the run's clock, and UTC)")
	for _, event := range events {
		p.line("  %9.4f  %s  %-10s %s", event.AtSeconds, e.Summary.WallTime(event.AtSeconds).Format("15:04:05.000"), event.Name, event.Detail)
	}
	if m.Incomplete {
		p.line("  This timeline may be incomplete; see the notes.")
	}
}

func writeServiceLog(l *journal.Log, p *page) {
	p.line("")
	p.line("Service log")
	for _, line := range l.Lines {
		p.line("  %s:%d: %s", line.File, line.Line, line.Text)
	}
	if more := l.Matches - int64(len(l.Lines)); more > 0 {
		p.line("  and %s more lines", result.CountText(more))
	}
	if l.Matches == 0 && len(l.Files) > 0 {
		searched := "the id"
		if l.Key != "" {
			searched += " or " + l.Key
		}
		p.line("  No line of %s contains %s.", strings.Join(l.Files, ", "), searched)
	}
	for _, note := range l.Notes {
		p.line("  %s", note)
	}
}
