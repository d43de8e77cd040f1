package model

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

// Scenario is a load, what goes wrong under it, and what must hold. A constant rate, a peak, a day, recorded traffic, a
// backlog and an outage are all values of it.
type Scenario struct {
	Setup

	Name string // in plan.scenarios; may be ""

	Rate float64 // total messages per second
	// Arrivals is the arrival process, as in a profile. The default is poisson, because evenly
	// spaced arrivals hide queueing delay.
	Arrivals string

	// Without Day, Peak or Traffic, the rate is constant.
	Day     []float64     // daily load curve in equal intervals, as fractions of Rate
	Peak    float64       // messages per second during the peak; the load is Rate before and after it
	PeakFor time.Duration // length of the peak
	Traffic *Traffic      // recorded traffic
	Backlog int64         // total messages queued at the start; with a backlog, Rate may be 0

	Outage   time.Duration
	OutageOf string // OfDatabase, which is the default, or OfDependency
	// Dependency says what the calls of the built-in workers do while their dependency is down: fail, slow down or hang.
	// If it is nil, they fail at once. The fault's own start and length are ignored.
	Dependency *profile.Fault

	Spare       int      // workers of each queue, or instances, that are lost throughout
	Conditions  []string // arguments of --set; see In
	Slower      float64  // the factor on the handler times; 0 is none
	SlowerClass string   // the only class to which it applies; "" for all

	SLOs   []profile.Threshold
	Within time.Duration // maximum drain time of Backlog, or else of the outage; 0 means no objective

	ConstantPeakFor        time.Duration // the length of the peak that MakePeakConstant has turned into Rate; otherwise 0
	LimitsAgeForPercentile bool          // LimitAgeForPercentiles has changed an objective
}

// Setup is what the user has said about the system, besides its profile.
type Setup struct {
	Size   int // body size in bytes
	Stacks int // broker and database pairs that share the load, each as fast as the measured pair; at least 1
	Queues int // work queues per stack; at least 1

	MaxConnections int // limit on the connections of all workers or instances to one database; 0 if unknown
	// WorkerFault hits some of the built-in workers throughout, whatever its own start and length. The zero value hits none.
	WorkerFault profile.Fault

	// KeepsSettings asks about the settings as they are. No broker is added, and a search changes as little as it can.
	KeepsSettings bool
	Margin        float64 // replaces the safety margin of the calibration, unless it is 0

	KeysSetByUser []string // profile keys, such as "workers.count", that the plan must not change
	// StatedRetries has the --set arguments for topology.tiers and retry.attempts of a user's service. They only tell
	// the plan what the service does today, so unlike KeysSetByUser, the plan may recommend other values.
	StatedRetries []string
}

// SetByUser reports whether the user has set the key, one of its parents, or one of its children.
func (s *Setup) SetByUser(path string) bool {
	return slices.ContainsFunc(s.KeysSetByUser, func(set string) bool { return isWithin(path, set) || isWithin(set, path) })
}

// WithoutUserKeys returns the --set arguments for keys that the user has not set.
func (s *Setup) WithoutUserKeys(sets []string) []string {
	return slices.DeleteFunc(sets, func(set string) bool {
		path, _, _ := strings.Cut(set, "=")
		return s.SetByUser(path)
	})
}

// isWithin reports whether path is key or one of its children.
func isWithin(path, key string) bool { return path == key || strings.HasPrefix(path, key+".") }

// maxOutage is the longest outage that a plan simulates.
const maxOutage = 24 * time.Hour

// Check returns an error that wraps ErrRequest if the request is invalid, whatever the profile and the runs.
func (s *Scenario) Check() error {
	isBacklogOnly := s.Rate == 0 && s.Backlog != 0 // checkBacklog rejects a negative one
	hasLoad := s.Rate > 0 || isBacklogOnly         // false for NaN
	switch {
	case !hasLoad || math.IsInf(s.Rate, 0):
		return fmt.Errorf("%w: invalid rate of %v messages per second", ErrRequest, s.Rate)
	case s.Rate > maxPlannedRate:
		return fmt.Errorf("%w: a rate of %s exceeds the maximum of %s messages per second", ErrRequest, format.Exact(s.Rate), format.Count(maxPlannedRate))
	case s.Outage < 0, s.Spare < 0, s.Size < 0, s.Stacks < 1, s.Queues < 1:
		return fmt.Errorf("%w: --outage and --spare must not be negative, and --brokers and --queues must be 1 or more", ErrRequest)
	case s.Outage > maxOutage:
		return fmt.Errorf("%w: an outage of %v exceeds the maximum of %v", ErrRequest, s.Outage, maxOutage)
	default:
		return cmp.Or(s.checkTraffic(), s.checkBacklog(), s.checkKeysSetByUser())
	}
}

