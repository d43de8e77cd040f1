package result

// CheckSubscribers is the check that each of topology.subscribers has received every confirmed message.
const CheckSubscribers = "subscribers"

// Subscribers is what the consumers of topology.subscribers have received, all together. A copy is one message for one subscriber.
type Subscribers struct {
	Count      int64 `json:"count"`
	Deliveries int64 `json:"deliveries"` // in the whole run, repeated ones too
	Missed     int64 `json:"missed"`     // copies of confirmed messages that never arrived, although their queue was read empty
	Unknown    int64 `json:"unknown"`    // those that had not arrived, and may still be queued

	// These count only the first delivery of a copy.
	DeliveriesPerSecond *float64 `json:"deliveries_per_second"` // during the measured load
	Latency             *Latency `json:"latency_seconds"`       // from the due time; null if any copy is unknown
}

// SubscriberMeasures returns the measures that join the four in a sweep with subscribers.
func SubscriberMeasures() []Measure {
	return []Measure{
		{Name: SubscriberRateName, Path: "subscribers.deliveries_per_second", Unit: "deliveries/s", Statistic: "mean"},
		{Name: SubscriberLatencyName, Path: "subscribers.latency_seconds.p99", Statistic: "p99"},
	}
}

// The names of SubscriberMeasures.
const (
	SubscriberRateName    = "Deliveries to subscribers"
	SubscriberLatencyName = "Subscribers' latency"
)
