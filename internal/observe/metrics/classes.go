package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"spillway/internal/observe/classes"
)

// classLabel names a message class. The label "class" is that of an error or a response.
const classLabel = "message_class"

const (
	classAgeGauge   = "class_oldest_age_seconds"
	classStormGauge = "class_retry_storm_smoothed_per_second"
)

// classMetrics has the gauges of the message classes, or nil without any.
type classMetrics struct{ classAge, classStorm *prometheus.GaugeVec }

func newClassMetrics(b *builder, set *classes.Set) classMetrics {
	if set == nil {
		return classMetrics{}
	}
	const only = " Only with load.classes."
	for _, c := range set.All {
		labels := prometheus.Labels{classLabel: c.Name}
		histogram := func(h bucketSource, name, help string) {
			b.register(latencyHistogram{h, prometheus.NewDesc(namespace+"_"+name, help+only, nil, labels)})
		}
		histogram(&c.Confirm, "class_confirm_latency_seconds", "spillway_confirm_latency_seconds of one message class.")
		histogram(&c.Sojourn, "class_sojourn_seconds", "spillway_sojourn_seconds of one message class.")
		b.register(prometheus.NewCounterFunc(prometheus.CounterOpts{
			Namespace: namespace, Name: "class_applied_total", Help: "Messages of one message class that took effect." + only, ConstLabels: labels,
		}, func() float64 { return float64(c.Applied.Load()) }))
	}
	return classMetrics{
		classAge:   b.gaugeVec(classAgeGauge, "Age of the oldest unsettled message of one message class: the highest since the previous scrape."+only, classLabel),
		classStorm: b.gaugeVec(classStormGauge, "spillway_retry_storm_smoothed_per_second of one message class."+only, classLabel),
	}
}

// SetClassAge sets the age of the oldest unsettled message of a class.
func (m *Metrics) SetClassAge(class string, age time.Duration) {
	m.classAge.WithLabelValues(class).Set(age.Seconds())
	m.peaks.add(peakSeries{classAgeGauge, class}, age.Seconds())
}

// SetClassStorm sets the retry storm size of a class.
func (m *Metrics) SetClassStorm(class string, perSecond float64) {
	m.classStorm.WithLabelValues(class).Set(perSecond)
	m.peaks.add(peakSeries{classStormGauge, class}, perSecond)
}
