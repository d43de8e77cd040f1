package grafana

import "github.com/grafana/grafana-foundation-sdk/go/units"

// measure is one of the four headline metrics of a run. Its gauge exists once the audit is done.
type measure struct{ title, metric, unit, description string }

const messagesPerSecond = "suffix: msg/s"

func measures() []measure {
	return []measure{
		{
			"Oldest-message age", "spillway_result_oldest_age_seconds", units.Seconds,
			"Highest age of an unsettled message, from the time it was due.",
		},
		{
			"Confirm latency", "spillway_result_confirm_latency_seconds", units.Seconds,
			"99th percentile of the time from a publish to its confirm.",
		},
		{
			"Retry storm size", "spillway_result_retry_storm_per_second", messagesPerSecond,
			"Peak rate of messages returning from a retry.",
		},
		{
			"Inbox throughput", "spillway_result_inbox_throughput_per_second", messagesPerSecond,
			"Mean rate of messages applied for the first time.",
		},
	}
}

// verdictNames names the numbers that verdictOf's query returns.
func verdictNames() []valueName {
	return []valueName{{unknown, "text"}, {"pass", "green"}, {"fail", "red"}, {"invalid", "orange"}}
}

// verdictOf returns a query that encodes the verdict as a number: an index into verdictNames. runs
// is a selector without its closing brace, and aggregate is as for encodeOneHot.
func verdictOf(aggregate, runs string) string {
	return encodeOneHot(aggregate, "spillway_verdict"+runs, "verdict", "pass", "fail", "invalid")
}

// zeroIsGood colours a count of messages that should be 0.
func zeroIsGood() []threshold { return []threshold{{"green", 0}, {"red", 1}} }
