package loadgen

import "spillway/loadgen/publish"

// maxBatch limits the arrivals that are offered together. A generator that is far behind its
// schedule then still notices a stop, and its sinks start on the first arrivals.
const maxBatch = 256

// batchSink is a Sink that is cheaper if it gets all due arrivals at once, like publish.Publisher.
type batchSink interface {
	// OfferAll is Offer for each arrival, in order. It does not retain the slice.
	OfferAll([]publish.Arrival)
}

// batch collects the arrivals that are due at one wake-up, by sink. It is not safe for concurrent
// use.
type batch struct {
	cfg     *Config
	sinks   []Sink              // by index; nil for the sinks of other processes
	due     [][]publish.Arrival // by the index of their sink
	waiting []int               // the sinks that have arrivals, in the order of their first
	size    int
}

func newBatch(cfg *Config) *batch {
	b := &batch{cfg: cfg, sinks: make([]Sink, cfg.Of), due: make([][]publish.Arrival, cfg.Of)}
	for i, sink := range cfg.Sinks {
		b.sinks[i] = sink
	}
	return b
}

func (b *batch) sinkOf(seq int64) int { return int(seq % int64(len(b.sinks))) }

// hasSink reports whether an arrival belongs to this process.
func (b *batch) hasSink(seq int64) bool { return b.sinks[b.sinkOf(seq)] != nil }

func (b *batch) full() bool { return b.size >= maxBatch }

func (b *batch) add(a publish.Arrival) {
	i := b.sinkOf(a.Seq)
	if len(b.due[i]) == 0 {
		b.waiting = append(b.waiting, i)
	}
	b.due[i] = append(b.due[i], a)
	b.size++
}

// offer passes the arrivals to their sinks, records their lag, and empties the batch.
func (b *batch) offer() {
	for _, i := range b.waiting {
		now := b.cfg.Base.Now()
		for _, a := range b.due[i] {
			b.cfg.Lag.Record(now - a.Scheduled)
		}
		offerTo(b.sinks[i], b.due[i])
		b.due[i] = b.due[i][:0]
	}
	b.waiting = b.waiting[:0]
	b.size = 0
}

func offerTo(sink Sink, arrivals []publish.Arrival) {
	if together, ok := sink.(batchSink); ok {
		together.OfferAll(arrivals)
		return
	}
	for _, a := range arrivals {
		sink.Offer(a)
	}
}

// finish offers the last arrivals, and tells the sinks that no more follow.
func (b *batch) finish() {
	b.offer()
	for _, sink := range b.cfg.Sinks {
		sink.Finish()
	}
}
