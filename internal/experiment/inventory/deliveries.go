package inventory

import (
	"strconv"
	"sync/atomic"

	"spillway/internal/event"
	"spillway/internal/experiment/part"
	"spillway/internal/result"
	"spillway/internal/result/verdict"
)

// maxReturns is the last count that is told apart; it stands for more as well, as in retries_per_message.
const maxReturns = 64

// DeliveryCounts counts deliveries by what the broker had counted of them before: how often the message had failed, and how often it had
// been given out. It is heard only where messages are returned instead of copied, and is safe for concurrent use.
type DeliveryCounts struct {
	part.None
	event.NopWork

	byDeliveryCount, byAcquiredCount [maxReturns + 1]atomic.Int64
}

// Delivered implements event.WorkObserver.
func (r *DeliveryCounts) Delivered(e event.Delivered) {
	r.byDeliveryCount[min(e.DeliveryCount, maxReturns)].Add(1)
	r.byAcquiredCount[min(e.AcquiredCount, maxReturns)].Add(1)
}

// Report implements part.Part: deliveries by count, without those that no delivery had.
func (r *DeliveryCounts) Report(_ *part.Outcome, res *result.Result, _ *verdict.Findings) {
	res.Messages.ByDeliveryCount, res.Messages.ByAcquiredCount = countsOf(&r.byDeliveryCount), countsOf(&r.byAcquiredCount)
}

func countsOf(deliveries *[maxReturns + 1]atomic.Int64) map[string]int64 {
	out := map[string]int64{}
	for count := range deliveries {
		if n := deliveries[count].Load(); n > 0 {
			out[strconv.Itoa(count)] = n
		}
	}
	return out
}
