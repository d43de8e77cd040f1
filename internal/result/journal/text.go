package journal

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// meanings define the problems.
var meanings = map[string]string{
	Lost:          "confirmed by the broker, and found neither in the database nor in a queue",
	NotAudited:    "not found, but the audit was incomplete",
	Duplicated:    "took effect more than once",
	WithoutEffect: "recorded as handled, without an effect",
	Stuck:         "not handled, and still in a work or retry queue",
	Parked:        "not handled, and moved to a dead-letter queue",
	Unacked:       "handled, but still in a work queue",
	WritesDiffer:  "caused other writes than in a calm run",

	OrderWithoutEvent:    "the order is committed, and its event was neither delivered nor found in a queue",
	EventWithoutOrder:    "the event was published, and no order is committed",
	AcceptedWithoutOrder: "the response was 2xx, and no order is committed",
	ChangedEventID:       "the event was published again with another id",
	EventPending:         "the order is committed, and its event may yet be published",
}

// page builds terminal output. Each line has its control characters escaped.
type page struct{ strings.Builder }

func (p *page) line(format string, args ...any) {
	p.WriteString(strings.TrimRight(result.Plain(fmt.Sprintf(format, args...)), " ") + "\n")
}

// Text returns the summary for a terminal. dir is the run's directory.
func (s *Summary) Text(dir string) string {
	var p page
	if s.Messages == 0 {
		p.line("Run %s: none of %s messages was found lost, duplicated, stuck or parked.", s.Run, count(s.Offered))
		result.WriteList(&p.Builder, "Notes", s.Notes)
		return p.String()
	}
	p.line("Run %s: %s of %s messages had a problem.", s.Run, count(s.Messages), count(s.Offered))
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
			p.line("    and %s more", count(more))
		}
	}
	result.WriteList(&p.Builder, "Notes", s.Notes)
	if example != "" {
		p.line("")
		p.line("Messages: %s", filepath.Join(dir, FileMessages))
		p.line("Timeline: %s %s", Command(dir), profile.ShellWord(example))
	}
	return p.String()
}

// Text returns the explanation for a terminal.
func (e *Explanation) Text() string {
	var p page
	switch e.Status {
	case StatusListed:
		e.describe(&p)
		e.timeline(&p)
	case StatusNoProblem:
		p.line("Message %d of run %s was not found lost, duplicated, stuck or parked. Only such messages have a timeline.", e.Seq, e.Run)
	default:
		p.line("Message %d of run %s is not listed, and may have had a problem: only %s of the %s messages with a problem are listed.",
			e.Seq, e.Run, count(e.summary.Listed), count(e.summary.Messages))
	}
	if e.Log != nil {
		e.Log.print(&p)
	}
	result.WriteList(&p.Builder, "Notes", e.Notes)
	return p.String()
}

func (e *Explanation) describe(p *page) {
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

// timeline prints the events of the message, merged with the starts and ends of its faults.
func (e *Explanation) timeline(p *page) {
	m := e.Message
	var events []Event
	if m.DueSeconds != nil {
		events = append(events, Event{AtSeconds: *m.DueSeconds, Name: "due"})
	}
	events = append(events, m.Events...)
	for _, f := range e.Faults {
		events = append(events, Event{f.StartSeconds, "FAULT", f.Kind + " starts"}, Event{f.EndSeconds, "FAULT", f.Kind + " ends"})
	}
	slices.SortStableFunc(events, func(a, b Event) int { return cmp.Compare(a.AtSeconds, b.AtSeconds) })
	p.line("")
	p.line("Timeline (seconds on the run's clock, and UTC)")
	for _, event := range events {
		p.line("  %9.4f  %s  %-10s %s", event.AtSeconds, e.summary.wallTime(event.AtSeconds).Format("15:04:05.000"), event.Name, event.Detail)
	}
	if m.Incomplete {
		p.line("  This timeline may be incomplete; see the notes.")
	}
}

func (l *Log) print(p *page) {
	p.line("")
	p.line("Service log")
	for _, line := range l.Lines {
		p.line("  %s:%d: %s", line.File, line.Line, line.Text)
	}
	if more := l.Matches - int64(len(l.Lines)); more > 0 {
		p.line("  and %s more lines", count(more))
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
