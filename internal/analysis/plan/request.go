package plan

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// ErrRequest is wrapped by errors for an invalid or unsupported request.
var ErrRequest = errors.New("cannot be planned")

// What an outage takes down.
const (
	OfDatabase   = "database"
	OfDependency = "dependency"
)

// Request describes the load and the objectives to plan for.
type Request struct {
	Rate     float64 // total messages per second
	Size     int     // body size in bytes
	Outage   time.Duration
	OutageOf string // OfDatabase, which is the default, or OfDependency
	// Dependency says what the calls of the built-in workers do while their dependency is down: fail, slow down or hang.
	// If it is nil, they fail at once. The fault's own start and length are ignored.
	Dependency *profile.Fault
	SLOs       []profile.Threshold
	Thresholds []profile.Threshold // those of the profile that are no objectives; the plan only says which it expects to miss
	// Arrivals is the arrival process, as in a profile. The default is poisson, because evenly
	// spaced arrivals hide queueing delay.
	Arrivals string

	Stacks int       // broker and database pairs that share the load, each as fast as the measured pair; at least 1
	Queues int       // work queues per stack; at least 1
	Disk   float64   // free bytes on a broker's disk before its alarm; 0 if unknown
	Memory float64   // bytes of memory before a broker's alarm; 0 if unknown
	Day    []float64 // daily load curve in equal intervals, as fractions of Rate; may be nil

	// Without Day, Peak or Traffic, the rate is constant.
	Peak        float64       // messages per second during the peak; the load is Rate before and after it
	PeakFor     time.Duration // length of the peak
	Traffic     *Traffic      // recorded traffic
	TrafficFile *TrafficFile  // where Traffic is from; may be nil

	constantPeakFor        time.Duration // the length of the peak that MakePeakConstant has turned into Rate; otherwise 0
	limitsAgeForPercentile bool          // LimitAgeForPercentiles has changed an objective

	// These apply only to a user's service.
	StartTime      time.Duration // how long a new instance takes until it consumes; 0 means a minute
	MaxConnections int           // limit on the database connections of all instances together; 0 if unknown
	Instances      int           // a --set service.count that is too high for a profile to hold; otherwise 0

	Backlog int64         // total messages queued at the start; with a backlog, Rate may be 0
	Within  time.Duration // maximum drain time, of Backlog or of an outage in varying traffic; 0 means no objective

	KeysSetByUser []string // profile keys, such as "workers.count", that the plan must not change
	// StatedRetries has the --set arguments for topology.tiers and retry.attempts of a user's service. They only tell
	// the plan what the service does today, so unlike KeysSetByUser, the plan may recommend other values.
	StatedRetries []string

	Given  []Setting        // see Plan.Given
	Before *profile.Profile // the user's profile without Given; nil if the plan is not to be compared with it

	OnStep func(step string) // for progress; may be nil
}

// SetByUser reports whether the user has set the key, one of its parents, or one of its children.
func (r *Request) SetByUser(path string) bool {
	return slices.ContainsFunc(r.KeysSetByUser, func(set string) bool { return isWithin(path, set) || isWithin(set, path) })
}

// WithoutUserKeys returns the --set arguments for keys that the user has not set.
func (r *Request) WithoutUserKeys(sets []string) []string {
	return slices.DeleteFunc(sets, func(set string) bool {
		path, _, _ := strings.Cut(set, "=")
		return r.SetByUser(path)
	})
}

// isWithin reports whether path is key or one of its children.
func isWithin(path, key string) bool { return path == key || strings.HasPrefix(path, key+".") }

// maxOutage is the longest outage that a plan simulates.
const maxOutage = 24 * time.Hour

