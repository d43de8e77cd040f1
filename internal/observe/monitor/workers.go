package monitor

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/settings"
	"spillway/internal/validate"
)

// PerWorker measures what each built-in worker handles and holds during the measured load. It is a lifecycle.Part and an
// event.WorkObserver, and is safe for concurrent use.
type PerWorker struct {
	lifecycle.None
	event.NopWork
	profile     *profile.Profile
	workers     []workerSums
	from, until atomic.Int64 // the measured load; each is unset until it has come
}

const unset = math.MaxInt64

type workerSums struct {
	handlers int

	mu         sync.Mutex // guards all below
	handled    int64
	held, busy time.Duration
	lastSeq    int64
	lastEnd    time.Duration
}

// NewPerWorker returns the part for a profile.
func NewPerWorker(p *profile.Profile) *PerWorker {
	m := &PerWorker{profile: p}
	for _, w := range p.WorkersByQueue() {
		for range max(w.Count, w.Scale.Max) {
			m.workers = append(m.workers, workerSums{handlers: w.Concurrency})
		}
	}
	m.from.Store(unset)
	m.until.Store(unset)
	return m
}

// Measure implements lifecycle.Part.
func (m *PerWorker) Measure(_ context.Context, at time.Duration) {
	if m.from.Load() == unset {
		m.from.Store(int64(at))
	} else {
		m.until.Store(int64(at))
	}
}

// Handled implements event.WorkObserver.
func (m *PerWorker) Handled(e event.Handled) {
	from := time.Duration(m.from.Load())
	until := time.Duration(m.until.Load())
	if e.Finished < from || e.Worker < 0 || e.Worker >= len(m.workers) { // the event may come from another machine
		return
	}
	inLoadSince := func(start time.Duration) time.Duration { return max(0, min(e.Finished, until)-max(start, from)) }

	w := &m.workers[e.Worker]
	w.mu.Lock()
	defer w.mu.Unlock()
	if e.Finished <= until {
		w.handled++
	}
	w.busy += inLoadSince(e.Started) / time.Duration(max(1, e.Batch))

	heldSince := e.Delivered
	if isRetriedInPlace := e.Seq == w.lastSeq && e.Attempt > 1; isRetriedInPlace {
		heldSince = max(heldSince, w.lastEnd)
	}
	w.held += inLoadSince(heldSince)
	w.lastSeq = e.Seq
	w.lastEnd = e.Finished
}

// Report implements lifecycle.Part. It leaves out the workers that the autoscaler never used.
func (m *PerWorker) Report(facts *lifecycle.Facts, res *result.Result, _ *validate.Findings) {
	seconds := time.Duration(m.until.Load() - m.from.Load()).Seconds()
	if m.until.Load() == unset || seconds <= 0 {
		return
	}

	var loads []result.WorkerLoad
	atStart := m.profile.TotalWorkers()
	for i := range m.workers {
		if load := m.workers[i].load(i, seconds); i < atStart || load.Handled > 0 {
			loads = append(loads, load)
		}
	}

	// Of workers that handled as many, the one that held them longer is the slower one.
	slices.SortFunc(loads, func(a, b result.WorkerLoad) int {
		return cmp.Or(cmp.Compare(b.Handled, a.Handled), cmp.Compare(a.Held, b.Held))
	})
	res.PerWorker = &result.PerWorker{Busiest: loads[0], Idlest: loads[len(loads)-1]}
	if m.profile.RoutesByKey() {
		res.PerWorker.Keys = keySpread(m.profile, facts.Account.Offered)
	}
}

// keySpread returns how the keys divide the first of the offered messages among the shards or partitions.
func keySpread(p *profile.Profile, offered int64) result.Spread {
	const maxSample = 20_000 // gives a share within one percent
	placeOf := settings.Partition(&p.Load)
	counts := make([]int64, cmp.Or(p.Kafka.Partitions, p.Workers.Count))
	if p.Sharded() {
		placeOf = settings.Shard(&p.Load)
		counts = make([]int64, p.Order.Shards)
	}

	for seq := range min(offered, maxSample) {
		counts[placeOf(seq, len(counts))]++
	}
	return result.SpreadOf(counts)
}

func (w *workerSums) load(index int, seconds float64) result.WorkerLoad {
	w.mu.Lock()
	defer w.mu.Unlock()
	return result.WorkerLoad{
		Index: int64(index), Handled: w.handled, Held: w.held.Seconds() / seconds, Handlers: min(1, w.busy.Seconds()/seconds/float64(w.handlers)),
	}
}
