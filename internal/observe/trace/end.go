package trace

import (
	"cmp"
	"context"
	"encoding/hex"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Summary is the result of tracing a run.
type Summary struct {
	Traced   int64     // messages with a trace
	Dropped  int64     // messages skipped for lack of memory or time
	Sent     int64     // spans that the receiver accepted
	Unsent   int64     // spans that the receiver did not accept
	Err      error     // why spans were not accepted
	Examples []Example // up to ten each of the lost, slowest and parked messages
}

// Example is a traced message that is worth looking up.
type Example struct {
	Why                string // Lost, Slowest or Parked
	Seq                int64
	MessageID, TraceID string
	Took               time.Duration // from due time to effect or parking; 0 if lost
	Reason             string        // parking reason
}

// Timeouts for sending the last traces: by default, and if the receiver is already failing.
const (
	endTimeout        = 5 * time.Second
	failingEndTimeout = time.Second
)

// End builds the remaining traces, those of lost messages first, and returns when all are sent or
// the timeout expires. Call it after the last event.
//
// finalState gives the audit's result for an open message: Lost, Parked, or anything else for
// neither. Lost counts only if a publish of the message was confirmed. wasReportedParked is true if
// the workers reported the message as parked, which a redrive may have undone.
func (r *Recorder) End(finalState func(seq int64, wasReportedParked bool) string) Summary {
	timeout := r.endTimeout
	if r.exporter.isFailing() {
		timeout = failingEndTimeout
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	defer context.AfterFunc(ctx, r.exporter.abort)()
	r.evictAll()
	stateOf := func(seq int64, first *step) string { return finalState(seq, first.marks&reportedParked != 0) }
	isLost := func(seq int64, first *step) bool { return first.marks&confirmed != 0 && stateOf(seq, first) == Lost }
	isParked := func(seq int64, first *step) bool { return stateOf(seq, first) == Parked }
	var sum Summary
	sum.addExamples(&r.cfg, r.traceOpen(ctx, Lost, isLost))
	sum.addExamples(&r.cfg, r.traceSlowest(ctx))
	sum.addExamples(&r.cfg, r.traceOpen(ctx, Parked, isParked))
	r.traceOpen(ctx, Sampled, func(seq int64, _ *step) bool { return r.sampled(seq) })
	r.flush()
	sum.Traced = r.traced.Load()
	sum.Dropped = r.dropped.Load()
	sum.Sent, sum.Unsent, sum.Err = r.exporter.state()
	return sum
}

// traceOpen traces the open messages that match wanted, and returns up to maxExamples of them,
// those with the lowest sequence numbers.
func (r *Recorder) traceOpen(ctx context.Context, tracedFor string, wanted func(int64, *step) bool) (examples []message) {
	for i := range r.shards {
		for _, m := range r.shards[i].extract(tracedFor, wanted) {
			if r.enqueue(ctx, &m) {
				examples = append(examples, m)
			}
		}
		slices.SortFunc(examples, func(a, b message) int { return cmp.Compare(a.seq, b.seq) })
		examples = examples[:min(maxExamples, len(examples))]
	}
	return examples
}

// extract removes the open messages that match wanted from the shard, and returns them.
func (s *shard) extract(tracedFor string, wanted func(int64, *step) bool) (extracted []message) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for seq, i := range s.open {
		if first := s.at(i); wanted(seq, first) {
			extracted = append(extracted, message{seq: seq, due: first.since, tracedFor: tracedFor, steps: s.steps(first)})
		}
	}
	for i := range extracted {
		s.forget(extracted[i].seq)
	}
	return extracted
}

func (r *Recorder) traceSlowest(ctx context.Context) (traced []message) {
	r.slowest.mu.Lock()
	defer r.slowest.mu.Unlock()
	for _, m := range r.slowest.messages {
		m.tracedFor = Slowest
		if m.queued || r.enqueue(ctx, &m) {
			traced = append(traced, m)
		}
	}
	return traced
}

// enqueue queues a message for tracing, blocking until there is capacity or ctx is done. It reports
// whether the message was queued.
func (r *Recorder) enqueue(ctx context.Context, m *message) bool {
	if ctx.Err() == nil {
		select {
		case r.queue <- *m:
			r.wakeWriter()
			r.traced.Add(1)
			return true
		case <-ctx.Done():
		}
	}
	r.dropped.Add(1)
	return false
}

func (s *Summary) addExamples(cfg *Config, messages []message) {
	for _, m := range messages {
		id := traceOf(cfg, &m).ID
		out := Example{Why: m.tracedFor, Seq: m.seq, MessageID: cfg.Message(m.seq, m.due).MessageID, TraceID: hex.EncodeToString(id[:]), Took: m.took}
		i := slices.IndexFunc(m.steps, func(st step) bool { return st.kind == parked })
		if m.tracedFor == Parked && i >= 0 { // there is no such step if only the audit found the message parked
			out.Took = m.steps[i].from - m.due
			out.Reason = m.steps[i].reason()
		}
		s.Examples = append(s.Examples, out)
	}
}

// maxExamples is the number of example messages reported for each reason.
const maxExamples = 10

// slowest keeps the messages that took longest.
type slowest struct {
	bound atomic.Int64 // duration that a message must exceed to be added

	mu       sync.Mutex // guards messages
	messages []message  // the slowest first
}

func (s *slowest) qualifies(took time.Duration) bool { return int64(took) > s.bound.Load() }

// offer adds a message if it is among the slowest.
func (s *slowest) offer(m *message) {
	if !s.qualifies(m.took) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	i, _ := slices.BinarySearchFunc(s.messages, m.took, func(m message, took time.Duration) int { return cmp.Compare(took, m.took) })
	s.messages = slices.Insert(s.messages, i, *m)
	if len(s.messages) >= maxExamples {
		s.messages = s.messages[:maxExamples]
		s.bound.Store(int64(s.messages[maxExamples-1].took))
	}
}
