package builtin

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/sim"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file says why a plan is missed.

// maxExplanations keeps the reasons for a plan's misses within its screen.
const maxExplanations = 2

// explain says what the simulation shows about the misses whose own text has no cause.
func explain(m *workermodel.Model, f *workermodel.Forecast, misses []model.Miss) (texts []string) {
	for i := range misses {
		miss := misses[i]
		switch {
		case miss.Requirement.Scenario > 0: // the forecast is that of the first
			continue
		case miss.Kind == model.Overloaded: // the waits grow with the length of the simulation
			return nil
		case miss.Kind == model.OverloadedInPeak:
			miss.Causes = nil
			miss.Requirement = model.Requirement{Kind: model.MissedObjective, Objective: profile.Threshold{Path: model.OldestPath, Op: "<", Value: f.Result.OldestAge.Unsettled.Max}}
			miss.Limit = miss.Objective.Value
			workermodel.AddCauses(m, f, &miss)
		}
		if len(miss.Causes) == 0 || miss.Causes[0].IsByFormula {
			continue
		}

		latest := slices.MaxFunc(miss.Causes, func(a, b model.Cause) int { return cmp.Compare(a.Age, b.Age) })
		if text := explanationOf(m, f, model.Evidence{Miss: &miss, Cause: &latest}); text != "" && !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
	}
	return texts[:min(len(texts), maxExplanations)]
}

func explanationOf(m *workermodel.Model, f *workermodel.Forecast, e model.Evidence) string {
	messages := &f.Result.Messages
	switch e.Concern() {
	case model.AboutAge:
		if e.IsBelowOutage() {
			return "a message that arrives as the outage begins waits " + format.RoundDuration(e.Outage) + " with any settings"
		}
		return timeText(m, f, e)
	case model.AboutProgress:
		if offered := result.OrZero(f.Result.Rates.Offered); e.Objective.Path == "rates.applied_per_second" && offered <= e.Limit {
			return "the load is only " + format.Rate(offered)
		}
		return cmp.Or(earliestDrainText(m, e), timeText(m, f, e))
	case model.AboutRetries:
		return fmt.Sprintf("%s messages are retried %s times in all, after %s",
			format.Count(messages.Offered), format.Count(messages.RetriesScheduled), workermodel.RetriesOf(m.Profile))
	case model.AboutParking:
		if e.Kind == model.MissedObjective && model.Exhausted(f.Result) > 0 && !slices.Contains(m.Hopeless, true) {
			return plan.ParkedText(new(workermodel.ParkedMiss(m, f)))
		}
		return ""
	default:
		return ""
	}
}

// timeText says where the late messages of a class spend their time. If their call and the outage alone exceed the limit,
// it names those, since nothing else matters then.
func timeText(m *workermodel.Model, f *workermodel.Forecast, e model.Evidence) string {
	stages := slices.Concat(model.ForAHandler, model.ForAShared, []sim.Stage{sim.InLinger, sim.InRetryDelay})
	hasHardlyAnyWait := e.At.Sum(stages) <= model.MinShare
	if hasHardlyAnyWait || (e.Concern() == model.AboutAge && e.Age*e.At.Sum(model.Unavoidable) >= e.Limit) {
		stages = model.Unavoidable
	}
	stage := e.At.Largest(stages)

	subject := "a late message"
	if names := m.Profile.Load.ClassNames(); len(names) > 0 {
		subject = names[e.ClassIndex]
	}
	seconds := e.Age * e.At[stage]
	if stage == sim.InLinger { // the shares are those of messages of about that age
		seconds = min(seconds, m.Profile.Workers.Batch.Linger.Seconds())
	}
	spent := result.DurationText(seconds)
	if whole := result.DurationText(e.Age); e.At[stage] < 0.95 {
		spent += " of its " + whole
	}
	return subject + " spends " + spent + " " + placeText(m, f, e, stage)
}

