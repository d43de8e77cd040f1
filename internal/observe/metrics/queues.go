package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// queueLabel names an item of topology.queues. The label "queue" is a kind of queue, or a tier.
const queueLabel = "work_queue"

const queueAgeGauge = "work_queue_oldest_age_seconds"

// queueMetrics has the gauges of the items of topology.queues, or nil without any.
type queueMetrics struct{ queueAge, queueDepth *prometheus.GaugeVec }

func newQueueMetrics(b *builder) queueMetrics {
	const only = " Only with topology.queues."
	return queueMetrics{
		queueAge:   b.gaugeVec(queueAgeGauge, "Age of the oldest unsettled message of one item: the highest since the previous scrape."+only, queueLabel),
		queueDepth: b.gaugeVec("work_queue_depth_messages", "Ready messages in all the queues of one item."+only, queueLabel),
	}
}

// SetWorkQueueAge sets the age of an item's oldest unsettled message, and the peak since the last call.
func (m *Metrics) SetWorkQueueAge(item string, peak, now time.Duration) {
	m.queueAge.WithLabelValues(item).Set(now.Seconds())
	m.peaks.add(peakSeries{queueAgeGauge, item}, peak.Seconds())
	m.peaks.add(peakSeries{queueAgeGauge, item}, now.Seconds())
}

// SetWorkQueueDepth sets the ready messages of an item.
func (m *Metrics) SetWorkQueueDepth(item string, ready int) {
	m.queueDepth.WithLabelValues(item).Set(float64(ready))
}
