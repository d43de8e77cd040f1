package result

import (
	"cmp"
	"strings"
	"unicode"
	"unicode/utf8"

	"spillway/internal/profile"
)

// pathNames names the paths of result.json, and prefixes of them, whose own words would mislead or
// read badly. See NameOf.
var pathNames = map[string]string{
	"latency_seconds.confirm":             ConfirmLatencyName,
	"latency_seconds.acceptance":          "Acceptance latency",
	"latency_seconds.sojourn":             "Latency",
	"latency_seconds.sojourn_uncorrected": "Latency from send time",
	"latency_seconds.service":             "Service time",
	"latency_seconds.schedule_lag":        "Schedule lag",
	"latency_seconds.relay_lag":           "Relay lag",
	"latency_seconds.response":            "Response time",
	"latency_seconds.delay_error":         "Retry delay error",

	"oldest_age_seconds.unsettled":     OldestAgeName,
	"oldest_age_seconds.unsettled.max": OldestAgeName,
	"oldest_age_seconds.work":          "Age in the work queue",
	"oldest_age_seconds.retry":         "Age in the retry tiers",
	"oldest_age_seconds.parking":       "Age in the parking queue",
	"oldest_age_seconds.tiers":         "Age in tier",

	"rates.offered_per_second":   "Offered rate",
	"rates.confirmed_per_second": "Confirm rate",
	"rates.delivered_per_second": "Delivery rate",
	"rates.acked_per_second":     "Ack rate",
	"rates.applied_per_second":   "Throughput",
	"rates.parked_per_second":    "Parking rate",
	"rates.settled_per_second":   "Settle rate",

	"messages.unknown":              "Messages never confirmed",
	"messages.outbox_pending":       "Messages waiting in the outbox",
	"messages.publishes":            "Publishes",
	"messages.republished":          "Repeated publishes",
	"messages.delivered":            "Deliveries",
	"messages.redelivered":          "Redeliveries",
	"messages.duplicate_deliveries": "Duplicate deliveries",
	"messages.duplicate_effects":    "Duplicate effects",
	"messages.missing_effects":      "Missing effects",
	"messages.retries_scheduled":    "Retries",
	"messages.parked_valid":         "Valid messages parked",
	"messages.expired_valid":        "Valid messages expired",
	"messages.invalid_applied":      "Invalid messages applied",
	"messages.parked_by_reason":     "Messages parked as",
	"messages.overlaps":             "Messages in two states",
	"messages.order_violations":     "Messages out of order",
	"messages.retries_per_message":  "Messages with retry count",

	"messages.deliveries_by_delivery_count": "Deliveries with delivery count",
	"messages.deliveries_by_acquired_count": "Deliveries with acquired count",

	"retry_storm.amplification":           "Deliveries per message",
	"retry_storm.baseline_per_second":     "Arrival rate before the fault",
	"retry_storm.peak_returns_per_second": "Peak retry rate",
	StormPath:                             RetryStormName,
	UnsmoothedStormPath:                   "Unsmoothed retry storm size",
	"retry_storm.synchronisation":         "Peak to mean retry rate",
	"retry_storm.debt_max":                "Peak messages in retry tiers",
	"retry_storm.area_messages":           "Messages above capacity",
	"retry_storm.recovery_seconds":        "Recovery time",

	"inbox.applied_per_second":    InboxThroughputName,
	"inbox.commits_per_second":    "Commits per second",
	"inbox.commits_per_message":   "Commits per message",
	"inbox.rows_per_commit":       "Rows per commit",
	"inbox.wal_bytes":             "WAL bytes",
	"inbox.wal_bytes_per_message": "WAL bytes per message",
	"inbox.dead_tuples":           "Dead tuples",
	"inbox.events":                "Refusal events",

	"work.statements_per_message": "Statements per message",
	"work.commits_per_message":    "Writing commits per message",
	"work.rows_per_message":       "Rows per message",
	"work.blocks_per_message":     "Blocks per message",
	"work.publishes_per_message":  "Publishes per message",

	"backlog.drain_seconds":        "Backlog drain time",
	"backlog.drain_per_second":     "Backlog drain rate",
	"backlog.level_per_second":     "Capacity",
	"backlog.processed_per_second": "Throughput under the backlog",

	"subscribers.count":                 "Subscribers",
	"subscribers.deliveries":            "All deliveries to subscribers",
	"subscribers.missed":                "Copies missed by subscribers",
	"subscribers.unknown":               "Copies outstanding at subscribers",
	"subscribers.deliveries_per_second": SubscriberRateName,
	"subscribers.latency_seconds":       SubscriberLatencyName,

	"stages_seconds":          "Mean time in stage",
	"stages_seconds.total":    "Mean time in all stages",
	"stages_seconds.messages": "Messages with stage times",

	"utilization":                             "Utilization of",
	BrokerMemory.Path:                         BrokerMemory.Name,
	BrokerCPU.Path:                            BrokerCPU.Name,
	"utilization.broker_cpu_cores":            "Broker's CPU cores",
	"utilization.database_cpu_cores":          "Database's CPU cores",
	"utilization.broker_resident_start_bytes": "Broker's resident size at the start",
	"utilization.broker_resident_peak_bytes":  "Broker's peak resident size",
	"utilization.ready_mean":                  "Mean messages ready in the queue",
	"utilization.unacked_mean":                "Mean unacked deliveries",
	"utilization.in_progress_mean":            "Mean deliveries seen in progress",
	"utilization.ack_batch_mean":              "Mean ack batch",
	"utilization.database_connections":        "Database connections",
	"utilization.fastest_ack_seconds":         "Fastest ack",
	"utilization.dependency_slots":            "Busy slots of the dependency",
	"utilization.main_thread":                 "Busiest main thread of the service",
	"utilization.sessions_at_peak":            "Database sessions at their peak",
	"utilization.database_round_trip_seconds": "Database round trip",
	"utilization.database_waits":              "Database wait event",

	"signals.blocked_seconds": "Time blocked by the broker",
	"signals.nacks":           "Publishes nacked",
	"signals.unknowns":        "Publishes with unknown outcome",

	"service.cpu_seconds_per_message":         "Service CPU time per message",
	"service.cpu_cores":                       "Service CPU cores",
	"service.memory_peak_bytes":               "Service peak memory",
	"service.memory_growth_bytes_per_message": "Service memory growth per message",

	// The process is spillway's own, also when a user's service is under test.
	"process":                              "spillway's",
	"process.cpu_microseconds_per_message": "spillway's CPU per message",
	"process.max_rss_bytes":                "spillway's peak memory",
	"process.steal_ratio":                  "CPU steal",
	"process.others_share_of_machine":      "CPU share of other programs",

	"effect.service": "Called service",
	"effect.command": "Commands",
	"faults":         "Fault",
}