func (s *Scenario) checkBacklog() error {
	hasDrainTime := s.Backlog != 0 || s.Outage != 0
	conflictsWithBacklog := s.Outage > 0 || s.HasTraffic()
	switch {
	case s.Backlog < 0 || s.Within < 0:
		return fmt.Errorf("%w: --backlog and --within must not be negative", ErrRequest)
	case s.Within > 0 && !hasDrainTime:
		return fmt.Errorf("%w: --within needs --backlog or --outage", ErrRequest)
	case s.Backlog > 0 && conflictsWithBacklog:
		return fmt.Errorf("%w: --backlog cannot be combined with --outage or varying traffic", ErrRequest)
	default:
		return nil
	}
}

// checkKeysSetByUser rejects a --set of a key that the request itself determines.
func (s *Scenario) checkKeysSetByUser() error {
	for _, key := range []struct{ path, flags string }{
		{"load.rate", "--rate"}, {"load.backlog", "--backlog"}, {"load.mode", "--rate"},
		{"load.shape", "--peak, --day or --traffic"}, {"faults", "--outage"}, {"thresholds", "--slo"},
	} {
		if s.SetByUser(key.path) {
			return fmt.Errorf("%w: the plan sets %s itself; use %s, or --predict for a whole profile", ErrRequest, key.path, key.flags)
		}
	}
	return nil
}

// maxPeakFor bounds the length of a peak.
const maxPeakFor = 32 * Day

// maxPlannedRate is the highest rate of a plan. A profile's load.rate has the same maximum.
const maxPlannedRate = 10_000_000

func (s *Scenario) checkTraffic() error {
	hasPeak := s.Peak != 0
	hasPeakFor := s.PeakFor != 0
	isPeakInRange := s.Peak >= s.Rate && s.Peak <= maxPlannedRate
	isPeakForInRange := s.PeakFor >= time.Second && s.PeakFor <= maxPeakFor
	switch {
	case hasPeak != hasPeakFor:
		return fmt.Errorf("%w: --peak and --peak-for need each other, as in --peak 500 --peak-for 2h", ErrRequest)
	case hasPeak && !isPeakInRange:
		return fmt.Errorf("%w: --peak %s must be from --rate %s to %s: both are messages per second, so five times the rate is --peak %s",
			ErrRequest, format.Exact(s.Peak), format.Exact(s.Rate), format.Count(maxPlannedRate), format.Exact(5*s.Rate))
	case hasPeakFor && !isPeakForInRange:
		return fmt.Errorf("%w: --peak-for must be from 1 s to %d days", ErrRequest, maxPeakFor/Day)
	case s.trafficSources() > 1:
		return fmt.Errorf("%w: give only one of --peak, --day and --traffic", ErrRequest)
	default:
		return nil
	}
}

// trafficSources returns how many of Peak, Day and Traffic are given.
func (s *Scenario) trafficSources() (n int) {
	for _, isGiven := range []bool{s.Peak > 0, s.Day != nil, s.Traffic != nil} {
		if isGiven {
			n++
		}
	}
	return n
}

// HasTraffic reports whether the rate varies over time, because of Peak, Day or Traffic.
func (s *Scenario) HasTraffic() bool { return s.trafficSources() > 0 }

// LimitsParked reports whether an objective says how many messages may be parked.
func (s *Scenario) LimitsParked() bool {
	return slices.ContainsFunc(s.SLOs, func(t profile.Threshold) bool { return t.Path == ParkedPath })
}

// LimitOn returns the lowest upper limit that an objective sets on a path, or 0 if there is none.
func (s *Scenario) LimitOn(path string) (limit float64) {
	for _, t := range s.SLOs {
		if t.Path == path && t.IsUpperLimit() {
			limit = min(cmp.Or(limit, t.Value), t.Value)
		}
	}
	return limit
}

