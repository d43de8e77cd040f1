package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/observe/ledger"
	"spillway/workers/retry"
)

// ledgerCounters exports the ledger's counts. It reads them at scrape time, so each event is counted once and
// metrics add no cost per message.
type ledgerCounters struct {
	read     func() ledger.Counts
	tiers    []string
	counters []ledgerCounter
	retries  *prometheus.Desc
	created  time.Time // lets Prometheus add a sample of 0 before its first scrape
}

// ledgerCounter is one counter, with a series for each value of its label.
type ledgerCounter struct {
	desc    *prometheus.Desc
	collect func(c *ledger.Counts, series func(n int64, label ...string))
}

func (b *builder) registerLedgerCounters(read func() ledger.Counts, tiers []string) {
	s := &ledgerCounters{
		read: read, tiers: tiers, created: time.Now(),
		retries: newDesc("message_retries", "Retries per message until it was first applied, refused, ignored or parked."),
	}
	s.addLoadCounters()
	s.addWorkCounters()
	b.register(s)
}

func newDesc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc(prometheus.BuildFQName(namespace, "", name), help, labels, nil)
}

func (s *ledgerCounters) counter(name, help string, n func(*ledger.Counts) int64) {
	s.counters = append(s.counters, ledgerCounter{newDesc(name, help), func(c *ledger.Counts, series func(int64, ...string)) { series(n(c)) }})
}

func (s *ledgerCounters) counterVec(name, help, label string, collect func(c *ledger.Counts, series func(n int64, label ...string))) {
	s.counters = append(s.counters, ledgerCounter{newDesc(name, help, label), collect})
}

func (s *ledgerCounters) addLoadCounters() {
	s.counter("arrivals_total", "Messages that became due.", func(c *ledger.Counts) int64 { return c.Offered })
	s.counter("shed_total", "Messages that were due and never sent.",
		func(c *ledger.Counts) int64 { return c.Shed })
	s.counterVec("publishes_total", "Publishes by the producer. write=again counts all but the first of each message.", "write",
		func(c *ledger.Counts, series func(int64, ...string)) {
			series(c.Publishes-c.Republished, "first")
			series(c.Republished, "again")
		})
	s.counterVec("publish_outcomes_total", "Publishes by the producer, by outcome.", "outcome",
		func(c *ledger.Counts, series func(int64, ...string)) {
			series(c.Confirmed, broker.Confirmed.String())
			series(c.Returned, broker.Returned.String())
			series(c.Nacked, broker.Nacked.String())
			series(c.Unknown, broker.Unknown.String())
		})
}

func (s *ledgerCounters) addWorkCounters() {
	s.counterVec("deliveries_total", "Deliveries to workers. redelivered is the broker's flag.", "redelivered",
		func(c *ledger.Counts, series func(int64, ...string)) {
			series(c.Delivered-c.Redelivered, "false")
			series(c.Redelivered, "true")
		})
	s.counter("distinct_deliveries_total", "Messages delivered at least once.", func(c *ledger.Counts) int64 { return c.Distinct })
	s.counter("retry_returns_total", "Deliveries of messages that returned from a retry.", func(c *ledger.Counts) int64 { return c.RetryDeliveries })
	s.counter("released_total", "Deliveries that returned to the work queue because their channel closed.",
		func(c *ledger.Counts) int64 { return c.Released })
	s.counter("acks_total", "Deliveries settled with the broker.", func(c *ledger.Counts) int64 { return c.Acked })
	s.counterVec("handled_total", "Finished handler calls, by result.", "result",
		func(c *ledger.Counts, series func(int64, ...string)) {
			for _, r := range event.Results {
				series(c.Handled[r], r.String())
			}
		})
	s.counterVec("worker_publish_outcomes_total", "Publishes by workers to the retry tiers and the parking queue, by outcome.", "outcome",
		func(c *ledger.Counts, series func(int64, ...string)) {
			for _, o := range broker.Outcomes {
				series(c.Copies[o], o.String())
			}
		})
	s.counterVec("retries_total", "Copies confirmed in a retry tier, by its nominal delay.", "tier", s.byTier)
	s.counterVec("parked_total", "Parked messages, by reason. A message counts each time that it is parked.", "reason", byReason)
}

func (s *ledgerCounters) byTier(c *ledger.Counts, series func(int64, ...string)) {
	for i, n := range c.RetriedTo {
		if i < len(s.tiers) {
			series(n, s.tiers[i])
		} else {
			series(n, other)
		}
	}
}

func byReason(c *ledger.Counts, series func(int64, ...string)) {
	forOtherReasons := c.Parked
	for _, r := range retry.Reasons() {
		n := c.ParkedFor[string(r)]
		forOtherReasons -= n
		series(n, string(r))
	}
	series(forOtherReasons, other)
}

// Describe implements prometheus.Collector.
func (s *ledgerCounters) Describe(to chan<- *prometheus.Desc) {
	for _, counter := range s.counters {
		to <- counter.desc
	}
	to <- s.retries
}

// Collect implements prometheus.Collector.
func (s *ledgerCounters) Collect(to chan<- prometheus.Metric) {
	c := s.read()
	for _, counter := range s.counters {
		counter.collect(&c, func(n int64, label ...string) {
			to <- prometheus.MustNewConstMetricWithCreatedTimestamp(counter.desc, prometheus.CounterValue, float64(n), s.created, label...)
		})
	}
	to <- retriesHistogram(s.retries, c.RetriesPerMessage)
}

// retriesBuckets are the upper bounds of the histogram of retries per message: every number up to
// 5, then steps of about 50 %.
var retriesBuckets = []float64{0, 1, 2, 3, 4, 5, 7, 10, 15, 20, 30, 50}

func retriesHistogram(desc *prometheus.Desc, messagesByRetries map[int]int64) prometheus.Metric {
	buckets := make(map[float64]uint64, len(retriesBuckets))
	var count uint64
	var sum float64
	for _, bound := range retriesBuckets {
		buckets[bound] = 0
	}
	for retries, n := range messagesByRetries {
		count += uint64(n)
		sum += float64(retries) * float64(n)
		for _, bound := range retriesBuckets {
			if float64(retries) <= bound {
				buckets[bound] += uint64(n)
			}
		}
	}
	return prometheus.MustNewConstHistogram(desc, count, sum, buckets)
}

// stageSeconds exports the total time that messages spent in each stage between being due and
// taking effect. It reads the totals at each scrape.
type stageSeconds struct {
	read func() map[string]float64
	desc *prometheus.Desc
}

func (b *builder) registerStages(read func() map[string]float64) {
	if read != nil {
		b.register(&stageSeconds{read, newDesc("stage_seconds_total",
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
