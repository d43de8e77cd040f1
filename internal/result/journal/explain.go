package journal

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"regexp"
	"strconv"
	"strings"
	"time"

	"spillway/internal/envelope"
	"spillway/internal/profile"
	"spillway/internal/result"
)

var (
	// ErrID is wrapped for an id that names no message of the run, or several.
	ErrID = errors.New("invalid message id")
	// ErrNoTimelines is wrapped for a result that counts messages with a problem, but has no
	// timelines file.
	ErrNoTimelines = errors.New("no timelines")
)

// Values of Explanation.Status.
const (
	StatusListed    = "listed"     // the message has a problem and a timeline
	StatusNoProblem = "no-problem" // every message with a problem is listed, and this one is not
	StatusUnknown   = "unknown"    // the message is not listed, but the list is incomplete
)

// Explanation is everything that a run's directory records about one message.
type Explanation struct {
	Run     string        `json:"run"`
	Seq     int64         `json:"seq"`
	Status  string        `json:"status"`
	Message *Message      `json:"message"` // null unless the message is listed
	Faults  []FaultWindow `json:"faults"`  // faults that were active at any time from due to last seen
	Log     *Log          `json:"log"`     // null without logs of a service
	Notes   []string      `json:"notes"`

	Summary *Summary `json:"-"`
}

// FaultWindow is the time in which a fault was active.
type FaultWindow struct {
	Kind         string  `json:"kind"`
	StartSeconds float64 `json:"start_seconds"`
	EndSeconds   float64 `json:"end_seconds"`
}

// Command returns the command line that explains a run's directory.
func Command(dir string) string { return "spillway explain " + profile.ShellPath(dir) }

// Summarise returns the summary of a run. It is empty for a run without problems, which has no
// timelines.
func Summarise(res *result.Result) (*Summary, error) {
	s, err := ReadSummary(res)
	if !errors.Is(err, fs.ErrNotExist) {
		return s, err
	}
	m := &res.Messages
	if problems := problemsOf(m); problems != "" {
		why := "spillway writes none with --observers off or when it is killed, and earlier versions wrote none"
		if finding, ok := res.FindingMessage(result.CodeTimelinesUnsaved); ok {
			why = finding
		}
		return nil, fmt.Errorf("%w: %s has no %s, although its result counts %s: %s; repeat the run from its %s",
			ErrNoTimelines, result.Plain(res.Dir), FileTimelines, problems, result.Plain(why), result.FileProfile)
	}
	s = &Summary{Schema: Schema, Run: res.Run.ID, Offered: m.Offered, Sequences: m.Offered, Problems: []Problem{}, Notes: []string{}}
	if !res.Known("messages.applied") {
		s.Notes = append(s.Notes, NoteUnchecked)
	}
	return s, nil
}

// NoteUnchecked is the note of a run whose service does not report what it has done.
const NoteUnchecked = "Without service.done or commits that name the messages, lost and duplicated ones cannot be detected."

// problemsOf lists the message counts that need a follow-up, or returns "" if there are none.
func problemsOf(m *result.Messages) string {
	var problems []string
	add := func(n *int64, name string) {
		if n != nil && *n > 0 {
			problems = append(problems, result.CountText(*n)+" "+name)
		}
	}
	add(&m.Lost, "lost")
	add(&m.NotAudited, "not audited")
	add(&m.DuplicateEffects, "duplicate effects")
	add(&m.MissingEffects, "missing effects")
	add(m.WithoutEffect, "without effect")
	add(m.GivenUp, "given up")
	add(&m.QueuedAtEnd, "still queued")
	add(&m.Parked, "parked")
	add(m.Unacked, "unacked")
	return strings.Join(problems, ", ")
}

// Explain explains the message that text names: a business key, an id, a sequence number, or a
// unique prefix of the id of a listed message.
func Explain(res *result.Result, text string) (*Explanation, error) {
	keys := keyTemplateOf(res)
	q, err := parseQuery(res.Run.ID, keys, text)
	if err != nil {
		return nil, err
	}
	s, err := Summarise(res)
	if err != nil {
		return nil, err
	}
	var m *Message
	if s.Listed > 0 {
		if m, err = find(res, q); err != nil {
			return nil, err
		}
	}
	e := &Explanation{Run: s.Run, Seq: q.seq, Message: m, Faults: []FaultWindow{}, Notes: s.Notes, Summary: s}
	switch {
	case m != nil:
		e.Seq = m.Seq
		e.Status = StatusListed
		e.Faults = windowsOf(res.Faults, m)
	case q.seq == envelope.NoSeq:
		return nil, fmt.Errorf("%w: no listed message starts with %s; give the full id or the sequence number", ErrID, q.prefix)
	case q.seq >= s.Sequences && !hasGaps(res):
		return nil, fmt.Errorf("%w: run %s has no message %d; it offered %s, numbered from 0", ErrID, result.Plain(s.Run), q.seq, result.CountText(s.Offered))
	case s.Listed < s.Messages:
		e.Status = StatusUnknown
	default:
		e.Status = StatusNoProblem
	}
	e.Log = searchLogs(res.Dir, IDSuffix(s.Run, e.Seq), keys.formatWithoutID(s.Run, e.Seq))
	return e, nil
}