// keyWords replaces words of keys. A word that maps to "" is left out.
var keyWords = map[string]string{
	"seconds": "time", "p999": "p99.9", "cpu": "CPU", "cpus": "CPUs", "gc": "GC", "gomaxprocs": "GOMAXPROCS", "evidence": "",
}

// NameOf returns the name to show for a path of result.json, such as "Latency p99" for
// latency_seconds.sojourn.p99. It is the name of the path's longest named prefix, followed by the
// words of the remaining keys, so every path has one. The caller escapes it: a key may be a user's
// text.
func NameOf(path string) string {
	if class, measure := SplitClass(path); class != "" {
		return NameOf(measure) + " of " + class
	}
	if queue, measure := SplitQueue(path); queue != "" {
		return NameOf(measure) + " of queue " + queue
	}
	if fault, measure, found := strings.Cut(path, ".storm."); found {
		return NameOf("retry_storm."+measure) + ", " + strings.ToLower(NameOf(fault))
	}
	if fault, key, found := strings.Cut(path, ".evidence."); found {
		return NameOf(fault) + " " + EvidenceLabel(profile.Counter(key))
	}
	keys := strings.Split(path, ".")
	for n := len(keys); n > 0; n-- {
		if name := pathNames[strings.Join(keys[:n], ".")]; name != "" {
			return strings.Join(append([]string{name}, wordsOf(keys[n:])...), " ")
		}
	}
	if len(keys) > 1 && keys[0] == "signals" { // a signal's key is its name
		keys = keys[1:]
	}
	name := cmp.Or(strings.Join(wordsOf(keys), " "), path)
	first, size := utf8.DecodeRuneInString(name)
	if size == 0 {
		return ""
	}
	return string(unicode.ToUpper(first)) + name[size:]
}

func wordsOf(keys []string) (words []string) {
	for _, key := range keys {
		for word := range strings.SplitSeq(key, "_") {
			if better, found := keyWords[word]; found {
				word = better
			}
			if word != "" {
				words = append(words, word)
			}
		}
	}
	return words
}