// Check returns an error that wraps ErrRequest if the request is invalid, whatever the profile and the runs.
func (r *Request) Check() error {
	isBacklogOnly := r.Rate == 0 && r.Backlog != 0 // checkBacklog rejects a negative one
	hasLoad := r.Rate > 0 || isBacklogOnly         // false for NaN
	switch {
	case !hasLoad || math.IsInf(r.Rate, 0):
		return fmt.Errorf("%w: invalid rate of %v messages per second", ErrRequest, r.Rate)
	case r.Outage < 0, r.Size < 0, r.Stacks < 1, r.Queues < 1:
		return fmt.Errorf("%w: --outage must not be negative, and --brokers and --queues must be 1 or more", ErrRequest)
	case r.Outage > maxOutage:
		return fmt.Errorf("%w: an outage of %v exceeds the maximum of %v", ErrRequest, r.Outage, maxOutage)
	default:
		return cmp.Or(r.checkTraffic(), r.checkBacklog(), r.checkKeysSetByUser())
	}
}

func (r *Request) checkBacklog() error {
	hasOutageInTraffic := r.Outage != 0 && r.HasTraffic()
	hasDrainTime := r.Backlog != 0 || hasOutageInTraffic
	conflictsWithBacklog := r.Outage > 0 || r.HasTraffic()
	switch {
	case r.Backlog < 0 || r.Within < 0:
		return fmt.Errorf("%w: --backlog and --within must not be negative", ErrRequest)
	case r.Within > 0 && !hasDrainTime:
		return fmt.Errorf("%w: --within needs --backlog, or an --outage in varying traffic", ErrRequest)
	case r.Backlog > 0 && conflictsWithBacklog:
		return fmt.Errorf("%w: --backlog cannot be combined with --outage or varying traffic", ErrRequest)
	default:
		return nil
	}
}

// checkKeysSetByUser rejects a --set of a key that the request itself determines.
func (r *Request) checkKeysSetByUser() error {
	for _, key := range []struct{ path, flags string }{
		{"load.rate", "--rate"}, {"load.backlog", "--backlog"}, {"load.mode", "--rate"},
		{"load.shape", "--peak, --day or --traffic"}, {"faults", "--outage"}, {"thresholds", "--slo"},
	} {
		if r.SetByUser(key.path) {
			return fmt.Errorf("%w: the plan sets %s itself; use %s, or --predict for a whole profile", ErrRequest, key.path, key.flags)
		}
	}
	return nil
}

// maxPeakFor bounds the length of a peak.
const maxPeakFor = 32 * Day

// maxPlannedRate is the highest rate of a peak. A profile's load.rate has the same maximum.
const maxPlannedRate = 10_000_000

func (r *Request) checkTraffic() error {
	hasPeak := r.Peak != 0
	hasPeakFor := r.PeakFor != 0
	isPeakInRange := r.Peak >= r.Rate && r.Peak <= maxPlannedRate
	isPeakForInRange := r.PeakFor >= time.Second && r.PeakFor <= maxPeakFor
	switch {
	case hasPeak != hasPeakFor:
		return fmt.Errorf("%w: --peak and --peak-for need each other, as in --peak 500 --peak-for 2h", ErrRequest)
	case hasPeak && !isPeakInRange:
		return fmt.Errorf("%w: --peak %s must be from --rate %s to %s: both are messages per second, so five times the rate is --peak %s",
			ErrRequest, format.Exact(r.Peak), format.Exact(r.Rate), format.Count(maxPlannedRate), format.Exact(5*r.Rate))
	case hasPeakFor && !isPeakForInRange:
		return fmt.Errorf("%w: --peak-for must be from 1 s to %d days", ErrRequest, maxPeakFor/Day)
	case r.trafficSources() > 1:
		return fmt.Errorf("%w: give only one of --peak, --day and --traffic", ErrRequest)
	default:
		return nil
	}
}

// trafficSources returns how many of Peak, Day and Traffic are given.
func (r *Request) trafficSources() (n int) {
	for _, isGiven := range []bool{r.Peak > 0, r.Day != nil, r.Traffic != nil} {
		if isGiven {
			n++
		}
	}
	return n
}

// HasTraffic reports whether the rate varies over time, because of Peak, Day or Traffic.
func (r *Request) HasTraffic() bool { return r.trafficSources() > 0 }

// LimitsParked reports whether an objective says how many messages may be parked.
func (r *Request) LimitsParked() bool {
	return slices.ContainsFunc(r.SLOs, func(t profile.Threshold) bool { return t.Path == ParkedPath })
}

