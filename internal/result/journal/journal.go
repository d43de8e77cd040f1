// Package journal reads and writes the files that list a run's lost, duplicated, stuck and parked
// messages, and explains them. Package recorder produces their content.
//
// timelines.jsonl holds a Summary on its first line, then one Message per line. messages.csv lists
// the same messages for spreadsheets and scripts; it is never read back. Times are seconds on the
// run's clock, as in result.json. All text in the files is untrusted.
package journal

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"spillway/internal/result"
)

// Names of the files in a run's directory.
const (
	FileMessages  = "messages.csv"
	FileTimelines = "timelines.jsonl"
)

// Schema is the version of timelines.jsonl that this build writes and reads.
const Schema = "spillway.timelines/1"

// MaxListed is the maximum number of messages in the files. The summary counts all.
const MaxListed = 100_000

// Names of the problems, the worst first.
const (
	Lost                 = "lost"
	NotAudited           = "not-audited"
	Duplicated           = "duplicated"
	WithoutEffect        = "without-effect"
	Stuck                = "stuck"
	Parked               = "parked"
	Unacked              = "unacked"
	WritesDiffer         = "writes-differ"
	OrderWithoutEvent    = result.CodeOrderWithoutEvent
	EventWithoutOrder    = result.CodeEventWithoutOrder
	AcceptedWithoutOrder = result.CodeAcceptedWithoutOrder
	ChangedEventID       = result.CodeChangedEventID
	EventPending         = result.CodeEventPending
)

// Summary counts the messages with a problem, whether they are listed or not.
type Summary struct {
	Schema     string    `json:"schema"`
	Run        string    `json:"run"`
	ClockStart time.Time `json:"clock_start,omitzero"` // the wall time of second 0
	Offered    int64     `json:"offered"`
	Sequences  int64     `json:"sequences"` // one more than the highest sequence number
	Messages   int64     `json:"messages"`  // number of messages with a problem
	Listed     int64     `json:"listed"`    // how many of Messages are in the files
	Problems   []Problem `json:"problems"`  // the worst first
	Notes      []string  `json:"notes"`     // what was not observed or not kept
}

// Problem summarises the messages with one problem. A message can have several.
type Problem struct {
	Name            string       `json:"name"`
	Count           int64        `json:"count"`
	Listed          int64        `json:"listed"`      // how many of Count are in the files
	DueUnknown      int64        `json:"due_unknown"` // how many of Count have no known due time; the fields below exclude them
	FirstDueSeconds *float64     `json:"first_due_seconds"`
	LastDueSeconds  *float64     `json:"last_due_seconds"`
	DueDuring       []FaultCount `json:"due_during"`   // messages due during each kind of fault, the highest count first
	InFlightAt      []FaultCount `json:"in_flight_at"` // like DueDuring, for listed messages that were due before a fault and last seen after its start
	DueHistogram    Histogram    `json:"due_histogram"`
	FirstIDs        []string     `json:"first_ids"`
}

// FaultCount is the number of messages that a kind of fault may have affected.
type FaultCount struct {
	Fault string `json:"fault"`
	Count int64  `json:"count"`
}

// Histogram counts messages by due time. All histograms of a summary have the same buckets.
type Histogram struct {
	StartSeconds float64 `json:"start_seconds"`
	StepSeconds  float64 `json:"step_seconds"`
	Counts       []int64 `json:"counts"`
}

// Message is one message with a problem. A time that is unknown is null.
type Message struct {
	ID               string   `json:"id"`            // starts with UnknownTime if the due time was not recorded
	Key              string   `json:"key,omitempty"` // business key, as service.done.key defines it
	Seq              int64    `json:"seq"`
	Problems         []string `json:"problems"`
	Queues           []string `json:"queues"` // queues in which the audit found the message
	Faults           []string `json:"faults"` // kinds of the faults that were active at any time from due to last seen
	DueSeconds       *float64 `json:"due_seconds"`
	ConfirmedSeconds *float64 `json:"confirmed_seconds"`
	Incomplete       bool     `json:"incomplete"` // events may be missing, although no Omitted event shows it; Summary.Notes says why
	Events           []Event  `json:"events"`
}

// UnknownTime replaces the first half of a message's id if its due time, which that half encodes,
// was not recorded. The second half is unique in a run.
const UnknownTime = "*"

// Event is one entry of a timeline.
type Event struct {
	AtSeconds float64 `json:"at_seconds"`
	Name      string  `json:"event"`
	Detail    string  `json:"detail,omitempty"`
}

// Omitted is the name of the event that replaces the events dropped from the middle of a long
// timeline.
const Omitted = "omitted"

// String returns the event without its time.
func (e Event) String() string { return strings.TrimSpace(e.Name + " " + e.Detail) }

// ActiveFaults returns the kinds of the faults that were active at any time from start to end, each
// once.
func ActiveFaults(faults []result.Fault, start, end float64) []string {
	kinds := []string{}
	for _, f := range faults {
		if f.StartSeconds <= end && start <= f.EndSeconds && !slices.Contains(kinds, f.Kind) {
			kinds = append(kinds, f.Kind)
		}
	}
	return kinds
}

// Sentence says when the messages were due, without a full stop: "585 of 585 lost messages were due
// during postgres.stop, from 8.46 s to 14.3 s".
func (p *Problem) Sentence() string {
	sentence := p.dueSentence()
	bound := ""
	if p.Listed < p.Count {
		bound = "at least "
	}
	for _, f := range p.InFlightAt {
		sentence += fmt.Sprintf("; %s%s %s in flight when %s started", bound, result.CountText(f.Count), result.WasOrWere(f.Count), f.Fault)
	}
	return sentence
}

func (p *Problem) dueSentence() string {
	messages := p.noun()
	if p.FirstDueSeconds == nil || p.LastDueSeconds == nil {
		return "The due time of " + messages + " was not recorded"
	}
	when := "at " + result.DurationText(*p.FirstDueSeconds)
	if *p.LastDueSeconds > *p.FirstDueSeconds {
		when = "from " + result.DurationText(*p.FirstDueSeconds) + " to " + result.DurationText(*p.LastDueSeconds)
	}
	if p.DueUnknown > 0 {
		when += " (the due time of " + result.CountText(p.DueUnknown) + " was not recorded)"
	}
	if len(p.DueDuring) == 0 {
		return fmt.Sprintf("%s %s due %s, while no fault was active", messages, result.WasOrWere(p.Count), when)
	}
	first := p.DueDuring[0]
	parts := []string{fmt.Sprintf("%s of %s %s due during %s", result.CountText(first.Count), messages, result.WasOrWere(first.Count), first.Fault)}
	for _, f := range p.DueDuring[1:] {
		parts = append(parts, result.CountText(f.Count)+" during "+f.Fault)
	}
	if p.Count == 1 {
		return strings.Join(parts, ", ") + ", " + when
	}
	return strings.Join(parts, ", ") + "; all were due " + when
}

// noun returns the messages with their number: "585 lost messages".
func (p *Problem) noun() string {
	switch p.Name {
	case NotAudited:
		return result.Plural(p.Count, "unaudited message")
	case WithoutEffect:
		return result.Plural(p.Count, "message") + " without effect"
	case WritesDiffer:
		return result.Plural(p.Count, "message") + " with other writes than in a reference run"
	case OrderWithoutEvent, EventWithoutOrder, AcceptedWithoutOrder, ChangedEventID, EventPending:
		return result.Plural(p.Count, "request") + " (" + strings.ReplaceAll(p.Name, "-", " ") + ")"
	default:
		return result.Plural(p.Count, p.Name+" message")
	}
}
