package recorder

import (
	"errors"
	"fmt"
	"iter"
	"math"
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

// extraction picks the entries of the selected messages out of the recording.
type extraction struct {
	*selection
	cfg          *Config
	faults       []result.Fault
	limits       limits
	due          [len(problemNames)]*dueTimes
	sequences    int64             // one more than the highest recorded sequence number
	texts        map[string]string // redacted texts, keyed by their recorded form
	textsSize    int
	dropped      droppedRange
	parseFailure *string
}

// Extract closes the recorder and returns the content of the run's journal: a summary of the
// problems, and the timelines of the listed messages. Both are nil if no message had a problem.
func (r *Recorder) Extract(a Audit) (*journal.Summary, iter.Seq[*journal.Message]) {
	return r.extract(a, journal.MaxListed)
}

func (r *Recorder) extract(a Audit, maxListed int64) (*journal.Summary, iter.Seq[*journal.Message]) {
	r.stop()
	defer r.Close()
	x := &extraction{selection: selectMessages(a.Exceptions, maxListed), cfg: &r.cfg, faults: a.Faults, texts: map[string]string{}}
	if x.total == 0 {
		return nil, nil
	}
	x.limits, x.dropped, x.parseFailure = limitsFor(len(x.listed)), r.spool.dropped, r.parseFailure.Load()
	for i := range x.due {
		x.due[i] = newDueTimes(r.cfg.Start, a.OfferedUntil)
	}
	err := r.spool.scan(x.visit)
	for i := range r.shards {
		err = errors.Join(err, r.shards[i].scan(x.visit))
	}
	if err != nil {
		x.dropped = droppedRange{err: fmt.Errorf("read the recording: %w", err), maxSeq: math.MaxInt64}
	}
	s := x.summary(a.Messages.Offered)
	s.Notes = x.notes(r.onWire.Load())
	return s, x.messages
}

func (ex *extraction) visit(seq int64, e *entry) {
	ex.sequences = max(ex.sequences, seq+1)
	problems := ex.problems.At(seq)
	if problems == 0 {
		return
	}
	if e.kind == due {
		for i := range problemIndexes(problems) {
			ex.due[i].add(e.at, ex.faults)
		}
	}
	if t := ex.bySeq[seq]; t != nil {
		kept := *e
		kept.text, kept.extra = ex.redact(e.text), ex.redact(e.extra)
		t.add(kept, ex.limits)
	}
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
	for i, name := range problemNames {
		if ex.counts[i] > 0 {
			p := ex.due[i].problem(name, ex.counts[i])
			ex.addListed(&p, 1<<i)
			s.Problems = append(s.Problems, p)
		}
	}
	return s
}

// addListed adds to the summary of a problem what only timelines show.
func (ex *extraction) addListed(p *journal.Problem, problem account.Problem) {
	inFlight := map[string]int64{}
	for _, t := range ex.listed {
		if t.Problems&problem == 0 {
			continue
		}
		p.Listed++
		if p.Listed <= maxFirstIDs {
			p.FirstIDs = append(p.FirstIDs, ex.id(t))
		}
		for _, kind := range t.laterFaults(ex.faults) {
			inFlight[kind]++
		}
	}
	p.InFlightAt = byCount(inFlight)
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
	for _, t := range ex.listed {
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
