package workload

import (
	"strconv"
	"sync/atomic"

	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/result"
	"spillway/internal/validate"
)

// lastBucket is the highest count that has a bucket. That bucket also holds all higher counts, as
// in the result's retries_per_message.
const lastBucket = 64

// DeliveryCounts is the part that builds histograms of two counters that the broker attaches to
// each delivery: the delivery count (earlier failures) and the acquired count (earlier deliveries).
// It is used only if retries return messages to the broker instead of republishing them. It is safe
// for concurrent use.
type DeliveryCounts struct {
	lifecycle.None
	event.NopWork

	byDeliveryCount, byAcquiredCount [lastBucket + 1]atomic.Int64
}

// Delivered implements event.WorkObserver.
func (c *DeliveryCounts) Delivered(e event.Delivered) {
	c.byDeliveryCount[min(e.DeliveryCount, lastBucket)].Add(1)
	c.byAcquiredCount[min(e.AcquiredCount, lastBucket)].Add(1)
}

// Report implements lifecycle.Part. Empty buckets are omitted.
func (c *DeliveryCounts) Report(_ *lifecycle.Facts, res *result.Result, _ *validate.Findings) {
	res.Messages.ByDeliveryCount = countsOf(&c.byDeliveryCount)
	res.Messages.ByAcquiredCount = countsOf(&c.byAcquiredCount)
}

func countsOf(deliveries *[lastBucket + 1]atomic.Int64) map[string]int64 {
	out := map[string]int64{}
	for count := range deliveries {
		if n := deliveries[count].Load(); n > 0 {
			out[strconv.Itoa(count)] = n
		}
	}
	return out
}
