package result

// Backlog describes the messages that were published before any consumer started (load.backlog).
//
// The backlog has drained when each of its messages is handled or parked and the work queue has
// caught up with the ongoing load. Times count from the start of the consumers. DrainSeconds and
// the two rates are null if it did not drain.
type Backlog struct {
	Messages           int64    `json:"messages"`             // messages confirmed when the consumers started
	FillSeconds        float64  `json:"fill_seconds"`         // time to publish them
	DrainSeconds       *float64 `json:"drain_seconds"`        // time to drain
	DrainPerSecond     *float64 `json:"drain_per_second"`     // Messages / DrainSeconds: how fast the queue shrank
	ProcessedPerSecond *float64 `json:"processed_per_second"` // consumer throughput, including new arrivals
	OutlastedLoad      bool     `json:"outlasted_load"`       // the load ended first, so DrainSeconds is optimistic
}

// text describes the drain in one clause. It is "" for nil.
func (b *Backlog) text() string {
	switch {
	case b == nil:
		return ""
	case b.DrainSeconds == nil || b.DrainPerSecond == nil:
		return CountText(b.Messages) + " messages, not drained when the run ended"
	}
	text := CountText(b.Messages) + " messages, drained in " + DurationText(*b.DrainSeconds) + " at " + NumberText(*b.DrainPerSecond) + " msg/s"
	if b.OutlastedLoad {
		text += ", partly after the load had ended"
	}
	return text
}

func (s *summary) backlog() {
	b := s.r.Backlog
	if b == nil {
		return
	}
	s.section("Backlog")
	s.printf("  %s messages, published in %s before the consumers started\n", NumberText(float64(b.Messages)), DurationText(b.FillSeconds))
	if b.DrainSeconds == nil || b.DrainPerSecond == nil || b.ProcessedPerSecond == nil {
		s.printf("  the backlog had not drained when the run ended; raise load.duration or drain.timeout, or add consumers\n")
		return
	}
	s.printf("  drained in %s, at %s msg/s", DurationText(*b.DrainSeconds), NumberText(*b.DrainPerSecond))
	if *b.ProcessedPerSecond > *b.DrainPerSecond {
		s.printf(" (%s msg/s processed, including new arrivals)", NumberText(*b.ProcessedPerSecond))
	}
	s.printf("\n")
	if b.OutlastedLoad {
		s.printf("  the load ended before the backlog drained; raise load.duration to measure the drain time under load\n")
	}
}
