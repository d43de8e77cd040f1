package result

// Batches describes the calls of handlers with workers.batch.
type Batches struct {
	MeanSize *float64 `json:"mean_size"` // messages per call, without the warm-up; null without a call
	// These count the valid messages that were retried, or parked, because another message of their batch failed.
	InnocentRetried int64 `json:"innocent_retried"`
	InnocentParked  int64 `json:"innocent_parked"`

	ByClass []BatchCount `json:"-"` // evidence for Bottleneck; one entry without classes
}

// BatchCount counts the calls of one class, and the attempts in them.
type BatchCount struct{ Calls, Attempts float64 }

// MeanSizeOf returns the mean size of the batches of some classes, or of all. It is nil without a call.
func (b *Batches) MeanSizeOf(isCounted func(class int) bool) *float64 {
	var sum BatchCount
	for class, c := range b.ByClass {
		if isCounted(class) {
			sum.Calls += c.Calls
			sum.Attempts += c.Attempts
		}
	}
	return Number(sum.Attempts / sum.Calls)
}

// Quota describes the calls of a dependency with workers.service.quota, in the entire run.
type Quota struct {
	Calls   int64 `json:"calls"`
	Refused int64 `json:"refused"`
}
