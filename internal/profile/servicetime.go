package profile

import (
	"slices"
	"time"
)

// ServiceTime configures the simulated work that a handler does before its transaction.
type ServiceTime struct {
	Distribution  string        `yaml:"distribution"` // "fixed", "uniform", "exponential", "lognormal" or ByPercentiles
	Mean          time.Duration `yaml:"mean"`         // not for uniform
	Min           time.Duration `yaml:"min"`          // for uniform and percentiles
	Max           time.Duration `yaml:"max"`          // for uniform and percentiles
	Sigma         float64       `yaml:"sigma"`        // for lognormal: standard deviation of the logarithm
	Slots         int           `yaml:"slots"`        // calls that the simulated dependency serves at once, across all workers; 0 is no limit
	Quota         float64       `yaml:"quota"`        // calls per second that the dependency accepts; 0 is no limit
	InTransaction bool          `yaml:"in_transaction"`

	// Database is the part of the mean for which a call holds a database connection, without a row lock. Each call
	// spends DatabaseShare of its time so, at its end, and then commits on the same connection. A call that fails takes
	// its whole time without a connection. A slot is occupied for the whole time.
	Database time.Duration `yaml:"database"`

	// A percentile of 0 is not stated.
	P50  time.Duration `yaml:"p50"`
	P75  time.Duration `yaml:"p75"`
	P90  time.Duration `yaml:"p90"`
	P95  time.Duration `yaml:"p95"`
	P99  time.Duration `yaml:"p99"`
	P999 time.Duration `yaml:"p999"`
}

// ByPercentiles is the distribution of a service time that states percentiles.
const ByPercentiles = "percentiles"

// MeanTime returns the mean of the distribution.
func (s *ServiceTime) MeanTime() time.Duration {
	switch {
	case s.Distribution == "uniform":
		return (s.Min + s.Max) / 2
	case s.Distribution == ByPercentiles && s.Mean == 0 && s.P50 > 0:
		return s.Percentiles().mean()
	default:
		return s.Mean
	}
}

// DatabaseShare returns the fraction of each call that holds a database connection.
func (s *ServiceTime) DatabaseShare() float64 {
	if s.Database == 0 {
		return 0
	}
	return min(1, float64(s.Database)/float64(s.MeanTime()))
}

// Scale multiplies every time by a factor.
func (s *ServiceTime) Scale(by float64) {
	for _, t := range []*time.Duration{&s.Mean, &s.Database, &s.Min, &s.Max, &s.P50, &s.P75, &s.P90, &s.P95, &s.P99, &s.P999} {
		*t = time.Duration(float64(*t) * by)
	}
}

// highestPercentile returns 0 if none is stated.
func (s *ServiceTime) highestPercentile() time.Duration {
	return max(s.P50, s.P75, s.P90, s.P95, s.P99, s.P999)
}

// followPercentiles sets the defaults that stated percentiles imply.
func (s *ServiceTime) followPercentiles() {
	if s.highestPercentile() == 0 {
		return
	}
	if s.Distribution == "fixed" {
		s.Distribution = ByPercentiles
	}
	if s.Max == 0 {
		s.Max = min(2*s.highestPercentile(), maxSeconds*time.Second)
	}
}

func checkWorkersServiceTime(v *validator) {
	s := &v.Workers.Service
	v.checkServiceTime(s, "workers.service")
	hasWork := func(w Workers) bool {
		return w.Service.Mean > 0 || w.Service.Distribution != "fixed" || w.Batch.PerMessage > 0
	}
	if s.Slots > 0 && !slices.ContainsFunc(v.WorkersByClass(), hasWork) {
		v.report("workers.service.slots", "has no effect with a service time of 0; set workers.service.mean")
	}
}

func (v *validator) checkServiceTime(s *ServiceTime, path string) {
	before := len(v.d.problems)
	if s.highestPercentile() > 0 || s.Distribution == ByPercentiles {
		v.checkPercentiles(s, path)
	} else {
		v.checkDistribution(s, path)
	}
	if s.Database > 0 && len(v.d.problems) == before { // an invalid distribution has no mean
		v.checkDatabaseTime(s, path+".database")
	}
}

func (v *validator) checkDatabaseTime(s *ServiceTime, path string) {
	switch mean := s.MeanTime(); {
	case s.Database > mean:
		v.report(path, "%s is above the mean service time of %s, of which it is a part; lower it, or raise that time",
			durationText(s.Database), durationText(mean.Round(time.Microsecond)))
	case v.Workers.Service.InTransaction:
		v.report(path, "conflicts with workers.service.in_transaction, which holds the connection for the whole call; remove one of the two")
	case v.Inbox.Strategy == InboxNone || v.Inbox.Strategy == InboxBatch:
		v.report(path, "needs handlers that take a connection, and inbox.strategy is %s; want %s or statement", v.Inbox.Strategy, inboxTransaction)
	}
}

func (v *validator) checkDistribution(s *ServiceTime, path string) {
	uniform := s.Distribution == "uniform"
	switch {
	case uniform && s.Max == 0:
		v.report(path+".max", "is required for the distribution uniform")
	case uniform && s.Mean != 0:
		v.report(path+".mean", "does not apply to the distribution uniform; set min and max")
	case !uniform && (s.Min != 0 || s.Max != 0):
		v.report(path, "min and max do not apply to the distribution %s; set mean alone, or percentiles such as p50 and p99", s.Distribution)
	case s.Distribution != "fixed" && !uniform && s.Mean == 0:
		v.report(path+".mean", "is required for the distribution %s", s.Distribution)
	}
}

func (v *validator) checkPercentiles(s *ServiceTime, path string) {
	var defaults ServiceTime
	setDefaults(&defaults, path)
	switch {
	case s.Sigma != defaults.Sigma:
		v.report(path+".sigma", "does not apply to percentiles, which describe the whole distribution; remove it")
	case s.Distribution != ByPercentiles:
		v.report(path+".distribution", "%s takes no percentiles; remove it, or set it to %s", s.Distribution, ByPercentiles)
	case s.highestPercentile() == 0, s.P50 == 0 && s.Mean == 0:
		v.report(path, "needs p50 or the mean beside a higher percentile, such as {p50: 40ms, p99: 900ms}")
	default:
		v.checkPercentileValues(s, path)
	}
}

func (v *validator) checkPercentileValues(s *ServiceTime, path string) {
	stated := s.withMedian(s.P50)
	for i, p := range stated[1:] {
		if lower := stated[i]; p.time < lower.time {
			v.report(path+"."+p.key, "%s is below %s, which is %s; percentiles must not decrease",
				durationText(p.time), lower.key, durationText(lower.time))
			return
		}
	}
	if s.Mean == 0 {
		return
	}
	const onePercent = 100
	if closest := s.Percentiles().mean(); (closest - s.Mean).Abs() > s.Mean/onePercent {
		v.report(path+".mean", "%s does not fit the percentiles, whose closest mean is %s; state p50, and set the mean to 0s",
			durationText(s.Mean), durationText(closest.Round(time.Microsecond)))
	}
}
