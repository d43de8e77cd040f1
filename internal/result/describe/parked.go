package describe

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// parkCause is one reason for which valid messages were parked.
type parkCause struct {
	messages int64
	why, fix string // why follows the number of messages
}

// ParkedProblem says how many valid messages were parked, why, and which setting decides that. It is the
// zero value if none was.
func ParkedProblem(r *result.Result) result.Problem {
	valid := r.ValidEverParked()
	if valid == 0 {
		return result.Problem{}
	}
	p := profile.Recorded(r.Profile)
	var causes []parkCause
	if p.Service.Configured() {
		causes = serviceParkCauses(r, p, valid)
	} else {
		causes = workerParkCauses(r, p, valid)
	}
	var whys, fixes []string
	for _, c := range causes {
		whys, fixes = append(whys, result.CountText(min(valid, c.messages))+" "+c.why), append(fixes, c.fix) // some may have been applied later
	}
	if improvesParking(r.SimulatedChange()) { // the advice has the fix
		fixes = nil
	}
	if hopeless := p.HopelessClasses(); parkedOf(r, hopeless) >= valid && !p.Service.Configured() {
		fixes = []string{"no retry helps " + strings.Join(hopeless, " and ") + ", whose calls always fail"}
	}
	why := strings.Join(whys, ", ")
	if moved := r.UnparkedByRedrive(); moved > 0 {
		why += "; the redrive took " + result.CountText(moved) + " of them out of parking"
	}
	return result.Problem{What: result.Were(valid, "valid message") + " parked", Why: why, Fix: result.Joined("; ", slices.Compact(fixes)...)}
}

// parkedOf returns the parked messages of some classes.
func parkedOf(r *result.Result, classes []string) (parked int64) {
	for _, name := range classes {
		if c := r.Classes[name]; c != nil {
			parked += result.OrZero(c.Messages.Parked)
		}
	}
	return parked
}

// Parked gives the cause and the fix of ParkedProblem, and the number in production. It omits what the first problem says.
func Parked(r *result.Result) string {
	if leadsWith(r, topicParking) {
		return parkedInProductionText(r)
	}

	parked := ParkedProblem(r)
	if loop, found := r.Finding(result.CodeRequeueLoop); found && loop.Fix == parked.Fix { // the diagnosis is shown too
		parked.Fix = ""
	}
	return result.Joined("; ", parked.Why, parkedInProductionText(r), parked.Fix)
}

// parkedInProductionText says how many parked messages a shortened run stands for, or is "".
func parkedInProductionText(r *result.Result) string {
	if n := r.Production().Parked; n != nil {
		return extrapolatedText(*n, r.Messages.Parked) + " in production"
	}
	return ""
}

// extrapolatedText formats a number that was extrapolated from a count. Where chance moves that count by more than 15 %, it
// gives the range of two standard deviations; the square root of a Poisson count has one of 0.5.
func extrapolatedText(n float64, count int64) string {
	text := func(factor float64) string { return result.CountText(int64(math.Round(n * factor))) }
	deviation := 1 / math.Sqrt(float64(count))
	if 2*deviation <= 0.15 {
		return "about " + text(1)
	}
	return text((1-deviation)*(1-deviation)) + " to " + text((1+deviation)*(1+deviation))
}

