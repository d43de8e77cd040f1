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
