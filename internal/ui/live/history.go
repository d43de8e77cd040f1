package live

import (
	"slices"
	"time"
)

// maxSteps bounds the history: ten minutes at two steps a second, and more points than a chart has pixels for. A longer run
// keeps its whole length, in longer steps: of 4 s each after an hour.
const maxSteps = 1200

// history is the steps of the whole run so far, all of the same length but for the last, which may still grow.
type history struct {
	steps  []Step
	stride int // how many steps that were added make one that is kept; a power of two
	open   int // how many of them the last one holds, 1 to stride
	halved int // how often the length of a step was doubled: what a reader has of before is void then
	added  int
}

// add takes the next step. A full history puts every two neighbours together first.
func (h *history) add(s Step) {
	h.added++
	h.stride = max(1, h.stride)
	if len(h.steps) > 0 && h.open < h.stride {
		last := len(h.steps) - 1
		h.steps[last] = join(h.steps[last], s)
		h.open++
		return
	}
	if len(h.steps) == maxSteps {
		h.halve()
	}
	h.steps = append(h.steps, s)
	h.open = 1
}

func (h *history) halve() {
	kept := h.steps[:0]
	for i := 0; i < len(h.steps); i += 2 {
		kept = append(kept, join(h.steps[i], h.steps[i+1])) // maxSteps is even
	}
	h.steps = kept
	h.stride *= 2
	h.halved++
}

// cursor says up to where a reader has the history. The zero value has nothing.
type cursor struct {
	halved, added int
	settled       int // steps that will not change any more
}

// since returns the steps that a reader lacks, the first of which is the step with the number from: the reader drops what it
// has from there on. Without news there are none. The steps are the caller's.
func (h *history) since(p cursor) (from int, update []Step, now cursor) {
	now = cursor{halved: h.halved, added: h.added, settled: len(h.steps)}
	if h.open < h.stride {
		now.settled--
	}
	if p.added == h.added {
		return 0, nil, now
	}
	if p.halved == h.halved {
		from = p.settled
	}
	return from, slices.Clone(h.steps[from:]), now
}

// Step is the state of a run at the end of a stretch of time, half a second in a short run. Counts are totals since the
// run began, so that the rate over any stretch is a difference; they are as events tell them, and the audit may know better.
// Of a stretch that was put together from several, ages, levels and quantiles are the highest of them.
type Step struct {
	At       float64  `json:"at"`       // seconds on the run's clock, as in series.csv
	Expected *float64 `json:"expected"` // arrivals that the schedule asks for until then; null for a load without one

	Offered    int64    `json:"offered"`
	Shed       int64    `json:"shed"`
	Confirmed  int64    `json:"confirmed"` // answers of the broker: an id that was published again may have several
	Returned   int64    `json:"returned"`
	Nacked     int64    `json:"nacked"`
	Unknown    int64    `json:"unknown"`
	Delivered  *float64 `json:"delivered"` // null if not measured, like duplicates and retried
	Applied    *float64 `json:"applied"`   // first-time effects; null where nobody tells
	Refused    int64    `json:"refused"`
	Duplicates *float64 `json:"duplicates"`
	Retried    *float64 `json:"retried"`
	Parked     int64    `json:"parked"`

	Pending int   `json:"pending"` // messages due and not known to be at the broker
	Ready   int   `json:"ready"`   // in the work queue
	Unacked int   `json:"unacked"`
	Tiers   []int `json:"tiers"` // messages in each retry tier, in the order of Run.Tiers; never written to

	Oldest  Ages    `json:"oldest_seconds"`
	Latency Latency `json:"latency_seconds"`
	Breaker string  `json:"breaker"`

	StormReturns *float64 `json:"storm_returns_per_second"` // the highest return rate of any storm bin in the stretch; null if not measured
}

// Ages are those of the oldest message in each place, in seconds; 0 where there is none.
type Ages struct {
	Work      float64  `json:"work"`
	Retry     *float64 `json:"retry"` // null where nobody can tell
	Parking   float64  `json:"parking"`
	Unsettled float64  `json:"unsettled"`
}

// Latency holds durations of the latest messages, from the instant they were due and, uncorrected, from their sending. One
// without samples is null.
type Latency struct {
	Acceptance            *Quantiles `json:"acceptance"` // until the confirm
	AcceptanceUncorrected *Quantiles `json:"acceptance_uncorrected"`
	Sojourn               *Quantiles `json:"sojourn"` // until the effect was committed
	SojournUncorrected    *Quantiles `json:"sojourn_uncorrected"`
}

// Quantiles are in seconds.
type Quantiles struct {
	P50 float64 `json:"p50"`
	P99 float64 `json:"p99"`
}

// QuantilesOf returns the quantiles in seconds.
func QuantilesOf(p50, p99 time.Duration) *Quantiles {
	return &Quantiles{P50: p50.Seconds(), P99: p99.Seconds()}
}

// join returns the stretch that two neighbouring ones make.
func join(a, b Step) Step {
	b.Pending, b.Ready, b.Unacked = max(a.Pending, b.Pending), max(a.Ready, b.Ready), max(a.Unacked, b.Unacked)
	b.StormReturns = higher(a.StormReturns, b.StormReturns)
	b.Tiers = highest(a.Tiers, b.Tiers)
	b.Oldest = Ages{
		Work: max(a.Oldest.Work, b.Oldest.Work), Retry: higher(a.Oldest.Retry, b.Oldest.Retry),
		Parking: max(a.Oldest.Parking, b.Oldest.Parking), Unsettled: max(a.Oldest.Unsettled, b.Oldest.Unsettled),
	}
	b.Latency = Latency{
		Acceptance:            slower(a.Latency.Acceptance, b.Latency.Acceptance),
		AcceptanceUncorrected: slower(a.Latency.AcceptanceUncorrected, b.Latency.AcceptanceUncorrected),
		Sojourn:               slower(a.Latency.Sojourn, b.Latency.Sojourn),
		SojournUncorrected:    slower(a.Latency.SojournUncorrected, b.Latency.SojournUncorrected),
	}
	if b.Breaker == closed {
		b.Breaker = a.Breaker
	}
	return b
}

// closed is the state of a breaker that lets everything pass; a stretch in which it was ever in another shows that one.
const closed = "closed"

func highest(a, b []int) []int {
	if len(a) != len(b) {
		return b
	}
	out := make([]int, len(b))
	for i := range b {
		out[i] = max(a[i], b[i])
	}
	return out
}

func higher(a, b *float64) *float64 {
	if a == nil || b != nil && *b > *a {
		return b
	}
	return a
}

func slower(a, b *Quantiles) *Quantiles {
	if a == nil || b == nil {
		if b == nil {
			return a
		}
		return b
	}
	return &Quantiles{P50: max(a.P50, b.P50), P99: max(a.P99, b.P99)}
}