// workerParkCauses returns the causes for the built-in workers, the most frequent first.
func workerParkCauses(r *result.Result, p *profile.Profile, valid int64) []parkCause {
	others := maps.Clone(r.Messages.ParkedByReason) // by the reasons of package retry, which is a higher layer
	count := func(reason string) int64 {
		defer delete(others, reason)
		return others[reason]
	}
	limit := deliveryLimitCause(p)
	limit.messages = count("delivery-limit")
	loop, _ := r.Finding(result.CodeRequeueLoop) // a loop uses up any limit, so only its own fix helps
	if limit.fix != "" {
		limit.fix = cmp.Or(loop.Fix, limit.fix)
	}
	causes := slices.DeleteFunc([]parkCause{
		limit,
		{count("attempts-exhausted"), fmt.Sprintf("used up their %s (retry.attempts)", result.Plural(p.Retry.Attempts, "attempt")), cmp.Or(loop.Fix, attemptsFix(r, p))},
		{count("unknown-exhausted"), fmt.Sprintf("used up their %s at an unclassified error (retry.unknown_attempts)", result.Plural(p.Retry.UnknownAttempts, "attempt")), cmp.Or(loop.Fix, "raise retry.unknown_attempts")},
		{count("age-exhausted"), "failed at an age above retry.max_age of " + Timer(r, p.Retry.MaxAge.Seconds()), "raise retry.max_age"},
		{count("budget-exhausted"), fmt.Sprintf("exceeded their worker's retry budget (retry.tokens.ratio %g)", p.Retry.Tokens.Ratio), "raise retry.tokens.ratio, or set retry.tokens.over=defer"},
		{count("version-missing"), "waited in vain for an earlier event, for up to order.wait of " + Timer(r, p.Order.Wait.Seconds()), "raise order.wait or order.waiters"},
		{count("deadline-passed"), "would have outlived their TTL in a retry tier", "shorten topology.tiers"},
	}, func(c parkCause) bool { return c.messages == 0 })
	for _, c := range causes {
		valid -= c.messages
	}
	var permanent int64
	delete(others, "other") // event.ReasonUnseen
	for _, n := range others {
		permanent += n
	}
	if n := min(valid, permanent); n > 0 {
		causes = append(causes, parkCause{n, "failed permanently" + permanentSetting(p), ""})
		valid -= n
	}
	if valid > 0 && r.Messages.ParkedByReason != nil { // as when the last delivery ends with a lost connection
		causes = append(causes, parkCause{valid, "have no recorded reason, as when the broker parks them at topology.delivery_limit", ""})
	}
	slices.SortStableFunc(causes, func(a, b parkCause) int { return cmp.Compare(b.messages, a.messages) })
	return causes
}

// deliveryLimitCause has a fix only if the limit has ended retries. A message that crashes its handler
// is meant to reach it.
func deliveryLimitCause(p *profile.Profile) parkCause {
	t := &p.Topology
	c := parkCause{why: fmt.Sprintf("reached the broker's delivery limit of %d (topology.delivery_limit)", t.DeliveryLimit)}
	switch {
	case p.WorstFail().Dies > 0 || slices.ContainsFunc(p.Faults, func(f profile.Fault) bool { return f.Fail.Dies > 0 }):
		c.why += ", which stops messages that crash their handler (fail.dies)"
	case !t.RetriesByCopy() && t.DeliveryLimit < p.Retry.Attempts:
		c.why += fmt.Sprintf(", which ends %s before retry.attempts %d", t.Strategy, p.Retry.Attempts)
		c.fix = fmt.Sprintf("set topology.delivery_limit=%d", p.Retry.Attempts)
	default:
		c.fix = "raise topology.delivery_limit"
	}
	return c
}

func attemptsFix(r *result.Result, p *profile.Profile) string {
	w := &p.Workers
	isLimitedToQuota := w.RateLimit > 0 && w.RateLimit <= w.Service.Quota
	switch {
	case r.Quota != nil && 2*r.Quota.Refused > r.Messages.RetriesScheduled && !isLimitedToQuota:
		return fmt.Sprintf("set workers.rate_limit=%v, so that no call exceeds the quota", w.Service.Quota)
	case r.Batches != nil && 2*r.Batches.InnocentParked > r.Messages.Parked:
		return "set workers.batch.on_failure=" + profile.FailEach
	case p.Topology.Strategy == profile.StrategyRequeue: // it ignores topology.tiers
		return cmp.Or(lastingFailureFix(r, p), "raise retry.attempts")
	default:
		return cmp.Or(lastingFailureFix(r, p), "raise retry.attempts, or lengthen topology.tiers")
	}
}

