package result

import "regexp"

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
