package builtin

import (
	"cmp"
	"fmt"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/sim"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file says why a plan is missed.

const poisonCause = "a permanent failure fails its whole batch; set workers.batch.on_failure=each"

// parkedText says how many messages run out of retries, and why.
func parkedText(m *model, f *Forecast) string {
	p := m.profile
	cause := retriesOf(p).String() + " add up to " + survivedText(p)
	switch byReason := f.Result.Messages.ParkedByReason; {
	case f.FirstRun.OverQuota > 0:
		cause = "calls exceed workers.service.quota; set workers.rate_limit to it"
	case f.FirstRun.Timeouts > 0 && m.req.Outage == 0:
		cause = "handlers exceed workers.handler_timeout=" + p.Workers.HandlerTimeout.String()
	case hasPoisonedBatches(p):
		cause = poisonCause
	case byReason["budget-exhausted"] > byReason["attempts-exhausted"]:
		cause = "retry.tokens allows too few retries"
	case byReason["age-exhausted"] > byReason["attempts-exhausted"]:
		cause = "they are older than retry.max_age=" + p.Retry.MaxAge.String()
	}

	if parked := m.parkedByOutage(f); parked > 0 {
		return fmt.Sprintf("the outage parks %s messages after their last retry: %s", format.Count(parked), cause)
	}
	share := float64(plan.Exhausted(f.Result)) / float64(max(1, f.Result.Messages.Offered))
	return fmt.Sprintf("%s of the messages are parked after their last retry: %s", format.Share(share), cause)
}

// hopelessText says why no message of a class can succeed.
func hopelessText(p *profile.Profile, class int) string {
	cause := "handlers exceed workers.handler_timeout=" + p.Workers.HandlerTimeout.String()
	if p.WorkersByClass()[class].Fail.Transient >= 1 {
		cause = "every call fails"
	}
	if len(p.Load.Classes) == 0 {
		return "every message is parked, with any number of attempts: " + cause
	}
	return "every message of " + p.Load.Classes[class].Name + " is parked, with any number of attempts: " + cause
}

// maxExplanations keeps the reasons for a plan's misses within its screen.
const maxExplanations = 2

// explain says what the simulation shows about the misses whose own text has no cause.
func explain(m *model, f *Forecast, misses []miss) (texts []string) {
	for i := range misses {
		miss := misses[i]
		if miss.kind == overloaded {
			if !trafficVaries(&m.req) { // the waits grow with the length of the simulation
				return nil
			}
			miss.causes = nil
			miss.missKey = missKey{missedObjective, profile.Threshold{Path: plan.OldestPath, Op: "<", Value: f.Result.OldestAge.Unsettled.Max}}
			miss.limit = miss.objective.Value
			addCauses(m, f, &miss)
		}
		if len(miss.causes) == 0 || miss.causes[0].isByFormula {
			continue
		}

		latest := slices.MaxFunc(miss.causes, func(a, b cause) int { return cmp.Compare(a.age, b.age) })
		if text := explanationOf(m, f, evidence{&miss, &latest}); text != "" && !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
	}
	return texts[:min(len(texts), maxExplanations)]
}

func explanationOf(m *model, f *Forecast, e evidence) string {
	messages := &f.Result.Messages
	switch e.concern() {
	case aboutAge:
		if e.isBelowOutage() {
			return "a message that arrives as the outage begins waits " + format.RoundDuration(e.outage) + " with any settings"
		}
		return timeText(m, f, e)
	case aboutProgress:
		if offered := result.OrZero(f.Result.Rates.Offered); e.objective.Path == "rates.applied_per_second" && offered <= e.limit {
			return "the load is only " + format.Rate(offered)
		}
		return cmp.Or(earliestDrainText(m, e), timeText(m, f, e))
	case aboutRetries:
		return fmt.Sprintf("%s messages are retried %s times in all, after %s",
			format.Count(messages.Offered), format.Count(messages.RetriesScheduled), retriesOf(m.profile))
	case aboutParking:
		if e.kind == missedObjective && plan.Exhausted(f.Result) > 0 && !slices.Contains(m.hopeless, true) {
			return parkedText(m, f)
		}
		return ""
	default:
		return ""
	}
}

// timeText says where the late messages of a class spend their time. If their call and the outage alone exceed the limit,
// it names those, since nothing else matters then.
func timeText(m *model, f *Forecast, e evidence) string {
	stages := slices.Concat(forAHandler, forAShared, []sim.Stage{sim.InLinger, sim.InRetryDelay})
	hasHardlyAnyWait := sumOf(&e.at, stages) <= minShare
	if hasHardlyAnyWait || (e.concern() == aboutAge && e.age*sumOf(&e.at, unavoidable) >= e.limit) {
		stages = unavoidable
	}
	stage := largestOf(&e.at, stages)

	subject := "a late message"
	if names := m.profile.Load.ClassNames(); len(names) > 0 {
		subject = names[e.cause.class]
	}
	seconds := e.age * e.at[stage]
	if stage == sim.InLinger { // the shares are those of messages of about that age
		seconds = min(seconds, m.profile.Workers.Batch.Linger.Seconds())
	}
	spent := result.DurationText(seconds)
	if whole := result.DurationText(e.age); e.at[stage] < 0.95 {
		spent += " of its " + whole
	}
	return subject + " spends " + spent + " " + placeText(m, f, e, stage)
}

// placeText names a stage, with its setting and with the class that holds it.
func placeText(m *model, f *Forecast, e evidence, stage sim.Stage) string {
	p := m.profile
	switch stage {
	case sim.InPublisher:
		return fmt.Sprintf("in the publisher, with load.confirm_window=%d", p.Load.ConfirmWindow)
	case sim.InQueue, sim.InEarlierAttempts:
		if open := f.FirstRun.BreakerOpen.Seconds(); open > e.age/2 && e.at[sim.InOutage] == 0 {
			return "in the work queue, while the breaker is open"
		}
		if e.atMaxUnacked > 0.5 {
			return fmt.Sprintf("in the work queue, while %s=%d is reached", maxAckPendingKey, p.JetStream.MaxAckPending)
		}
		if p.Workers.Polls() {
			return "in the work queue, until a worker has finished its round"
		}
		return "in the work queue, " + cmp.Or(holderText(m, e, e.rival, "holds the handlers"), "while all handlers are busy")
	case sim.InWorker:
		place := "in the prefetch of"
		if p.Workers.Polls() {
			place = "in its round of up to"
		}
		return result.Joined(", ", fmt.Sprint(place, " ", workersOf(p, e.item).Prefetch), holderText(m, e, e.rival, "holds the handlers"))
	case sim.InLinger:
		return "until its batch is due, with " + lingerKey + "=" + p.Workers.Batch.Linger.String()
	case sim.InCall:
		return "in a single call, which more workers do not shorten"
	case sim.InOutage:
		return "in the outage, with any settings"
	case sim.InRetryDelay:
		return result.Joined("; ", "in retry delays of "+plan.DelayNames(p.Topology.Tiers), timeoutsText(m, f))
	default:
		return sharedLimitText(m, f, e, stage)
	}
}

func sharedLimitText(m *model, f *Forecast, e evidence, stage sim.Stage) string {
	limits := slices.DeleteFunc(m.sharedBounds(), func(b bound) bool { return b.stage != stage || b.isQuota })
	name := cmp.Or(tightestOf(limits).name, "a shared limit")

	use := func(t *sim.Timing) float64 {
		if stage == sim.AtRateLimit {
			return t.Handlers[stage]
		}
		return t.Handlers[sim.InCall]
	}
	holder := slices.Index(f.timings, slices.MaxFunc(f.timings, func(a, b *sim.Timing) int { return cmp.Compare(use(a), use(b)) }))
	return result.Joined(", ", "waiting for "+name, holderText(m, e, holder, "holds most of it"))
}

// holderText says that another class holds a resource, or returns "".
func holderText(m *model, e evidence, holder int, holds string) string {
	if holder == e.cause.class {
		return ""
	}

	class := m.profile.Load.Classes[holder]
	hit := outageFault(&m.req).Class
	switch {
	case m.hopeless[holder]:
		holds += " with calls that time out"
	case holdsCalls(&m.req) && (hit == "" || hit == class.Name):
		holds += " with calls that hang"
	case class.Backlog > 0:
		holds += " with its backlog"
	}
	return "while " + class.Name + " " + holds
}

func timeoutsText(m *model, f *Forecast) string {
	if f.FirstRun.Timeouts == 0 || m.req.Outage > 0 {
		return ""
	}
	return fmt.Sprintf("1 call in %s exceeds workers.handler_timeout=%s; if yours never take so long, describe them by percentiles and a max",
		format.Count(f.FirstRun.Deliveries/f.FirstRun.Timeouts), m.profile.Workers.HandlerTimeout)
}