// AgeObjective returns the lowest limit on the oldest age of all messages, in seconds, or 0 if there is none.
func (s *Scenario) AgeObjective() float64 { return s.LimitOn(OldestPath) }

// LongestAllowedAge returns AgeObjective, or else the highest limit on the oldest age of a class.
func (s *Scenario) LongestAllowedAge() (limit float64) {
	for _, name := range s.ClassesWithObjective() {
		limit = max(limit, s.LimitOn(result.ClassPath(name, OldestPath)))
	}
	return cmp.Or(s.AgeObjective(), limit)
}

// CheckTrafficObjectives rejects the objectives that cannot be judged in varying traffic. Only the hardest part of the
// traffic is simulated, so a percentile or a mean rate would depend on how much quiet time that part includes.
func (s *Scenario) CheckTrafficObjectives() error {
	for _, t := range s.SLOs {
		if _, path := result.SplitClass(t.Path); path != OldestPath && path != ParkedPath {
			return fmt.Errorf("%w: for varying traffic, --slo takes age and parked, not %s; plan that separately, for the constant --rate %s",
				ErrRequest, profile.ShortPath(t.Path), format.Exact(math.Ceil(s.busiestRate())))
		}
	}
	return nil
}

func (s *Scenario) busiestRate() float64 {
	if s.Peak != 0 {
		return s.Peak
	}
	return WorkloadOf(s).PeakRate
}

// MakePeakConstant turns a peak with an objective on a percentile into a constant rate, the only load at which a
// percentile is judged. It changes no invalid scenario, and none with Within, whose drain ends with the peak.
func (s *Scenario) MakePeakConstant() {
	asksPercentileAtPeak := s.Peak != 0 && slices.ContainsFunc(s.SLOs, limitsPercentile)
	if !asksPercentileAtPeak || s.Within > 0 || s.Check() != nil {
		return
	}
	s.Rate = s.Peak
	s.ConstantPeakFor = s.PeakFor
	s.Peak = 0
	s.PeakFor = 0
}

// LimitAgeForPercentiles replaces each upper limit on a percentile of the latency in varying traffic by one on the
// oldest age, which proves it. That limit is lower by the interval at which ages are sampled.
func (s *Scenario) LimitAgeForPercentiles() {
	if s.Peak == 0 && s.Traffic == nil {
		return
	}

	s.SLOs = slices.Clone(s.SLOs)
	for i := range s.SLOs {
		t := &s.SLOs[i]
		class, path := result.SplitClass(t.Path)
		isOfLatency := limitsPercentile(*t) && strings.HasPrefix(path, "latency_seconds.sojourn.")
		if !isOfLatency || !t.IsUpperLimit() || t.Value <= SamplingInterval.Seconds() {
			continue
		}

		t.Path = OldestPath
		if class != "" {
			t.Path = result.ClassPath(class, OldestPath)
		}
		t.Value = (Seconds(t.Value).Round(time.Microsecond) - SamplingInterval).Seconds()
		s.LimitsAgeForPercentile = true
	}
}

func limitsPercentile(t profile.Threshold) bool {
	_, path := result.SplitClass(t.Path)
	return path != OldestPath && slices.ContainsFunc(percentiles, func(p percentile) bool { return strings.HasSuffix(path, "."+p.name) })
}

// AllowsParkedInOutage reports whether messages may run out of retries in the outage. By default none may, but an
// objective such as messages.parked<=100 replaces that rule with its own limit.
func (s *Scenario) AllowsParkedInOutage() bool { return s.Outage > 0 && s.LimitsParked() }

// LimitDrainOfOutage turns an objective on the drain time into Within, if the only backlog is that of the outage.
func (s *Scenario) LimitDrainOfOutage() {
	hasCampaign := slices.ContainsFunc(s.KeysSetByUser, func(key string) bool { return strings.HasSuffix(key, ".backlog") })
	limit := Seconds(s.LimitOn(DrainPath))
	if s.Outage == 0 || s.Backlog > 0 || hasCampaign || limit == 0 {
		return
	}

	s.Within = min(limit, cmp.Or(s.Within, limit))
	s.SLOs = slices.DeleteFunc(slices.Clone(s.SLOs), func(t profile.Threshold) bool { return t.Path == DrainPath && t.IsUpperLimit() })
}
