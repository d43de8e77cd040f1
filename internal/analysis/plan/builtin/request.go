package builtin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// CheckRequest returns an error if a request cannot be planned for the built-in workers, whatever
// their runs show. It wraps model.ErrRequest or ErrNoMetric.
func CheckRequest(r *plan.Request, p *profile.Profile) error {
	r = &readingsOf(*r)[0]
	p, err := r.In(p)
	if err != nil {
		return err
	}

	load := workermodel.PlannedLoad(&r.Scenario, &p.Load, 1)
	switch err := cmp.Or(r.Check(), checkClassObjectives(&r.Scenario, p), checkAlarms(r, p)); {
	case err != nil:
		return err
	case r.StartTime > 0:
		return fmt.Errorf("%w: --start-time is for your own service", model.ErrRequest)
	case r.MaxConnections < 0:
		return fmt.Errorf("%w: --max-connections must not be negative", model.ErrRequest)
	case !isTransient(r.WorkerFault.Fail):
		return fmt.Errorf("%w: a workers.fail that hits some workers takes only fail.transient and fail.time; run the profile instead", model.ErrRequest)
	case r.Queues > 1 && workermodel.HasQueues(p):
		return fmt.Errorf("%w: --queues cannot be combined with topology.queues; give an item of that list a count", model.ErrRequest)
	case workermodel.CampaignSize(&load) > 0 && r.HasTraffic():
		return fmt.Errorf("%w: the backlog of a class cannot be combined with varying traffic; give the rate of that time as --rate", model.ErrRequest)
	case r.Dependency != nil && !isTransient(r.Dependency.Fail):
		return fmt.Errorf("%w: in an outage of the dependency, workers.fail takes only fail.transient and fail.time; "+
			"give such a fault with --set faults, or run the profile", model.ErrRequest)
	case workermodel.TrafficVaries(&r.Scenario):
		return r.CheckTrafficObjectives()
	default:
		return checkObjectives(r)
	}
}

// readingsOf returns the ways to plan a request. A percentile is not simulated in varying traffic. It holds if it does at
// the constant rate of a peak, and also if even the oldest age is below its limit.
func readingsOf(req plan.Request) (readings []plan.Request) {
	for _, pick := range []func([]model.Scenario) model.Scenario{
		func(all []model.Scenario) model.Scenario { return all[0] },
		func(all []model.Scenario) model.Scenario { return all[len(all)-1] },
	} {
		reading := req
		reading.Scenario = pick(readingsOfScenario(req.Scenario))
		reading.Further = nil
		for _, s := range req.Further {
			reading.Further = append(reading.Further, pick(readingsOfScenario(s)))
		}
		readings = append(readings, reading)
	}

	if hasTwo := func(s model.Scenario) bool { return len(readingsOfScenario(s)) > 1 }; !slices.ContainsFunc(req.Scenarios(), hasTwo) {
		return readings[:1]
	}
	return readings
}

func readingsOfScenario(s model.Scenario) (readings []model.Scenario) {
	constant := s
	constant.MakePeakConstant()
	if constant.Peak != s.Peak {
		readings = append(readings, constant)
	}

	byAge := s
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
		if !model.Predicts(t.Path) || (class != "" && path == "retry_storm.size_per_second") {
			return fmt.Errorf("%q %w: a plan does not predict it", profile.ShortPath(t.Path), model.ErrNoMetric)
		}
		if t.Path == model.DrainPath {
			return fmt.Errorf("%w: --slo limits drain only after an --outage; for a --backlog, use --within, or name a class", model.ErrRequest)
		}
		if r.Outage == 0 && strings.HasPrefix(path, "retry_storm.") {
			return fmt.Errorf("%q %w: there is no retry storm without --outage", profile.WithShortNames(t.Text), model.ErrNoMetric)
		}
	}
	return nil
}

func checkAlarms(r *plan.Request, p *profile.Profile) error {
	if p.Broker == profile.BrokerRabbitMQ || r.Disk+r.Memory == 0 {
		return nil
	}
	return fmt.Errorf("%w: --disk and --memory predict the alarms of RabbitMQ, and broker is %s; remove them", model.ErrRequest, p.Broker)
}

// checkClassObjectives rejects an objective for a class that the plan would not have, or would give no such figure.
func checkClassObjectives(r *model.Scenario, p *profile.Profile) error {
	load := workermodel.PlannedLoad(r, &p.Load, 1)
	for _, t := range r.SLOs {
		if err := result.CheckNamesIn(t.Path, p); err != nil {
			return fmt.Errorf("%w: --slo %s: %w", model.ErrRequest, profile.WithShortNames(t.Text), err)
		}

		name, path := result.SplitClass(t.Path)
		i := slices.Index(load.ClassNames(), name)
		if i < 0 || load.Classes[i].Backlog > 0 {
			continue
		}

		switch {
		case load.Classes[i].Share == 0:
			return fmt.Errorf("%w: --slo %s: %s", model.ErrRequest, profile.WithShortNames(t.Text), p.WithItemNames(idleClassText(&load, i)))
		case strings.HasPrefix(path, "backlog.") && r.Backlog == 0:
			return fmt.Errorf("%w: --slo %s needs a backlog: give --backlog, or --set %s=N", model.ErrRequest, profile.WithShortNames(t.Text), p.WithItemNames(workermodel.ClassBacklogKey(i)))
		}
	}

	return nil
}

func idleClassText(load *profile.Load, i int) string {
	return fmt.Sprintf("%s gets no message, since it has no share and a plan drops the measured backlog; give --set %s=N",
		load.Classes[i].Name, workermodel.ClassBacklogKey(i))
}
