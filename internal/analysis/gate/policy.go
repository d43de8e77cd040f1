package gate

import "time"

// Policy sets the allowed regressions. Fractions are written as 0.05 for 5 %.
type Policy struct {
	MinEffect        float64       // for times and rates
	MinCountedEffect float64       // for per-message counts, which have little noise
	MinWaitEffect    time.Duration // for sojourn time (from due to done); both this and MinEffect must be exceeded
	MinTailEffect    float64       // for worst-case metrics, on top of each one's absolute floor; see tailMetric
	OwnCost          bool          // judge spillway's own CPU time and allocations, to compare its builds
	MaxNoise         float64       // a noisier metric is undecided
	// MetricsChosen is set if the user chose the metrics. Otherwise a per-message count that is too
	// noisy, such as CPU time on a shared machine or WAL bytes on a shared server, is reported but
	// not judged. Times are always judged.
	MetricsChosen bool

	judgesCosts         bool // the costs of a user's service are judged too; see Gate.Counts
	replacesServiceTime bool // the median sojourn time is judged instead; see differInBatches
}

// Default returns the default policy. Ten pairs on a small machine can detect a 5 % change in a
// time, and counts have less noise. Noise above 4 % would allow changes above 8 %, which a gate
// should not pass silently.
//
// A relative limit is meaningless for a sojourn time of 1 or 2 ms. In 30 runs of one service on two
// busy CPUs the median was 1.2 to 2.3 ms, and adjacent runs differed by up to 0.57 ms.
func Default() Policy {
	return Policy{
		MinEffect:        0.05,
		MinCountedEffect: 0.02,
		MinWaitEffect:    500 * time.Microsecond,
		MinTailEffect:    0.3,
		MaxNoise:         0.04,
	}
}
