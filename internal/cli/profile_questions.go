package cli

import (
	"fmt"
	"text/tabwriter"

	"spillway/profiles"
)

// questionOfProfile has the question that each built-in profile answers, as in profiles/README.md.
// The profiles do not hold it, since an edit would make profiles.IsBuiltIn reject a user's copy.
var questionOfProfile = map[string]string{
	"bulkhead":         "Does a queue of its own protect a class from another's outage?",
	"delayed-retry":    "Can the broker delay a retry without a retry queue?",
	"dual-write":       "Can I commit an order and then publish its event?",
	"fan-out":          "What do many subscribers cost the broker?",
	"full-database":    "Why do more workers not help?",
	"gate":             "Does a change of settings make the workers slower?",
	"message-ttl":      "Can retries with different delays share a queue?",
	"metastable":       "Why does the overload go on after its cause has ended?",
	"metastable-cured": "Does a retry budget end such an overload?",
	"outage":           "What happens while the database is down?",
	"outage-breaker":   "Does a circuit breaker calm the retries after an outage?",
	"overload":         "How old do messages get if more arrive than the workers handle?",
	"poison":           "Do invalid messages delay the valid ones?",
	"poll-rounds":      "What does it cost to finish a whole poll before the next?",
	"priority":         "Why do urgent messages wait?",
	"quota":            "What should I do about an API that answers 429?",
	"requeue-loop":     "Can I requeue a failed message at once?",
	"sleep-in-handler": "Can a handler sleep before it retries?",
	"slow-dependency":  "What happens if an API hangs?",
	"slow-worker":      "What does one slow pod do to the latency?",
	"steady":           "What are the latencies of this machine when nothing is wrong?",
	"tune-batch":       "How large must my batches be?",
	"tune-inbox":       "Which way of absorbing duplicates is fastest?",
	"tune-prefetch":    "Which prefetch should I use?",
	"tune-retry-tiers": "Which retry delays should I use?",
}

// printProfileQuestions prints the name and the question of each built-in profile.
func printProfileQuestions(a *app) error {
	w := tabwriter.NewWriter(a.stdout, 0, 0, 2, ' ', 0)
	for _, name := range profiles.List() {
		fmt.Fprintf(w, "%s\t%s\n", name, questionOfProfile[name])
	}
	return w.Flush()
}
