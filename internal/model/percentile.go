package model

import (
	"math"
	"strings"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// Sampled says whether a run proves or refutes an objective. For a latency percentile, it allows for sampling error.
type Sampled struct {
	Holds, Fails bool // neither is set if the confidence interval includes the limit
	// Needs is set if the run met the objective, but with too few messages to prove it. It is how long a load with the
	// same latencies would have to last.
	Needs time.Duration
}

type percentile struct {
	name   string
	beyond float64 // the share of the messages that take longer
}

// percentiles are those of a result.Latency.
var percentiles = []percentile{{"min", 1}, {"p50", 0.5}, {"p90", 0.1}, {"p95", 0.05}, {"p99", 0.01}, {"p999", 0.001}, {"max", 0}}

// confidenceZ gives an interval of 99 %, since a search tries several counts, and chance may favour any of them.
const confidenceZ = 2.576

// JudgeSample judges an objective by a run at a constant rate. instances is the number of instances that worked in the run,
// and noise is the share by which all times may differ in another run.
//
// An objective such as p99 < 1 s allows 1 % of the messages to take longer than 1 s. The run decides it if that
// allowed share is outside Wilson's confidence interval for the observed share. Slow messages come in groups, since
// each delays the messages that reach its instance meanwhile. So a group counts as one sample.
func JudgeSample(t profile.Threshold, r Run, instances int, noise float64) Sampled {
	holds := r.Result.Judge(t).OK
	prefix, allowed := percentileOf(t)
	count, known, _ := r.Result.Lookup(prefix + "count")
	if allowed == 0 || !known {
		return Sampled{Holds: holds, Fails: !holds}
	}

	valueOf := func(name string) float64 { return result.OrZero(NumberAt(r.Result, prefix+name)) }
	load := &r.Profile.Load

	// A group is a slow message, and those that reach its instance during the time that it takes beyond the median.
	// At 10 messages a second for each instance, 0.3 s beyond the median makes a group of 4.
	slowSeconds := max(valueOf("p90"), result.OrZero(NumberAt(r.Result, t.Path)))
	groupSize := 1 + load.Rate/float64(instances)*(slowSeconds-valueOf("p50"))

	// The outcome must survive the noise, so a missed limit is raised, and a met one is lowered.
	limit := (1 + noise) * t.Value
	if holds {
		limit = t.Value / (1 + noise)
	}

	share := shareBeyond(limit, count, valueOf)
	if holdsWithNoise := share < allowed; holdsWithNoise != holds {
		return Sampled{}
	}

	samples := count / groupSize
	// This solves |share - allowed| = z * sqrt(allowed * (1-allowed) / n) for the number of samples n.
	needed := confidenceZ * confidenceZ * allowed * (1 - allowed) / ((share - allowed) * (share - allowed))
	switch {
	case samples >= needed:
		return Sampled{Holds: holds, Fails: !holds}
	case !holds:
		return Sampled{}
	default:
		const reserve = 1.3 // the next run has other latencies
		return Sampled{Needs: Seconds(min(Day.Seconds(), reserve*load.Duration.Seconds()*needed/samples)).Round(time.Second)}
	}
}

// percentileOf parses an upper limit on a latency percentile. For latency_seconds.sojourn.p99, prefix is
// "latency_seconds.sojourn.", and the share that is allowed to take longer is 0.01. Other objectives give 0.
func percentileOf(t profile.Threshold) (prefix string, allowed float64) {
	if !strings.HasPrefix(t.Path, "latency_seconds.") || !t.IsUpperLimit() {
		return "", 0
	}
	for _, p := range percentiles[1:] {
		if prefix, found := strings.CutSuffix(t.Path, p.name); found {
			return prefix, p.beyond
		}
	}
	return "", 0
}

// shareBeyond estimates the share of the messages that took longer than a limit. Between two percentiles, it
// falls exponentially.
func shareBeyond(limit, count float64, valueOf func(percentile string) float64) float64 {
	if limit < valueOf("min") {
		return 1
	}

	for i, upper := range percentiles[1:] {
		lower := percentiles[i]
		if from, to := valueOf(lower.name), valueOf(upper.name); limit < to {
			fromShare := max(lower.beyond, 1/count)
			toShare := max(upper.beyond, 1/count)
			return fromShare * math.Pow(toShare/fromShare, (limit-from)/(to-from))
		}
	}
	return 0
}
