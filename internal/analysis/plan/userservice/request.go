package userservice

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/servicemodel"
	"spillway/internal/profile"
)

// RetryKeys are the profile keys by which a user states the current retry settings of a service.
var RetryKeys = []string{model.TiersKey, model.AttemptsKey}

// MaxRunInstances returns the most instances that a run can start.
func MaxRunInstances() int { return model.MaximumOf(model.InstancesKey) }

// CheckRequest returns an error if a request cannot be planned for a service, whatever its runs
// show. It wraps model.ErrRequest, ErrNoMetric or ErrNoRun.
func CheckRequest(r *plan.Request, p *profile.Profile) error {
	return cmp.Or(r.Check(), checkObjectiveKinds(r), checkFlags(r, p), checkFleetRequest(r), checkOutageRequest(r, p))
}

// ErrClassObjective is wrapped, beside model.ErrRequest, if an objective names a class. A sweep can answer that.
var ErrClassObjective = errors.New("a plan treats the classes of your own service as one mix")

// checkQueues rejects runs in which more instances would not have helped some queue of the load.
func checkQueues(runs []model.Run) error {
	for _, r := range runs {
		if c := r.Result.Service.QueueBeyondCount(r.Profile.Service.Queue); c != nil {
			return fmt.Errorf("%w: %s", model.ErrRequest, c.PlanRefusal())
		}
	}
	return nil
}

// checkObjectiveKinds rejects the objectives that only a plan for the built-in workers takes.
func checkObjectiveKinds(r *plan.Request) error {
	switch classes := r.ClassesWithObjective(); {
	case len(classes) > 0:
		return fmt.Errorf("%w: %w, so --slo cannot name %s", model.ErrRequest, ErrClassObjective, classes[0])
	case r.Backlog > 0 && len(r.SLOs) > 0:
		return fmt.Errorf("%w: for your own service, --backlog cannot be combined with --slo; use --within as its objective", model.ErrRequest)
	default:
		return nil
	}
}

func checkFlags(r *plan.Request, p *profile.Profile) error {
	hasSeveralQueues := r.Stacks > 1 || r.Queues > 1 // Stacks is --brokers
	hasBrokerLimits := r.Disk > 0 || r.Memory > 0
	isStartTimeInvalid := r.StartTime < 0 || r.StartTime > model.Day
	countExceedsRun := r.Instances > 0 // see givenCount
	plansRetries := r.Outage > 0 && !r.HasTraffic()
	switch {
	case hasSeveralQueues || hasBrokerLimits:
		return fmt.Errorf("%w: --brokers, --queues, --disk and --memory are for the built-in workers, not for your own service", model.ErrRequest)
	case isStartTimeInvalid || r.MaxConnections < 0 || r.Instances > servicemodel.MaxInstances:
		return fmt.Errorf("%w: --start-time must be from 0 to 24 h, --max-connections 0 or more, and service.count at most %s",
			model.ErrRequest, format.Count(servicemodel.MaxInstances))
	case countExceedsRun && plansRetries:
		return fmt.Errorf("%w: retry delays are planned for a service.count of up to %d; lower it and --rate alike",
			model.ErrRequest, MaxRunInstances())
	case len(p.Service.Command) == 0:
		return fmt.Errorf("%w: without service.command, spillway does not know how many instances ran; "+
			"`spillway search` finds the rate that they sustain", model.ErrNoRun)
	default:
		return nil
	}
}

// checkFleetRequest checks a request for varying traffic: one with --peak, --day or --traffic.
func checkFleetRequest(r *plan.Request) error {
	if !r.HasTraffic() {
		return nil
	}
	if err := r.CheckTrafficObjectives(); err != nil {
		return err
	}

	switch objective := r.AgeObjective(); {
	case objective <= 0:
		return fmt.Errorf("%w: say how long a message may wait, as in --slo 'age<15m'", model.ErrRequest)
	case objective <= r.Outage.Seconds():
		return fmt.Errorf("%w: a message that arrives as the outage begins waits %s with any number of instances, so the objective of %s must be longer",
			model.ErrRequest, format.RoundDuration(r.Outage.Seconds()), format.RoundDuration(objective))
	case r.Day != nil && slices.Max(r.Day) == 0:
		return fmt.Errorf("%w: --day has no interval above 0", model.ErrRequest)
	default:
		return nil
	}
}

func checkOutageRequest(r *plan.Request, p *profile.Profile) error {
	if r.Outage == 0 {
		return nil
	}

	predicted := []string{model.OldestPath, model.StormPath, model.ParkedPath}
	for _, t := range r.SLOs {
		if !slices.Contains(predicted, t.Path) {
			return fmt.Errorf("%q %w: in an outage of your own service, a plan predicts age, storm and parked; plan that objective without --outage",
				profile.ShortPath(t.Path), model.ErrNoMetric)
		}
	}

	switch {
	case p.Broker != profile.BrokerRabbitMQ:
		return fmt.Errorf("an outage %w: the runs were on %w", model.ErrRequest, model.ErrOtherBroker)
	case r.OutageOf == model.OfDependency && !p.Service.Has(profile.SourceHTTP):
		return fmt.Errorf("%w: --outage-of dependency needs runs with {{dependency}} in service.env or service.files", model.ErrRequest)
	case r.OutageOf != model.OfDependency && !p.Service.UsesDatabase():
		return fmt.Errorf("%w: the service does not use the run's database; for an outage of {{dependency}}, add --outage-of dependency", model.ErrRequest)
	default:
		return nil
	}
}

const givenReason = plan.GivenReason

// givenCount returns the service.count that the user has set, or 0. A profile cannot hold a count above
// MaxRunInstances, so such a count, and no other, is in r.Instances.
func givenCount(r *plan.Request, p *profile.Profile) int {
	if r.SetByUser(model.InstancesKey) || r.KeepsSettings {
		return cmp.Or(r.Instances, p.Service.Count)
	}
	return r.Instances
}
