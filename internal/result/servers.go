package result

import (
	"slices"
	"strings"

	"spillway/internal/profile"
)

// ServerUsage is what the servers that spillway started have used in an interval. A field is nil if it was not read.
type ServerUsage struct {
	BrokerCores, DatabaseCores *float64
	BrokerResident             *float64 // bytes, of the largest node
}

// BrokerCPU is the measure that joins BrokerMemory where a sweep varies a condition.
var BrokerCPU = Measure{Name: "Broker's CPU time per message", Path: "utilization.broker_cpu_seconds_per_message", Statistic: "mean"}

// BrokerText says what the broker has used, or returns "" if that is unknown.
func (r *Result) BrokerText() string {
	u := r.Utilization
	if u == nil {
		return ""
	}

	var cpu, memory string
	if u.BrokerCPUCores != nil {
		cpu = NumberText(*u.BrokerCPUCores) + " CPU cores"
	}
	if u.BrokerCPUSecondsPerMessage != nil {
		cpu += ", " + DurationText(*u.BrokerCPUSecondsPerMessage) + " per message"
	}
	if u.BrokerResidentStartBytes != nil && u.BrokerResidentPeakBytes != nil {
		peak := BytesText(*u.BrokerResidentPeakBytes)
		unit := peak[strings.LastIndexByte(peak, ' '):]
		memory = "resident " + strings.TrimSuffix(BytesText(*u.BrokerResidentStartBytes), unit) + " to " + peak
	}
	return Joined("; ", cpu, memory)
}

// SizeText says how large the messages with a compact body were, or returns "" for others.
func (r *Result) SizeText() string {
	if r.Publish.HeaderBytes == nil {
		return ""
	}
	return "bodies of " + CountText(int64(profile.Recorded(r.Profile).Load.Size)) + " B; the headers add " + CountText(*r.Publish.HeaderBytes) + " B"
}

// NamesBrokerMemory reports whether a threshold of the profile needs BrokerMemory.
func NamesBrokerMemory(p *profile.Profile) bool {
	return slices.ContainsFunc(p.ParsedThresholds(), func(t profile.Threshold) bool { return t.Path == BrokerMemory.Path })
}

// MemoryLimit is what topology.memory_limit did. Signals has the time for which publishers were blocked.
type MemoryLimit struct {
	Bytes int64 `json:"bytes"`
	// BlockedAtBacklog is the number of confirmed and unfinished messages when a publisher was first blocked; null if none was.
	BlockedAtBacklog *int64 `json:"blocked_at_backlog"`
	AlarmAtEnd       *bool  `json:"alarm_at_end"` // after the drain; null if the broker did not say
}

// MemoryLimitText says at which backlog the limit blocked the publishers, for how long, what was shed, and whether the alarm
// cleared. It is "" without a limit.
func (r *Result) MemoryLimitText() string {
	m := r.MemoryLimit
	if m == nil {
		return ""
	}

	text := BytesText(float64(m.Bytes)) + " blocked no publisher"
	if m.BlockedAtBacklog != nil {
		text = BytesText(float64(m.Bytes)) + " blocked publishers at a backlog of " + Plural(int(*m.BlockedAtBacklog), "message") +
			", for " + DurationText(OrZero(r.Signals.BlockedSeconds)) + " in all; " + CountText(r.Messages.Shed) + " shed"
	}
	switch {
	case m.AlarmAtEnd == nil:
		return text + "; whether an alarm remained is unknown"
	case *m.AlarmAtEnd:
		return text + "; the alarm did not clear"
	case m.BlockedAtBacklog != nil:
		return text + "; the alarm cleared"
	default:
		return text
	}
}
