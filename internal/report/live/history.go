package live

import (
	"slices"

	"spillway/internal/observe/livefeed"
)

// maxSteps limits the history to ten minutes at two steps per second, which is more points than a
// chart has pixels. A longer run is kept at a lower resolution: 4 s per step after an hour.
const maxSteps = 1200

// history holds the steps of the run so far. All stored steps cover the same length of time, except
// that the last may still grow.
type history struct {
	steps      []livefeed.Step
	stride     int // number of added steps that are merged into each stored step; a power of two
	inLastStep int // number of added steps in the last stored step, 1 to stride
	halvings   int // times the resolution was halved; after each time, readers need all steps again
	added      int // number of steps ever added
}

// add appends a step. If the history is full, it first merges adjacent pairs.
func (h *history) add(s livefeed.Step) {
	h.added++
	h.stride = max(1, h.stride)
	if len(h.steps) > 0 && h.inLastStep < h.stride {
		last := len(h.steps) - 1
		h.steps[last] = mergeSteps(h.steps[last], s)
		h.inLastStep++
		return
	}
	if len(h.steps) == maxSteps {
		h.halveResolution()
	}
	h.steps = append(h.steps, s)
	h.inLastStep = 1
}

func (h *history) halveResolution() {
	kept := h.steps[:0]
	for i := 0; i < len(h.steps); i += 2 {
		kept = append(kept, mergeSteps(h.steps[i], h.steps[i+1])) // maxSteps is even
	}
	h.steps = kept
	h.stride *= 2
	h.halvings++
}

// cursor is a reader's position in the history. The zero value is the start.
type cursor struct {
	halvings, added int // the history's counters when the reader last read it
	finalSteps      int // number of steps that the reader has and that can no longer grow
}

// stepsSince returns a copy of the steps that changed after the cursor, if any, and the new cursor. The
// reader replaces its own steps with them, starting at the returned index.
func (h *history) stepsSince(p cursor) (from int, update []livefeed.Step, next cursor) {
	next = cursor{halvings: h.halvings, added: h.added, finalSteps: len(h.steps)}
	if h.inLastStep < h.stride {
		next.finalSteps--
	}
	if p.added == h.added {
		return 0, nil, next
	}
	if p.halvings == h.halvings {
		from = p.finalSteps
	}
	return from, slices.Clone(h.steps[from:]), next
}

// mergeSteps combines a step with the next one, b. The time and the cumulative counts are those of b.
func mergeSteps(a, b livefeed.Step) livefeed.Step {
	b.Pending = max(a.Pending, b.Pending)
	b.Ready = max(a.Ready, b.Ready)
	b.Unacked = max(a.Unacked, b.Unacked)
	b.StormReturns = maxKnown(a.StormReturns, b.StormReturns)
	b.Tiers = mergeEach(a.Tiers, b.Tiers, func(a, b int) int { return max(a, b) })
	b.Classes = mergeEach(a.Classes, b.Classes, mergeClasses)
	b.Queues = mergeEach(a.Queues, b.Queues, mergeQueues)
	b.Oldest = livefeed.Ages{
		Work: max(a.Oldest.Work, b.Oldest.Work), Retry: maxKnown(a.Oldest.Retry, b.Oldest.Retry),
		Parking: max(a.Oldest.Parking, b.Oldest.Parking), Unsettled: max(a.Oldest.Unsettled, b.Oldest.Unsettled),
	}
	b.Latency = livefeed.Latency{
		Acceptance:         maxQuantiles(a.Latency.Acceptance, b.Latency.Acceptance),
		Confirm:            maxQuantiles(a.Latency.Confirm, b.Latency.Confirm),
		Sojourn:            maxQuantiles(a.Latency.Sojourn, b.Latency.Sojourn),
		SojournUncorrected: maxQuantiles(a.Latency.SojournUncorrected, b.Latency.SojournUncorrected),
	}
	if b.Breaker == breakerClosed {
		b.Breaker = a.Breaker
	}
	return b
}

// breakerClosed is the normal breaker state. In a merged step, any other state takes precedence.
const breakerClosed = "closed"

func mergeEach[T any](a, b []T, merge func(a, b T) T) []T {
	if len(a) != len(b) {
		return b
	}
	out := slices.Clone(b)
	for i := range b {
		out[i] = merge(a[i], b[i])
	}
	return out
}

func mergeClasses(a, b livefeed.ClassStep) livefeed.ClassStep {
	return livefeed.ClassStep{
		Oldest: max(a.Oldest, b.Oldest), ConfirmP99: maxKnown(a.ConfirmP99, b.ConfirmP99), SojournP99: maxKnown(a.SojournP99, b.SojournP99),
		StormReturns: maxKnown(a.StormReturns, b.StormReturns), Applied: b.Applied,
	}
}

func mergeQueues(a, b livefeed.QueueStep) livefeed.QueueStep {
	return livefeed.QueueStep{Oldest: maxKnown(a.Oldest, b.Oldest), Ready: maxKnown(a.Ready, b.Ready)}
}

func maxKnown(a, b *float64) *float64 {
	if a == nil || (b != nil && *b > *a) {
		return b
	}
	return a
}

func maxQuantiles(a, b *livefeed.Quantiles) *livefeed.Quantiles {
	if a == nil || b == nil {
		if b == nil {
			return a
		}
		return b
	}
	return &livefeed.Quantiles{P50: max(a.P50, b.P50), P99: max(a.P99, b.P99)}
}