// hasGaps reports whether sequence numbers can exceed the number of messages. In a closed-loop run,
// each instance takes its own blocks of numbers and may not use them all.
func hasGaps(res *result.Result) bool {
	return res.Run.LoadMode == "closed" && len(res.Run.Instances) > 1
}

// IDSuffix returns the second half of a message's id, which does not depend on its due time and is
// unique in the run.
func IDSuffix(run string, seq int64) string {
	const length = len("8000-000000000000")
	id := envelope.Identity{Run: run, Seq: seq}.UUID(time.Time{}).String()
	return id[len(id)-length:]
}

// query is a sequence number or, if that is envelope.NoSeq, a prefix of an id.
type query struct {
	seq    int64
	prefix string // lower case, without dashes
}

var (
	sequenceNumber = regexp.MustCompile(`^(0|[1-9]\d{0,12})$`) // no leading 0, so the prefix of an id, which starts with 0, never matches
	idPrefix       = regexp.MustCompile(`^[0-9a-f]{2,32}$`)
	idWithoutTime  = regexp.MustCompile(`^\*[0-9a-f]{16}$`)
)

// parseQuery accepts ids as logs and databases print them: in upper case, without dashes, in quotes
// or braces.
func parseQuery(run string, keys KeyTemplate, text string) (query, error) {
	if seq := keys.sequence(run, text); seq != envelope.NoSeq {
		return query{seq: seq}, nil
	}
	trimmed := strings.Trim(text, " \t\r\n\"'{},….")
	if sequenceNumber.MatchString(trimmed) {
		seq, err := strconv.ParseInt(trimmed, 10, 64)
		return query{seq: seq}, err
	}
	const half = 16 // half of an id, in hexadecimal digits
	digits := compactID(trimmed)
	switch {
	case idPrefix.MatchString(digits) && len(digits) < 2*half && !strings.HasPrefix(trimmed, "-"):
		return query{seq: envelope.NoSeq, prefix: digits}, nil
	case len(digits) == 2*half && idPrefix.MatchString(digits), idWithoutTime.MatchString(digits):
		suffix := digits[len(digits)-half:]
		seq, err := strconv.ParseInt(suffix[6:], 16, 64) // the last 40 bits of an id are the sequence number
		if err != nil || compactID(IDSuffix(run, seq)) != suffix {
			return query{}, fmt.Errorf("%w: %s is not a message of run %s; check that the directory is that of the right run", ErrID, trimmed, result.Plain(run))
		}
		return query{seq: seq}, nil
	default:
		return query{}, fmt.Errorf("%w: %.60q; want an id or key from %s, a unique prefix of an id, or a sequence number", ErrID, text, FileMessages)
	}
}

func compactID(id string) string { return strings.ToLower(strings.ReplaceAll(id, "-", "")) }

// find returns the listed message that a query names, or nil.
func find(res *result.Result, q query) (*Message, error) {
	r, err := open(res)
	if err != nil {
		return nil, err
	}
	defer r.close()
	var found *Message
	for {
		m, err := r.next()
		switch {
		case errors.Is(err, io.EOF):
			return found, nil
		case err != nil:
			return nil, err
		case q.prefix == "" && m.Seq == q.seq:
			return m, nil
		case q.prefix == "" || !strings.HasPrefix(compactID(m.ID), q.prefix):
		case found != nil:
			return nil, fmt.Errorf("%w: several messages start with %s, such as %s and %s; give the full id or the sequence number",
				ErrID, q.prefix, result.Plain(found.ID), result.Plain(m.ID))
		default:
			found = m
		}
	}
}

// Span returns the times at which a message was due and last seen. ok is false if it has neither.
func (m *Message) Span() (start, end float64, ok bool) {
	switch {
	case m.DueSeconds != nil:
		start = *m.DueSeconds
	case len(m.Events) > 0:
		start = m.Events[0].AtSeconds
	default:
		return 0, 0, false
	}
	end = start
	for _, e := range m.Events {
		end = max(end, e.AtSeconds)
	}
	return start, end, true
}

func windowsOf(faults []result.Fault, m *Message) []FaultWindow {
	windows := []FaultWindow{}
	start, end, ok := m.Span()
	for _, f := range faults {
		if ok && f.StartSeconds <= end && start <= f.EndSeconds {
			windows = append(windows, FaultWindow{Kind: f.Kind, StartSeconds: f.StartSeconds, EndSeconds: f.EndSeconds})
		}
	}
	return windows
}
