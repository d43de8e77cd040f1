package builtin

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// CheckRequest returns an error if a request cannot be planned for the built-in workers, whatever
// their runs show. It wraps plan.ErrRequest or ErrNoMetric.
func CheckRequest(r *plan.Request, p *profile.Profile) error {
	r = &readingsOf(*r)[0]
	load := plannedLoad(r, &p.Load, 1)
	switch err := cmp.Or(r.Check(), checkClassObjectives(r, p), checkAlarms(r, p)); {
	case err != nil:
		return err
	case r.StartTime > 0 || r.MaxConnections > 0:
		return fmt.Errorf("%w: --start-time and --max-connections are for your own service; the built-in workers have workers.pool_size",
			plan.ErrRequest)
	case r.Queues > 1 && hasQueues(p):
		return fmt.Errorf("%w: --queues cannot be combined with topology.queues; give an item of that list a count", plan.ErrRequest)
	case campaignSize(&load) > 0 && r.HasTraffic():
		return fmt.Errorf("%w: the backlog of a class cannot be combined with varying traffic; give the rate of that time as --rate", plan.ErrRequest)
	case r.Dependency != nil && !isTransient(r.Dependency.Fail):
		return fmt.Errorf("%w: in an outage of the dependency, workers.fail takes only fail.transient and fail.time; "+
			"give such a fault with --set faults, or run the profile", plan.ErrRequest)
	case trafficVaries(r):
		return r.CheckTrafficObjectives()
	case r.Within > 0 && r.Backlog == 0:
		return fmt.Errorf("%w: --within needs --backlog, or an --outage with --peak or --traffic", plan.ErrRequest)
	default:
		return checkObjectives(r)
	}
}

// readingsOf returns the ways to plan a request. A percentile is not simulated in varying traffic. It holds if it does at
// the constant rate of a peak, and also if even the oldest age is below its limit.
func readingsOf(req plan.Request) (readings []plan.Request) {
	constant := req
	constant.MakePeakConstant()
	if constant.Peak != req.Peak {
		readings = append(readings, constant)
	}

	byAge := req
	byAge.LimitAgeForPercentiles()
	if len(readings) == 0 || byAge.CheckTrafficObjectives() == nil {
		readings = append(readings, byAge)
	}
	return readings
}

// isTransient reports whether all failures are of the kind that retry.attempts and the breaker act on.
func isTransient(f profile.Fail) bool { return f == profile.Fail{Transient: f.Transient, Time: f.Time} }

func checkObjectives(r *plan.Request) error {
	for _, t := range r.SLOs {
		class, path := result.SplitClass(t.Path)
		if !Predicts(t.Path) || (class != "" && path == "retry_storm.size_per_second") {
			return fmt.Errorf("%q %w: a plan does not predict it", profile.ShortPath(t.Path), plan.ErrNoMetric)
		}
		if t.Path == plan.DrainPath {
			return fmt.Errorf("%w: --slo cannot limit drain; use --backlog and --within, or name a class", plan.ErrRequest)
		}
		if r.Outage == 0 && strings.HasPrefix(path, "retry_storm.") {
			return fmt.Errorf("%q %w: there is no retry storm without --outage", profile.WithShortNames(t.Text), plan.ErrNoMetric)
		}
	}
	return nil
}

// NextProbe returns the one run that a plan needs, or nil once there is a run.
func NextProbe(req *plan.Request, p *profile.Profile, runs []plan.Run) *plan.Probe {
	if len(runs) > 0 {
		return nil
	}

	sets := []string{"faults=[]", "thresholds=[]"}
	// The profile's duration was chosen for its faults. The probe has no faults, so it can be shorter.
	if len(p.Faults) > 0 && p.Load.Rate > 0 && !req.SetByUser("load.duration") {
		enough := max(plan.CheckDuration, seconds(max(plan.MinCheckMessages/p.Load.Rate, checkHandlerTimes*meanWorkTime(p))))
		sets = append(sets, "load.duration="+min(p.Load.Duration, enough.Round(time.Second)).String())
	}

	for i, c := range p.Load.Classes { // a campaign is cut down to what the workers do in a few seconds
		const probeSeconds = 10
		const mostMessages = 20_000
		workers := p.WorkersByQueue()[queueOfClass(p, c.Name)].ForClass(c)
		perSecond := float64(workers.Count*workers.Concurrency*workers.MostPerCall()) / workers.Service.MeanTime().Seconds()
		perSecond = min(perSecond, cmp.Or(p.Workers.RateLimit, perSecond), cmp.Or(workers.Service.Quota, perSecond))
		if enough := int64(min(mostMessages, probeSeconds*perSecond)) + 1; c.Backlog > enough {
			sets = append(sets, fmt.Sprintf("%s=%d", classBacklogKey(i), enough))
		}
	}
	return &plan.Probe{Purpose: "the built-in workers", Sets: sets}
}