// lastingFailureFix returns the fix for failures that more attempts would only repeat, or "".
func lastingFailureFix(r *result.Result, p *profile.Profile) string {
	w := &p.Workers
	fail := p.WorstFail()
	mostTimedOut := r.MostFailuresTimedOut()
	retriesPoison := fail.Permanent > 0 && w.Batch.Size > 0 && w.Batch.OnFailure != profile.FailEach // the whole call fails, which is transient

	switch {
	case len(p.Faults) > 0: // more attempts can outlast a fault
		return ""
	case mostTimedOut && r.Utilization != nil && result.OrZero(r.Utilization.PoolWait) > 0.5:
		return "most failures were timeouts in the wait for a database connection, so enlarge the pool, or use fewer handlers"
	case mostTimedOut:
		return "most failures were timeouts, so make an attempt faster than workers.handler_timeout of " + result.DurationText(w.HandlerTimeout.Seconds()) + ", or raise that"
	case retriesPoison && fail.Transient == 0:
		return "no retry helps a poison message (fail.permanent), and workers.batch.on_failure=" + profile.FailEach + " parks it at once"
	default:
		return ""
	}
}

func permanentSetting(p *profile.Profile) string {
	if p.WorstFail().Permanent > 0 || slices.ContainsFunc(p.Faults, func(f profile.Fault) bool { return f.Fail.Permanent > 0 }) {
		return " (fail.permanent)"
	}
	return ""
}

// Timer formats the length of a timer or a fault, with its production time in a shortened run.
func Timer(r *result.Result, seconds float64) string {
	if scale, shortened := r.TimeScale(); shortened {
		return result.DurationText(seconds) + result.InProduction(result.Number(seconds/scale))
	}
	return result.DurationText(seconds)
}

// serviceParkCauses tells what a limit of the queue has dead-lettered from what the service got.
func serviceParkCauses(r *result.Result, p *profile.Profile, valid int64) (causes []parkCause) {
	dropped := min(valid, result.OrZero(r.Messages.DroppedParked))
	if dropped > 0 {
		causes = append(causes, parkCause{dropped, "were dead-lettered by " + result.Plain(r.Signals.DropSetting) + " before their delivery", "add capacity, or raise that limit"})
	}
	if valid > dropped {
		causes = append(causes, serviceParkCause(r, p, valid-dropped))
	}
	return causes
}

// serviceParkCause infers the cause from the deliveries, since a service does not report one.
func serviceParkCause(r *result.Result, p *profile.Profile, valid int64) parkCause {
	c := parkCause{valid, "were given up by the service", "raise its attempts or retry delays in service.env"}
	if p.Service.KnownToUse(profile.PlaceholderAttempts) {
		c.fix = fmt.Sprintf("raise retry.attempts (%d), or lengthen the retry delays", p.Retry.Attempts)
	}
	retries := r.Messages.MaxRetries()
	switch {
	case p.SQS.RedrivePolicy:
		timeout, _ := r.Finding(result.CodeConsumerTimeout)
		c.why = fmt.Sprintf("were moved by the redrive policy after %d receives, or given up by the service", p.Topology.DeliveryLimit+1)
		c.fix = cmp.Or(timeout.Fix, "check the service's log for the error, or raise topology.delivery_limit")
	case r.Observed.Lacks(result.SeeDeliveries):
		c.why = "were given up by the service or its broker"
	case onlyRequeued(r.Service):
		c.why = "were dead-lettered by the broker, since the service only requeued them"
		c.fix = "retry after a delay, or raise the queue's delivery limit (x-delivery-limit)"
	case retries > 0:
		c.why += fmt.Sprintf(" after at most %d attempts", retries+1)
	case result.OrZero(r.RetryStorm.Amplification) == 1 && len(r.Faults) > 0:
		c.why += " at their first delivery"
		c.fix = "retry transient errors through the broker, or raise the service's own retry limit in service.env"
	case len(r.Faults) == 0:
		c.fix = "check the service's log for the error"
	}
	return c
}

// onlyRequeued reports whether the service returned messages to their queue, and itself parked none.
func onlyRequeued(s *result.UserService) bool {
	if s == nil || len(s.Publishes) > 0 || slices.ContainsFunc(s.Consumers, func(c result.ServiceConsumer) bool { return c.Rejected > 0 }) {
		return false
	}
	return slices.ContainsFunc(s.Consumers, func(c result.ServiceConsumer) bool { return c.Requeued+c.Released > 0 })
}
