package trace

import (
	"cmp"
	"context"
	"encoding/hex"
	"slices"
	"time"
)

// Summary is what became of the traces of a run.
type Summary struct {
	Made    int64   // messages with a trace
	LeftOut int64   // messages whose notes or trace found no room or no time
	Sent    int64   // spans
	Unsent  int64   // spans that the receiver did not take
	Why     error   // of the last of these
	Named   []Named // the lost, the slowest and the parked, ten of each at most
}

// Named is a message that somebody may look for.
type Named struct {
	Why                string // Lost, Slowest or Parked
	Seq                int64
	MessageID, TraceID string
	Took               time.Duration // from when it was due to its effect or the parking lot; 0 for a lost one
	Reason             string        // of a parked one
}

// Bounds of the time in which the last traces are sent: usually, and where the receiver did not answer before.
const (
	endWithin  = 5 * time.Second
	deafWithin = time.Second
)

// End makes the traces that were not made yet, of lost messages first, and returns when all are sent or the time is over. Nothing more may
// happen to any message. fate says whether one is Lost, which counts if the broker has confirmed it, or Parked; told is whether workers have told
// that they parked it, which a redrive may have undone.
func (r *Recorder) End(fate func(seq int64, told bool) string) Summary {
	within := r.endWithin
	if r.receiver.isFailing() {
		within = deafWithin
	}
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	defer context.AfterFunc(ctx, r.receiver.abort)()
	r.leaveAll()
	var sum Summary
	sum.name(&r.cfg, r.makeLeft(ctx, Lost, func(seq int64, n *note) bool {
		return n.marks&confirmed != 0 && fate(seq, n.marks&inLot != 0) == Lost
	}))
	sum.name(&r.cfg, r.makeSlowest(ctx))
	sum.name(&r.cfg, r.makeLeft(ctx, Parked, func(seq int64, n *note) bool { return fate(seq, n.marks&inLot != 0) == Parked }))
	r.makeLeft(ctx, Sampled, func(seq int64, _ *note) bool { return r.sampled(seq) })
	r.flush()
	sum.Made, sum.LeftOut = r.made.Load(), r.leftOut.Load()
	sum.Sent, sum.Unsent, sum.Why = r.receiver.state()
	return sum
}

// makeLeft makes the traces of the open messages that are wanted, and returns the first of them.
func (r *Recorder) makeLeft(ctx context.Context, why string, wanted func(int64, *note) bool) (first []message) {
	for i := range r.shards {
		for _, m := range r.shards[i].left(why, wanted) {
			if r.make(ctx, &m) {
				first = append(first, m)
			}
		}
		slices.SortFunc(first, func(a, b message) int { return cmp.Compare(a.seq, b.seq) })
		first = first[:min(named, len(first))]
	}
	return first
}

// left takes the open messages that are wanted out of a shard.
func (s *shard) left(why string, wanted func(int64, *note) bool) (all []message) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for seq, i := range s.open {
		if first := s.at(i); wanted(seq, first) {
			all = append(all, message{seq: seq, due: first.since, why: why, notes: s.notes(first)})
		}
	}
	for i := range all {
		s.forget(all[i].seq)
	}
	return all
}

func (r *Recorder) makeSlowest(ctx context.Context) (all []message) {
	r.slowest.mu.Lock()
	defer r.slowest.mu.Unlock()
	for _, m := range r.slowest.messages {
		m.why = Slowest
		if m.made || r.make(ctx, &m) {
			all = append(all, m)
		}
	}
	return all
}

// make waits for room to have a trace made, until ctx ends. It reports whether there was any.
func (r *Recorder) make(ctx context.Context, m *message) bool {
	if ctx.Err() == nil {
		select {
		case r.toMake <- *m:
			r.wake()
			r.made.Add(1)
			return true
		case <-ctx.Done():
		}
	}
	r.leftOut.Add(1)
	return false
}

// name tells of messages.
func (s *Summary) name(cfg *Config, all []message) {
	for _, m := range all {
		id := traceOf(cfg, &m).ID
		out := Named{Why: m.why, Seq: m.seq, MessageID: cfg.Message(m.seq, m.due).MessageID, TraceID: hex.EncodeToString(id[:]), Took: m.took}
		if i := slices.IndexFunc(m.notes, func(n note) bool { return n.kind == parked }); m.why == Parked && i >= 0 { // else nobody has told
			out.Took, out.Reason = m.notes[i].from-m.due, m.notes[i].reason()
		}
		s.Named = append(s.Named, out)
	}
}
