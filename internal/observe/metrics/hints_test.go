package metrics_test

// hints explain how to use a metric, where its help text does not: what to compare it with, and
// what a bad value means. METRICS.md includes them. The exposition does not, because Prometheus
// reads it every second.
var hints = map[string]string{
	"breaker_opens_total":                 "More than one during a fault means that probes failed.",
	"confirm_latency_seconds":             "It stays low while nothing is sent, so also read `acceptance_latency_seconds`.",
	"consumer_cancels_total":              "The queue was deleted or moved, or a delivery stayed unacked for too long.",
	"delay_error_seconds":                 "If it is high, retries wait in the work queue, or dead-lettering is slow.",
	"deliveries_total":                    "Divided by `distinct_deliveries_total`, it is the amplification.",
	"retry_storm_per_second":              "In a narrow bin, a few returns make a high rate.",
	"retry_storm_smoothed_per_second":     "Its maximum is the retry storm size of the run.",
	"handled_total":                       "The rate of `applied` is the throughput. `transient` and `unknown` return as retries; `permanent` is parked.",
	"instance_clock_error_seconds":        "Latencies between machines may be off by this much.",
	"instance_event_delay_seconds":        "Above 0.1 s, the network or the lead cannot keep up.",
	"instance_messages_total":             "If the rates of one role differ widely, an instance is short of resources.",
	"instance_schedule_lag_seconds_total": "Divided by `instance_messages_total`, it is the mean lag.",
	"in_flight_messages":                  "At `load.confirm_window` x `load.publishers` or more, the broker is too slow.",
	"offered_messages_per_second":         "Compare it with the rate of `arrivals_total`.",
	"oldest_age_seconds":                  "If it grows as fast as time passes, nothing leaves the place. Base SLOs on `unsettled`. For your own service, it is an [estimate](docs/reference/measurement.md#your-own-service).",
	"outbox_pending_messages":             "If it grows, the relay is slower than the writers.",
	"pool_connections":                    "If `acquired` is at the limit and `pool_wait_seconds_total` grows, the pool is too small or the database slow.",
	"postgres_dead_tuples":                "If it grows steadily, a transaction blocks vacuum.",
	"postgres_lock_waits":                 "If it stays high, a row is hot, or a session holds a lock without committing.",
	"publish_outcomes_total":              "`returned` had no route, `nacked` was rejected by the broker, `unknown` lost its connection.",
	"reconnects_total":                    "Expect one per connection and fault. A steady rate indicates network or authentication failures.",
	"released_total":                      "They count towards the delivery limit.",
	"retry_debt_messages":                 "The storm is over when it is back at its level before the fault.",
	"retry_returns_total":                 "A rate above that of arrivals is a retry storm.",
	"schedule_lag_seconds":                "If it is high, the generator was short of CPU or its confirm window was full, and the other latencies include that delay.",
	"sojourn_seconds":                     "This is the delay that a customer notices.",
	"unacked_messages":                    "At `workers.prefetch` x `workers.count` every prefetch buffer is full.",
	"worker_publish_outcomes_total":       "Anything but `confirmed` means that dead-lettering does not work.",
}