// LimitOn returns the lowest upper limit that an objective sets on a path, or 0 if there is none.
func (r *Request) LimitOn(path string) (limit float64) {
	for _, t := range r.SLOs {
		if t.Path == path && t.IsUpperLimit() {
			limit = min(cmp.Or(limit, t.Value), t.Value)
		}
	}
	return limit
}

// AgeObjective returns the lowest limit on the oldest age of all messages, in seconds, or 0 if there is none.
func (r *Request) AgeObjective() float64 { return r.LimitOn(OldestPath) }

// LongestAllowedAge returns AgeObjective, or else the highest limit on the oldest age of a class.
func (r *Request) LongestAllowedAge() (limit float64) {
	for _, name := range r.ClassesWithObjective() {
		limit = max(limit, r.LimitOn(result.ClassPath(name, OldestPath)))
	}
	return cmp.Or(r.AgeObjective(), limit)
}

// CheckTrafficObjectives rejects the objectives that cannot be judged in varying traffic. Only the hardest part of the
// traffic is simulated, so a percentile or a mean rate would depend on how much quiet time that part includes.
func (r *Request) CheckTrafficObjectives() error {
	for _, t := range r.SLOs {
		if _, path := result.SplitClass(t.Path); path != OldestPath && path != ParkedPath {
			return fmt.Errorf("%w: for varying traffic, --slo takes age and parked, not %s; plan that separately, for the constant --rate %s",
				ErrRequest, profile.ShortPath(t.Path), format.Exact(math.Ceil(r.busiestRate())))
		}
	}
	return nil
}

func (r *Request) busiestRate() float64 {
	if r.Peak != 0 {
		return r.Peak
	}
	return WorkloadOf(r).PeakRate
}

// MakePeakConstant turns a peak with an objective on a percentile into a constant rate, the only load at which a
// percentile is judged. It changes no invalid request, and none with Within, which a constant rate cannot have.
func (r *Request) MakePeakConstant() {
	asksPercentileAtPeak := r.Peak != 0 && slices.ContainsFunc(r.SLOs, limitsPercentile)
	if !asksPercentileAtPeak || r.Within > 0 || r.Check() != nil {
		return
	}
	r.Rate = r.Peak
	r.constantPeakFor = r.PeakFor
	r.Peak = 0
	r.PeakFor = 0
}

// LimitAgeForPercentiles replaces each upper limit on a percentile of the latency in varying traffic by one on the
// oldest age, which proves it. That limit is lower by the interval at which ages are sampled.
func (r *Request) LimitAgeForPercentiles() {
	if r.Peak == 0 && r.Traffic == nil {
		return
	}

	r.SLOs = slices.Clone(r.SLOs)
	for i := range r.SLOs {
		t := &r.SLOs[i]
		class, path := result.SplitClass(t.Path)
		isOfLatency := limitsPercentile(*t) && strings.HasPrefix(path, "latency_seconds.sojourn.")
		if !isOfLatency || !t.IsUpperLimit() || t.Value <= SamplingInterval.Seconds() {
			continue
		}

		t.Path = OldestPath
		if class != "" {
			t.Path = result.ClassPath(class, OldestPath)
		}
		t.Value = (seconds(t.Value).Round(time.Microsecond) - SamplingInterval).Seconds()
		r.limitsAgeForPercentile = true
	}
}

func limitsPercentile(t profile.Threshold) bool {
	_, path := result.SplitClass(t.Path)
	return path != OldestPath && slices.ContainsFunc(percentiles, func(p percentile) bool { return strings.HasSuffix(path, "."+p.name) })
}

// ReportStep passes what is simulated next to OnStep, if that is set.
func (r *Request) ReportStep(step string) {
	if r.OnStep != nil {
		r.OnStep(step)
	}
}

// AllowsParkedInOutage reports whether messages may run out of retries in the outage. By default none may, but an
// objective such as messages.parked<=100 replaces that rule with its own limit.
func (r *Request) AllowsParkedInOutage() bool { return r.Outage > 0 && r.LimitsParked() }
