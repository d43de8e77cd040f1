package bottleneck

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// Waits returns a clause on where messages spent most of their time: "of a mean 2.10 s, messages
// spent 81 % ready in the queue".
func Waits(r *result.Result) string {
	ofAll := r.StagesOfAll()
	if ofAll == nil || orZero(ofAll.Total) <= 0 {
		return "it is unknown where messages waited"
	}
	total := *ofAll.Total
	stages := ofAll.List()
	slices.SortStableFunc(stages, func(a, b result.Stage) int { return cmp.Compare(orZero(b.Seconds), orZero(a.Seconds)) })
	var parts []string
	for i, s := range stages[:2] {
		if share := orZero(s.Seconds) / total; i == 0 || share >= significant {
			parts = append(parts, percentText(share)+" "+s.Place)
		}
	}
	text := fmt.Sprintf("of a mean %s, messages spent %s", formatSeconds(total), strings.Join(parts, " and "))
	if m := &r.Messages; m.WhereQueued() != "" && float64(m.QueuedAtEnd) >= significant*float64(m.Offered) {
		text += ", and many never finished: " + m.WhereQueued()
	}
	return text
}

// InProgress returns by how much the number of messages in progress grew during the measured load,
// at the given rate per second. Such messages are unfinished at the end, but are not a backlog: at
// 50 msg/s and a service time of 8 s, 400 messages are always in handlers (Little's law).
func InProgress(r *result.Result, p *profile.Profile, rate float64) float64 {
	transit := finiteOrZero(latencyOrNaN(r.Latency.Confirm).Min)
	work := fastestWork(r) // in a user's service, any longer time may be waiting
	inHandlers := rate * work
	if !p.Service.Configured() {
		w := &p.Workers
		work = max(work, p.SimulatedWork())
		if r.Stages != nil && w.Service.Slots == 0 {
			work = max(work, orZero(r.Stages.Handler))
		}
		calls := cmp.Or(w.Service.Slots, max(p.TotalHandlers(), w.Scale.Max*w.Concurrency))
		inHandlers = min(rate*work, float64(calls*w.MostPerCall()))
		if w.Batch.Size > 0 { // the next batches are filling
			inHandlers += min(rate*max(work, w.Batch.Linger.Seconds()), float64(p.TotalWorkers()*w.MostPerCall()))
		}
	}
	return max(0, rate*transit+inHandlers-rate*p.Load.Warmup.Seconds()) // the warm-up has already filled a part
}

// InTransit is the part of InProgress that is on its way to the broker.
func InTransit(r *result.Result, p *profile.Profile, rate float64) float64 {
	return rate * max(0, finiteOrZero(latencyOrNaN(r.Latency.Confirm).Min)-p.Load.Warmup.Seconds())
}

// fastestWork returns the shortest time that a message spent in a consumer, or 0 if it is unknown.
func fastestWork(r *result.Result) float64 {
	if s := r.Latency.Service; s != nil {
		return s.Min
	}
	return max(0, finiteOrZero(latencyOrNaN(r.Latency.Sojourn).Min)-finiteOrZero(latencyOrNaN(r.Latency.Confirm).Min))
}

// keptUpEvidence returns the evidence for a run without a bottleneck.
func (r *run) keptUpEvidence() string {
	if r.profile.Service.Configured() {
		return joinSentences(newServiceRun(r).prefetchText(), "The service kept up: "+Waits(r.result)+".")
	}
	text := "No queue built up: " + Waits(r.result) + "."
	if busy := newWorkerRun(r).handlerBusyShare(); busy >= 0 { // false for NaN
		text += " Handlers are busy " + percentText(busy) + " of the time."
	}
	return text
}

// nothingSaturatedEvidence returns the evidence for waits that no rule explains.
func (r *run) nothingSaturatedEvidence() string {
	return joinSentences(append([]string{"No measured resource is saturated on average, but " + Waits(r.result) + "."}, r.util.Unknown...)...)
}

func percentText(share float64) string     { return result.PercentText(share) }
func numberText(x float64) string          { return result.NumberText(x) }
func formatSeconds(seconds float64) string { return result.DurationText(seconds) }
