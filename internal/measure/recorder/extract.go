package recorder

import (
	"errors"
	"fmt"
	"iter"
	"math"
	"strings"
	"time"

	"spillway/internal/envelope"
	"spillway/internal/measure/ledger"
	"spillway/internal/result"
	"spillway/internal/result/journal"
)

const (
	maxFirstIDs    = 5        // of each problem in the summary
	maxShownText   = 500      // bytes of a text in a timeline
	maxTextsMemory = 32 << 20 // bytes of the distinct texts of all timelines
)

// Audit is what is known about a run after its audit.
type Audit struct {
	Exceptions   iter.Seq[ledger.Exception]
	Messages     *result.Messages
	Faults       []result.Fault
	OfferedUntil time.Duration
}

// extraction picks the entries of the selected messages out of the recording.
type extraction struct {
	*selection
	cfg       *Config
	faults    []result.Fault
	limits    limits
	due       [len(problemNames)]*dueTimes
	sequences int64
	texts     map[string]string // redacted, by their recorded form
	textsSize int
	lost      loss
	blind     *string
}

// Extract closes the recorder and returns the content of the journal. The summary is nil if no
// message had a problem.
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
	x.limits, x.lost, x.blind = limitsFor(len(x.listed)), r.spool.lost, r.blind.Load()
	for i := range x.due {
		x.due[i] = newDueTimes(r.cfg.Start, a.OfferedUntil)
	}
	err := r.spool.scan(x.visit)
	for i := range r.shards {
		err = errors.Join(err, r.shards[i].scan(x.visit))
	}
	if err != nil {
		x.lost = loss{err: fmt.Errorf("read the recording: %w", err), maxSeq: math.MaxInt64}
	}
	s := x.summary(a.Messages.Offered)
	s.Notes = x.notes(a.Messages, r.onWire.Load())
	return s, x.messages
}

func (x *extraction) visit(seq int64, e *entry) {
	x.sequences = max(x.sequences, seq+1)
	problems := x.problems.At(seq)
	if problems == 0 {
		return
	}
	if e.kind == due {
		for i := range indexes(problems) {
			x.due[i].add(e.at, x.faults)
		}
	}
	if t := x.bySeq[seq]; t != nil {
		kept := *e
		kept.text, kept.extra = x.publishable(e.text), x.publishable(e.extra)
		t.add(kept, x.limits)
	}
}

// publishable masks the secrets in a text and then truncates it. Truncating first could split a
// secret.
func (x *extraction) publishable(text string) string {
	if text == "" {
		return ""
	}
	if known, ok := x.texts[text]; ok {
		return known
	}
	if x.textsSize > maxTextsMemory {
		return "(text not kept)"
	}
	shown := x.cfg.Redact(text)
	if len(shown) > maxShownText {
		shown = shown[:maxShownText] + "…"
	}
	shown = strings.ToValidUTF8(shown, "\uFFFD")
	const mapEntry = 64 // bytes, roughly
	x.texts[text] = shown
	x.textsSize += len(text) + len(shown) + mapEntry
	return shown
}

func (x *extraction) summary(offered int64) *journal.Summary {
	s := &journal.Summary{
		Schema: journal.Schema, Run: x.cfg.Run, ClockStart: x.cfg.Clock.Wall(0).UTC(),
		Offered: offered, Sequences: max(x.sequences, offered), Messages: x.total, Listed: int64(len(x.listed)),
	}
	for i, name := range problemNames {
		if x.counts[i] > 0 {
			p := x.due[i].problem(name, x.counts[i])
			x.addListed(&p, 1<<i)
			s.Problems = append(s.Problems, p)
		}
	}
	return s
}

// addListed adds to the summary of a problem what only timelines show.
func (x *extraction) addListed(p *journal.Problem, problem ledger.Problem) {
	inFlight := map[string]int64{}
	for _, t := range x.listed {
		if t.Problems&problem == 0 {
			continue
		}
		if p.Listed++; p.Listed <= maxFirstIDs {
			p.FirstIDs = append(p.FirstIDs, x.id(t))
		}
		for _, kind := range t.laterFaults(x.faults) {
			inFlight[kind]++
		}
	}
	p.InFlightAt = byCount(inFlight)
}

// notes returns the limitations of the timelines.
func (x *extraction) notes(m *result.Messages, onWire bool) []string {
	notes := []string{}
	add := func(condition bool, format string, args ...any) {
		if condition {
			notes = append(notes, x.cfg.Redact(fmt.Sprintf(format, args...)))
		}
	}
	count := func(n int64) string { return result.NumberText(float64(n)) }
	listed := int64(len(x.listed))
	add(listed < x.total, "Only %s of the %s messages with a problem are listed: the first of each problem.", count(listed), count(x.total))
	add(x.lost.err != nil, "Events of some messages, from sequence number %d on, were not recorded: %v.", x.lost.minSeq, x.lost.err)
	add(x.cfg.Service && !onWire, "The service was observed from outside, so timelines lack its deliveries, acks and publishes.")
	if x.blind != nil {
		add(true, "Some of the service's traffic could not be parsed, so timelines may lack deliveries, acks and publishes: %s.", *x.blind)
	}
	add(m.Settled > 0, journal.NoteUnchecked)
	return notes
}

// id returns the id under which the message was published.
func (x *extraction) id(t *timeline) string {
	if t.due == nil {
		return journal.UnknownTime + "-" + journal.IDSuffix(x.cfg.Run, t.Seq)
	}
	return envelope.Identity{Run: x.cfg.Run, Seq: t.Seq}.MessageID(x.cfg.Clock.Wall(*t.due))
}

func (x *extraction) messages(yield func(*journal.Message) bool) {
	for _, t := range x.listed {
		if !yield(x.message(t)) {
			return
		}
	}
}

func (x *extraction) message(t *timeline) *journal.Message {
	m := &journal.Message{
		ID: x.id(t), Seq: t.Seq, Queues: []string{}, Faults: []string{}, Events: t.events(),
		DueSeconds: optionalSeconds(t.due), ConfirmedSeconds: optionalSeconds(t.confirmed), Incomplete: x.lost.affects(t.Seq) || x.blind != nil,
	}
	m.Key = x.cfg.Key.Format(x.cfg.Run, t.Seq, m.ID)
	for i := range indexes(t.Problems) {
		m.Problems = append(m.Problems, problemNames[i])
	}
	for _, queue := range t.Queues {
		m.Queues = append(m.Queues, x.publishable(queue))
	}
	if start, end, ok := m.Span(); ok {
		m.Faults = journal.ActiveFaults(x.faults, start, end)
	}
	return m
}

func optionalSeconds(d *time.Duration) *float64 {
	if d == nil {
		return nil
	}
	return new(seconds(*d))
}