// placeText names a stage, with its setting and with the class that holds it.
func placeText(m *workermodel.Model, f *workermodel.Forecast, e model.Evidence, stage sim.Stage) string {
	p := m.Profile
	switch stage {
	case sim.InPublisher:
		return fmt.Sprintf("in the publisher, with load.confirm_window=%d", p.Load.ConfirmWindow)
	case sim.InQueue, sim.InEarlierAttempts:
		return "in the work queue, " + queueWaitText(m, f, e)
	case sim.InWorker:
		place := "in the prefetch of"
		if p.Workers.Polls() {
			place = "in its round of up to"
		}
		return result.Joined(", ", fmt.Sprint(place, " ", workermodel.WorkersOf(p, e.Item).Prefetch), holderText(m, e, e.Rival, "holds the handlers"))
	case sim.AtOwnPool:
		return fmt.Sprint("waiting for ", model.ConnectionsKey, "=", p.Workers.Connections)
	case sim.AtClassLimit:
		return "waiting for its rate_limit of " + format.Exact(p.Load.Classes[e.ClassIndex].RateLimit) + " in each worker"
	case sim.InLinger:
		return "until its batch is due, with " + model.LingerKey + "=" + p.Workers.Batch.Linger.String()
	case sim.InCall:
		return "in a single call, which more workers do not shorten"
	case sim.InOutage:
		return "in the outage, with any settings"
	case sim.InRetryDelay:
		return result.Joined("; ", "in retry delays of "+model.DelayNames(p.Topology.Tiers), timeoutsText(m, f))
	default:
		return sharedLimitText(m, f, e, stage)
	}
}

func queueWaitText(m *workermodel.Model, f *workermodel.Forecast, e model.Evidence) string {
	switch {
	case f.FirstRun.BreakerOpen.Seconds() > e.Age/2 && e.At[sim.InOutage] == 0:
		return "while the breaker is open"
	case e.AtMaxUnacked > 0.5:
		return fmt.Sprintf("while %s=%d is reached", model.MaxAckPendingKey, m.Profile.JetStream.MaxAckPending)
	case e.WaitsBehindLimit():
		return holderText(m, e, e.Rival, "fills the prefetch at its rate limit")
	case m.Profile.Workers.Polls():
		return "until a worker has finished its round"
	default:
		return cmp.Or(holderText(m, e, e.Rival, "holds the handlers"), "while all handlers are busy")
	}
}

func sharedLimitText(m *workermodel.Model, f *workermodel.Forecast, e model.Evidence, stage sim.Stage) string {
	limits := slices.DeleteFunc(m.SharedBounds(), func(b workermodel.Bound) bool { return b.Stage != stage || b.IsQuota })
	name := cmp.Or(workermodel.TightestOf(limits).Name, "a shared limit")

	use := func(t *sim.Timing) float64 {
		if stage == sim.AtRateLimit {
			return t.Handlers[stage]
		}
		return t.Handlers[sim.InCall]
	}
	holder := slices.Index(f.Timings, slices.MaxFunc(f.Timings, func(a, b *sim.Timing) int { return cmp.Compare(use(a), use(b)) }))
	return result.Joined(", ", "waiting for "+name, holderText(m, e, holder, "holds most of it"))
}

// holderText says that another class holds a resource, or returns "".
func holderText(m *workermodel.Model, e model.Evidence, holder int, holds string) string {
	if holder == e.ClassIndex {
		return ""
	}

	class := m.Profile.Load.Classes[holder]
	hit := workermodel.OutageFault(&m.Scenario).Class
	switch {
	case m.Hopeless[holder]:
		holds += " with calls that time out"
	case workermodel.HoldsCalls(&m.Scenario) && (hit == "" || hit == class.Name):
		holds += " with calls that hang"
	case class.Backlog > 0:
		holds += " with its backlog"
	}
	return "while " + class.Name + " " + holds
}

func timeoutsText(m *workermodel.Model, f *workermodel.Forecast) string {
	if f.FirstRun.Timeouts == 0 || m.Scenario.Outage > 0 {
		return ""
	}
	return fmt.Sprintf("1 call in %s exceeds workers.handler_timeout=%s; if yours never take so long, describe them by percentiles and a max",
		format.Count(f.FirstRun.Deliveries/f.FirstRun.Timeouts), m.Profile.Workers.HandlerTimeout)
}

// earliestDrainText names the limit that keeps a backlog from draining in time although the workers could, and the
// earliest time that it allows. It returns "" if there is no such limit.
func earliestDrainText(m *workermodel.Model, e model.Evidence) string {
	_, path := result.SplitClass(e.Objective.Path)
	isOfBacklog := path == model.DrainPath || (e.Kind == model.SlowDrain && m.Scenario.Backlog > 0)
	if m.HasCampaign() {
		m = workermodel.OfCampaign(m)
	}

	limit := m.TightestBound()
	if !isOfBacklog || math.IsInf(e.Figure, 1) || limit == m.WorkerBound() {
		return ""
	}
	return fmt.Sprintf("the limit of %s is %s with any number of workers, so %s drains in %s at the earliest",
		limit.Name, format.Rate(m.Capacity()), cmp.Or(e.Class, "the backlog"), result.DurationText(e.Figure))
}
