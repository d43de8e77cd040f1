package effects

import (
	"maps"
	"slices"
)

// This file learns from runs without a fault how many effects each message has.

// Run has the valid messages that a run without faults has finished, by their drillSeq (see writes.Order).
type Run struct {
	Records  map[int64]Record
	Sent     int64 // the run has sent the messages 0 to Sent-1 of a drill
	Reversed bool
}

// Record is what one message did.
type Record struct {
	Type    int
	Effects map[string]int // by source, without identical repeats
}

// Request asks for a reference run with the first messages of a drill.
type Request struct {
	Messages int64
	Reversed bool
}

// Reference is what some runs agree on. It does not change, and a nil one knows nothing.
type Reference struct {
	runs     []*Run
	patterns map[typeInSource]pattern
}

type typeInSource struct {
	messageType int
	source      string
}

// pattern describes the numbers of effects of one type of message.
type pattern struct {
	fewest, most int
	varies       bool // one message had different numbers in two runs
}

// With returns a copy of the reference that includes a further run.
func (r *Reference) With(run *Run) *Reference {
	next := &Reference{runs: []*Run{run}, patterns: map[typeInSource]pattern{}}
	if r != nil {
		next.runs = append(slices.Clone(r.runs), run)
		maps.Copy(next.patterns, r.patterns)
	}
	for drillSeq, record := range run.Records {
		for source, n := range record.Effects {
			p, found := next.patterns[typeInSource{record.Type, source}]
			if !found {
				p.fewest = n
			}
			first, _ := next.recorded(source, drillSeq)
			next.patterns[typeInSource{record.Type, source}] = pattern{min(p.fewest, n), max(p.most, n), p.varies || n != first}
		}
	}
	return next
}

// recorded returns how many effects a message had in a source, in the first run that has finished the message.
func (r *Reference) recorded(source string, drillSeq int64) (n int, found bool) {
	for _, run := range r.runs {
		if n, found = run.Records[drillSeq].Effects[source]; found {
			return n, true
		}
	}
	return 0, false
}

// HasEffects reports whether a message had an effect without a fault.
func (r *Reference) HasEffects(drillSeq int64) bool {
	if r == nil {
		return false
	}
	for kind := range r.patterns {
		if n, _ := r.recorded(kind.source, drillSeq); n > 0 {
			return true
		}
	}
	return false
}

func (r *Reference) hasEffectsIn(source string) bool {
	if r == nil {
		return false
	}
	for kind, p := range r.patterns {
		if kind.source == source && p.most > 0 {
			return true
		}
	}
	return false
}

// Expectation is how many effects a message should have in a source.
type Expectation struct {
	Effects   int
	Certainty Certainty
}

// Certainty is how well a number of effects is known.
type Certainty uint8

// The certainties, from the lowest.
const (
	Unknown Certainty = iota
	Varying           // it depends on chance, on time or on the order of the messages
	Likely            // equality is a pass, but a difference needs a further run
	Certain
)

// expect returns the expectation for a message. If the messages of its type differ in their number of effects, that
// number may depend on their order or on chance. It is then certain only once a reversed run has confirmed it.
func (r *Reference) expect(source string, drillSeq int64, messageType int) Expectation {
	if r == nil {
		return Expectation{}
	}
	p, hasType := r.patterns[typeInSource{messageType, source}]
	n, isRecorded := r.recorded(source, drillSeq)
	inOrder := func(reversed bool) bool {
		return slices.ContainsFunc(r.runs, func(run *Run) bool { return run.Reversed == reversed && run.Records[drillSeq].Effects != nil })
	}
	isEqualForType := p.fewest == p.most
	ranInBothOrders := inOrder(false) && inOrder(true)
	isReproducible := isEqualForType || ranInBothOrders
	switch {
	case p.varies:
		return Expectation{Certainty: Varying}
	case isRecorded && isReproducible:
		return Expectation{n, Certain}
	case isRecorded:
		return Expectation{n, Likely}
	case hasType && isEqualForType:
		return Expectation{p.most, Likely}
	default:
		return Expectation{}
	}
}

// nextRun returns the run that would tell more about one of a drill's messages, or nil if both orders had it.
func (r *Reference) nextRun(drillSeq, messages int64) *Request {
	for _, reversed := range []bool{false, true} {
		if !slices.ContainsFunc(r.runs, func(run *Run) bool { return run.Reversed == reversed && drillSeq < run.Sent }) {
			return &Request{Messages: messages, Reversed: reversed}
		}
	}
	return nil
}
