package result

import (
	"regexp"
)

// LatencyEnd returns what ends the run's end-to-end latencies: EndCommit or one of the others, or ""
// if that is unknown. Those of the built-in workers end at their commit.
func (r *Result) LatencyEnd() string {
	switch {
	case r.Service == nil:
		return EndCommit
	case r.Service.LatencyEnd == "" && r.Latency.Sojourn != nil && r.Observed.Lacks(SeeEffects): // only acks were seen
		return EndAck
	default:
		return r.Service.LatencyEnd
	}
}

var followsLatencyEnd = regexp.MustCompile(`^(latency_seconds\.sojourn|oldest_age_seconds\.|stages_seconds\.|(retry_storm|faults\.\d+\.storm)\.(recovery_seconds|outcome)$)`)

// DependsOnLatencyEnd reports whether the value at a path is comparable only between runs with the
// same LatencyEnd.
func DependsOnLatencyEnd(path string) bool {
	_, path = SplitClass(path)
	return followsLatencyEnd.MatchString(path)
}

// EndText names a value of LatencyEnd, such as "the ack".
func EndText(end string) string {
	switch end {
	case EndCommit, EndAck, EndEvent, EndEffect:
		return "the " + end
	case EndRow:
		return "the row's time"
	default:
		return "an unknown point"
	}
}

// LatencyEndClauses says where the latencies of a user's service end. It returns nil if they end at
// the commit, as they are defined to, or if there are none.
func (r *Result) LatencyEndClauses() []string {
	if r.Latency.Sojourn == nil {
		return nil
	}
	switch r.LatencyEnd() {
	case EndRow:
		return []string{"Latency ends at the time from service.done.sql", "now() is the start of the transaction, and omits the time inside it."}
	case EndAck:
		return []string{"Latency ends at the service's ack, which may come before or after its commit."}
	case EndEvent:
		if r.EndsAtQueue() {
			return []string{"Latency ends when the broker confirms the event, or without confirms when it is published."}
		}
		return []string{"Latency ends when the event of service.done.event arrives."}
	case EndEffect:
		return []string{"Latency ends when the first call or mail of a message arrives."}
	default:
		return nil
	}
}
