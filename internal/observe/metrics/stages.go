package metrics

import "github.com/prometheus/client_golang/prometheus"

// stageSeconds exports the total time that messages spent in each stage between being due and
// taking effect. It reads the totals at each scrape.
type stageSeconds struct {
	read func() map[string]float64
	desc *prometheus.Desc
}

func (b *builder) registerStages(read func() map[string]float64) {
	if read != nil {
		b.register(&stageSeconds{read, describe("stage_seconds_total",
			"Total time from due to done by stage, added when a message takes effect. Excludes the warm-up and stages that cannot be observed.", "stage")})
	}
}

// Describe implements prometheus.Collector.
func (s *stageSeconds) Describe(to chan<- *prometheus.Desc) { to <- s.desc }

// Collect implements prometheus.Collector.
func (s *stageSeconds) Collect(to chan<- prometheus.Metric) {
	for stage, seconds := range s.read() {
		to <- prometheus.MustNewConstMetric(s.desc, prometheus.CounterValue, seconds, stage)
	}
}
