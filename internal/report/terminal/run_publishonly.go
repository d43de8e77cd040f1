package terminal

import (
	"slices"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// publishOnlyFields is figureFields for a run without workers: the confirms, and what the backlog did to the broker.
func publishOnlyFields(r *result.Result, a *result.Answer, p *profile.Profile, timing func(label, text string) Field) []Field {
	throughput := result.NotMeasured
	if rate := r.Rates.Confirmed; rate != nil {
		throughput = result.NumberText(*rate) + " msg/s confirmed"
	}
	confirms := result.NotMeasured
	if l := r.Latency.Confirm; l != nil {
		confirms = "p50 " + result.DurationText(l.P50) + ", p99 " + result.DurationText(l.P99)
	}
	backpressure := r.BackpressureText()
	if backpressure == "" && r.Signals.BlockedSeconds != nil {
		backpressure = "none; no alarm blocked a publisher"
	}

	return slices.Concat([]Field{
		loadField(r, p),
		{Label: "Size", Text: r.SizeText(), Lines: 1},
		timing("Throughput", throughput),
		{Label: "Messages", Text: accountText(r), Lines: 2, Whole: true},
		timing("Confirms", confirms),
		{Label: "Memory limit", Text: r.MemoryLimitText(), Lines: 2, Whole: true},
		{Label: "Backpressure", Text: backpressure, Lines: 3, Whole: true},
		{Label: "Outbox", Text: r.OutboxText(), Lines: 1, Whole: true},
		subscribersField(r, timing),
		{Label: "Broker", Text: r.BrokerText(), Lines: 2},
		{Label: "Growth", Text: growthText(r), Lines: 1},
	}, faultFields(r, a), []Field{{Label: "Thresholds", Text: thresholdsText(r)}})
}

// growthText says by how much the broker's resident size grew, or returns "" if that is unknown.
func growthText(r *result.Result) string {
	u := r.Utilization
	isMeasured := u != nil && u.BrokerResidentStartBytes != nil && u.BrokerResidentPeakBytes != nil
	if !isMeasured || r.Messages.QueuedAtEnd == 0 {
		return ""
	}
	growth := *u.BrokerResidentPeakBytes - *u.BrokerResidentStartBytes
	return result.BytesText(growth) + " resident, or " + result.BytesText(growth/float64(r.Messages.QueuedAtEnd)) + " per queued message"
}
