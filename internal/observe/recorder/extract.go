package recorder

import (
	"fmt"
	"iter"
	"strings"
	"time"

	"spillway/internal/envelope"
	"spillway/internal/result"
	"spillway/internal/result/journal"
	"spillway/internal/validate/account"
)

const (
	maxFirstIDs    = 5        // ids listed for each problem in the summary
	maxShownText   = 500      // bytes of a text in a timeline
	maxTextsMemory = 32 << 20 // bytes of the distinct texts of all timelines
)

// Audit is what is known about a run after its audit.
type Audit struct {
	Exceptions   iter.Seq[account.Exception]
	Messages     *result.Messages
	Faults       []result.Fault
	OfferedUntil time.Duration // when the load ended
}

// extraction picks the entries of the selected messages out of the recording. A first pass over all blocks (index)
// finds which blocks each group of messages needs. The timelines are then built one group at a time, to bound memory.
type extraction struct {
	*selection
	recorder     *Recorder
	cfg          *Config
	groups       []group
	faults       []result.Fault
	limits       limits
	due          [len(problemNames)]*dueTimes
	sequences    int64             // one more than the highest recorded sequence number
	texts        map[string]string // redacted texts, keyed by their recorded form
	textsSize    int
	dropped      droppedRange
	parseFailure *string
}

// Extract stops the recorder and returns the content of the run's journal: a summary of the
// problems, and the timelines of the listed messages, which can be read until Close. Both are nil if
// no message had a problem.
func (r *Recorder) Extract(a Audit) (*journal.Summary, iter.Seq[*journal.Message]) {
	return r.extract(a, journal.MaxListed)
}

func (r *Recorder) extract(a Audit, maxListed int64) (*journal.Summary, iter.Seq[*journal.Message]) {
	r.stop()
	x := &extraction{selection: selectMessages(a.Exceptions, maxListed), recorder: r, cfg: &r.cfg, faults: a.Faults, texts: map[string]string{}}
	if x.total == 0 {
		return nil, nil
	}
	x.limits = limitsFor(len(x.listed))
	x.dropped = r.spool.dropped
	x.parseFailure = r.parseFailure.Load()
	for i := range x.due {
		x.due[i] = newDueTimes(r.cfg.Start, a.OfferedUntil)
	}
	x.index()
	s := x.summary(a.Messages.Offered)
	s.Notes = x.notes(r.onWire.Load())
	return s, x.messages
}

// redact masks the secrets in a text and then truncates it. Truncating first could split a secret.
func (ex *extraction) redact(text string) string {
	if text == "" {
		return ""
	}
	if known, ok := ex.texts[text]; ok {
		return known
	}
	if ex.textsSize > maxTextsMemory {
		return "(text not kept)"
	}
	shown := ex.cfg.Redact(text)
	if len(shown) > maxShownText {
		shown = shown[:maxShownText] + "…"
	}
	shown = strings.ToValidUTF8(shown, "\uFFFD")
	const mapEntry = 64 // bytes, roughly
	ex.texts[text] = shown
	ex.textsSize += len(text) + len(shown) + mapEntry
	return shown
}

func (ex *extraction) summary(offered int64) *journal.Summary {
	s := &journal.Summary{
		Schema: journal.Schema, Run: ex.cfg.Run, ClockStart: ex.cfg.Clock.Wall(0).UTC(),
		Offered: offered, Sequences: max(ex.sequences, offered), Messages: ex.total, Listed: int64(len(ex.listed)),
	}
	var problems [len(problemNames)]listedProblem
	for t := range ex.timelines {
		later := t.laterFaults(ex.faults)
		for i := range problemIndexes(t.Problems) {
			problems[i].add(ex.id, t, later)
		}
	}
	for i, name := range problemNames {
		if ex.counts[i] > 0 {
			p := ex.due[i].problem(name, ex.counts[i])
			p.Listed = problems[i].count
			p.FirstIDs = problems[i].firstIDs
			p.InFlightAt = byCount(problems[i].inFlight)
			s.Problems = append(s.Problems, p)
		}
	}
	return s
}

// listedProblem is the part of a problem's summary that only timelines show.
type listedProblem struct {
	count    int64
	firstIDs []string
	inFlight map[string]int64 // messages that were in flight when a fault started, by the kind of fault
}

func (p *listedProblem) add(id func(*timeline) string, t *timeline, laterFaults []string) {
	p.count++
	if p.inFlight == nil {
		p.inFlight = map[string]int64{}
	}
	if p.count <= maxFirstIDs {
		p.firstIDs = append(p.firstIDs, id(t))
	}
	for _, kind := range laterFaults {
		p.inFlight[kind]++
	}
}

// notes returns the limitations of the timelines.
func (ex *extraction) notes(onWire bool) []string {
	notes := []string{}
	add := func(condition bool, format string, args ...any) {
		if condition {
			notes = append(notes, ex.cfg.Redact(fmt.Sprintf(format, args...)))
		}
	}
	count := func(n int64) string { return result.NumberText(float64(n)) }
	listed := int64(len(ex.listed))
	add(listed < ex.total, "Only %s of the %s messages with a problem are listed: the first of each problem.", count(listed), count(ex.total))
	add(ex.dropped.err != nil, "Events of some messages, from sequence number %d on, were not recorded: %v.", ex.dropped.minSeq, ex.dropped.err)
	add(ex.cfg.UserService && !onWire, "The service was observed from outside, so timelines lack its deliveries, acks and publishes.")
	if ex.parseFailure != nil {
		add(true, "Some of the service's traffic could not be parsed, so timelines may lack deliveries, acks and publishes: %s.", *ex.parseFailure)
	}
	add(ex.cfg.Unchecked != nil && ex.cfg.Unchecked(), journal.NoteUnchecked)
	return notes
}

// id returns the id under which the message was published.
func (ex *extraction) id(t *timeline) string {
	if t.due == nil {
		return journal.UnknownTime + "-" + journal.IDSuffix(ex.cfg.Run, t.Seq)
	}
	return envelope.Identity{Run: ex.cfg.Run, Seq: t.Seq}.MessageID(ex.cfg.Clock.Wall(*t.due))
}

func (ex *extraction) messages(yield func(*journal.Message) bool) {
	for t := range ex.timelines {
		if !yield(ex.message(t)) {
			return
		}
	}
}

func (ex *extraction) message(t *timeline) *journal.Message {
	m := &journal.Message{
		ID: ex.id(t), Seq: t.Seq, Queues: []string{}, Faults: []string{}, Events: t.events(),
		DueSeconds: optionalSeconds(t.due), ConfirmedSeconds: optionalSeconds(t.confirmed), Incomplete: ex.dropped.affects(t.Seq) || ex.parseFailure != nil,
	}
	m.Key = ex.cfg.Key.Format(ex.cfg.Run, t.Seq, m.ID)
	for i := range problemIndexes(t.Problems) {
		m.Problems = append(m.Problems, problemNames[i])
	}
	for _, queue := range t.Queues {
		m.Queues = append(m.Queues, ex.redact(queue))
	}
	if start, end, ok := m.Span(); ok {
		m.Faults = journal.ActiveFaults(ex.faults, start, end)
	}
	return m
}

func optionalSeconds(d *time.Duration) *float64 {
	if d == nil {
		return nil
	}
	return new(seconds(*d))
}
