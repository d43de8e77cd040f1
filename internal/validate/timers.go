package validate

import (
	"cmp"
	"slices"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/workers/retry"
)

// This file warns of the timers that topology.time_scale does not shorten. In a shortened run,
// faults and retries may end before such a timer expires, although it would expire in production.
// "At full length" means in production time. At a scale of 0.02, a wait of 12 s stands for 10 min, so a timer of 5 min
// expires only at full length. The advice is then to shorten the timer alike, to 6 s.

const (
	// budgetWindow is the window of retry.tokens, which a profile cannot change.
	budgetWindow = 10 * time.Second
	// minHeartbeat is the shortest workers.heartbeat that a warning advises.
	minHeartbeat = 2 * time.Second
	// maxTimerShare is the share of a fault's length below which a timer or a wait is too short to
	// matter.
	maxTimerShare = 0.2
)

// shortenedRun is a run with topology.time_scale. The times in its result are as measured, not
// converted to production time.
type shortenedRun struct {
	findings *Findings
	result   *result.Result
	profile  *profile.Profile
	scale    float64
}

// UnscaledTimers warns of each timer that would have changed the outcome of a shortened run at full
// length. For a user's service, it knows only the timers of the work queue.
func (f *Findings) UnscaledTimers(res *result.Result, p *profile.Profile) {
	scale, shortened := res.TimeScale()
	if !shortened {
		return
	}
	s := shortenedRun{f, res, p, scale}
	if res.Service != nil {
		s.checkWorkQueueTimers(res.Service.Shortened.Work)
	}
	hasBuiltinRetries := !p.Service.Configured() && len(p.Topology.Tiers) > 0
	if !hasBuiltinRetries {
		return
	}
	s.checkParkingTimers()
	s.checkRetentions()
	s.checkTimeouts()
	s.checkSlowCalls()
	s.checkBreakerTimers()
	s.checkLimits()
}

// atFullLength converts a measured duration to production time.
func (s shortenedRun) atFullLength(d time.Duration) time.Duration {
	return time.Duration(float64(d) / s.scale)
}

func (s shortenedRun) expiresOnlyAtFullLength(timer, wait time.Duration) bool {
	return wait < timer && s.atFullLength(wait) >= timer
}

// warnOfTimer warns that a timer was not shortened, and advises its shortened value. consequence
// completes the words "at full length would have".
func (s shortenedRun) warnOfTimer(timer profile.Timer, consequence string) *result.Finding {
	return s.findings.Warn(result.CodeUnscaledTimer, "%s was not shortened, and at full length would have %s", timer, consequence).
		WithFix("set %s", timer.Set(s.scale))
}

// warnIfWouldExpire warns if a measured wait is shorter than a timer, but would have reached it at
// full length. The full length of the wait is appended to consequence. It returns the warning, or
// nil.
func (s shortenedRun) warnIfWouldExpire(timer profile.Timer, wait time.Duration, consequence string) *result.Finding {
	if !s.expiresOnlyAtFullLength(timer.Value, wait) {
		return nil
	}
	warning := s.warnOfTimer(timer, consequence+" "+result.DurationText(s.atFullLength(wait).Seconds()))
	if timer.Shortened(s.scale) > wait { // the timer has a minimum, so even its shortened value would not expire
		warning.WithFix("raise topology.time_scale, since it cannot be that short")
	}
	return warning
}

// checkWorkQueueTimers warns if the TTL or the consumer timeout of a service's work queue would
// have expired during a fault at full length. It ignores a wait that is much shorter than the
// fault, since such a wait does not grow with the fault.
func (s shortenedRun) checkWorkQueueTimers(timers result.WorkTimers) {
	fault := s.longestFault()
	wouldReach := func(timer, wait time.Duration) bool {
		return fault > 0 && float64(wait) > maxTimerShare*float64(fault) && s.expiresOnlyAtFullLength(timer, wait)
	}
	warn := func(timer profile.Timer, wait time.Duration, consequence string) *result.Finding {
		return s.findings.Warn(result.CodeUnscaledTimer, "the %s of queue %q is %s. It was not shortened, and at full length would have %s for %s",
			timer.Key, s.profile.Service.Queue, result.DurationText(timer.Value.Seconds()), consequence, result.DurationText(s.atFullLength(wait).Seconds()))
	}
	if age := s.result.OldestAge.Work; age != nil && wouldReach(timers.TTL, fromSeconds(age.Max)) {
		ttl := profile.Timer{Key: "TTL", Value: timers.TTL}
		warn(ttl, fromSeconds(age.Max), "expired messages that waited").
			WithFix("set its x-message-ttl to %d for this run", ttl.Shortened(s.scale).Milliseconds())
	}
	timeout := profile.Timer{Key: "consumer timeout", Value: cmp.Or(timers.ConsumerTimeout, result.DefaultConsumerTimeout)}
	if !timers.NoConsumerTimeout && wouldReach(timeout.Value, timers.LongestHold) {
		warn(timeout, timers.LongestHold, "taken back deliveries that the service held").
			WithFix("set its x-consumer-timeout to %d for this run", timeout.Shortened(s.scale).Milliseconds())
	}
}

// hasProductionLength reports whether a time limit still has its production length. A limit below the first
// retry delay is too short for production, so it is taken to be off, or already shortened by the user.
func (s shortenedRun) hasProductionLength(limit time.Duration) bool {
	return limit >= s.profile.Topology.Tiers[0]
}

// checkParkingTimers warns of the time limits that would have parked messages, unless they did so in this run too.
func (s shortenedRun) checkParkingTimers() {
	p := s.profile
	parked := s.result.Messages.ParkedByReason
	if s.hasProductionLength(p.Retry.MaxAge) && parked[string(retry.AgeExhausted)] == 0 {
		s.warnIfWouldExpire(profile.Timer{Key: "retry.max_age", Value: p.Retry.MaxAge}, s.ageAtLastRetry(), "parked messages that failed at an age of")
	}
	order := s.result.Order
	if order == nil || s.result.Messages.MaxRetries() <= 0 { // without retries, no event waited for a shortened delay
		return
	}
	if s.hasProductionLength(p.Order.Wait) && parked[string(retry.VersionMissing)] == 0 {
		s.warnIfWouldExpire(profile.Timer{Key: "order.wait", Value: p.Order.Wait}, fromSeconds(order.WaitedSecondsMax), "parked events that waited for")
	}
}

// ageAtLastRetry estimates the highest age at which a message failed: the sum of the shortened
// delays that the most-retried message had waited before its last failure. Its last delay does not
// count, since a worker checks retry.max_age only after a failure.
func (s shortenedRun) ageAtLastRetry() (age time.Duration) {
	topology := &s.profile.Topology
	retries := s.result.Messages.MaxRetries()
	last := len(topology.Tiers) - 1
	for i := range retries - 1 {
		switch topology.Strategy {
		case profile.StrategyRequeue: // has no delay
		case profile.StrategyDelayedRetry: // the broker's delay grows linearly, from the first tier up to the last
			age += min(time.Duration(i+1)*topology.Tiers[0], topology.Tiers[last])
		default:
			age += topology.Tiers[min(i, last)]
		}
	}
	age = time.Duration(float64(age) * s.scale)
	if retries > 0 && s.result.Signals.BreakerOpens > 0 { // a message that probes the open breaker has waited in the work queue during the fault
		age = max(age, s.longestFault())
	}
	return age
}

// checkRetentions warns of the retention periods of the parking queue and of the inbox.
func (s shortenedRun) checkRetentions() {
	p := s.profile
	ages := &s.result.OldestAge
	if keep := p.Topology.ParkingRetention; p.Redrive.Rate > 0 && s.hasProductionLength(keep) && ages.Parking != nil {
		timer := profile.Timer{Key: "topology.parking_retention", Value: keep}
		s.warnIfWouldExpire(timer, fromSeconds(ages.Parking.Max), "removed messages before a redrive after")
	}
	retention := p.Inbox.Retention
	inboxExpires := retention.Policy != profile.RetainAll && s.hasProductionLength(retention.Keep)
	ageScales := s.result.Production().OldestAge != nil // the oldest age can be converted to production time
	if inboxExpires && s.result.Inbox.DuplicatesAbsorbed > 0 && ageScales {
		keep := profile.Timer{Key: "inbox.retention.keep", Value: retention.Keep}
		if warning := s.warnIfWouldExpire(keep, fromSeconds(ages.Unsettled.Max), "let duplicates through at an age of up to"); warning != nil {
			warning.Fix += ", and shorten retry.max_age, topology.parking_retention and inbox.retention.replay_horizon alike"
		}
	}
}

// checkTimeouts warns of the timeouts that a blocked handler, connection or publisher would have
// reached.
func (s shortenedRun) checkTimeouts() {
	s.checkHandlerTimeout()
	s.checkHeartbeat()
	s.checkConsumerTimeout()
	s.checkShedAfter()
}

func (s shortenedRun) checkHandlerTimeout() {
	handler := profile.Timer{Key: "workers.handler_timeout", Value: s.profile.Workers.HandlerTimeout}
	if latency := s.result.Latency.Service; latency != nil {
		handler.Min = fromSeconds(latency.P50 / maxTimerShare) // a normal attempt must take only a small share of the advised timeout
	}
	databaseBlocked := s.longestFault(profile.FaultPostgresFreeze, profile.FaultRowLock, profile.FaultPoolSqueeze)
	s.warnIfWouldExpire(handler, databaseBlocked, "failed the attempts that were blocked for")
}

// checkConsumerTimeout warns if a handler that sleeps through a retry delay would have reached RabbitMQ's timeout.
func (s shortenedRun) checkConsumerTimeout() {
	topology := &s.profile.Topology
	retries := s.result.Messages.MaxRetries()
	if s.profile.Broker == profile.BrokerRabbitMQ && topology.Strategy == profile.StrategySleep && retries > 0 {
		timeout := profile.Timer{Key: "topology.consumer_timeout", Value: cmp.Or(topology.ConsumerTimeout, result.DefaultConsumerTimeout)}
		if warning := s.warnIfWouldExpire(timeout, slices.Max(topology.Delays(retries-1)), "cancelled the consumers that slept for"); warning != nil {
			warning.WithFix("raise it, or shorten topology.tiers") // a profile with the shortened value is invalid
		}
	}
}

// checkShedAfter warns if a blocked publisher would have shed messages. Only the part of its lag that a fault explains
// grows at full length. A closed loop has no schedule to fall behind.
func (s shortenedRun) checkShedAfter() {
	if latency := s.result.Latency.ScheduleLag; latency != nil && s.result.Messages.Shed == 0 && !s.profile.Load.Closed() {
		blocked := s.longestFault(profile.FaultMemoryAlarm, profile.FaultDiskAlarm,
			profile.FaultBrokerFreeze, profile.FaultBrokerRestart, profile.FaultBrokerKill)
		s.warnIfWouldExpire(profile.Timer{Key: "load.shed_after", Value: s.profile.Load.ShedAfter},
			min(blocked, fromSeconds(latency.Max)), "shed the messages that waited for")
	}
}

// checkHeartbeat warns if a freeze at full length would have closed the connections, which takes two missed heartbeats.
func (s shortenedRun) checkHeartbeat() {
	interval := s.profile.Workers.Heartbeat
	frozen := s.longestFault(profile.FaultWorkersFreeze, profile.FaultBrokerFreeze)
	if !s.expiresOnlyAtFullLength(2*interval, frozen) {
		return
	}
	scaled := time.Duration(float64(interval) * s.scale)
	roundedUp := (scaled + time.Second - 1).Truncate(time.Second)
	heartbeat := profile.Timer{Key: "workers.heartbeat", Value: interval, Min: max(minHeartbeat, roundedUp)}
	warning := s.warnOfTimer(heartbeat, "closed the frozen connections, and redelivered their messages")
	if frozen < 2*heartbeat.Min {
		warning.WithDetail("and make the freeze last more than %v", 2*heartbeat.Min)
	}
}

// checkSlowCalls warns if a fault holds each call for longer than the shortened first retry delay,
// or for much of the fault.
func (s shortenedRun) checkSlowCalls() {
	for _, f := range s.profile.Faults {
		held := min(f.CallTime(), s.profile.Workers.HandlerTimeout)
		if held > s.profile.Topology.Delays(0)[0] || float64(held) > maxTimerShare*float64(f.For) {
			s.findings.Warn(result.CodeUnscaledTimer, "%s holds each call for %s, which was not shortened, and so stands for %s at full length",
				f.Kind, result.DurationText(held.Seconds()), result.DurationText(s.atFullLength(held).Seconds())).
				WithFix("run the whole fault with topology.time_scale=1, or simulate it with spillway plan --outage-of dependency")
		}
	}
}

// checkBreakerTimers warns of the circuit breaker's timers that are long compared with the
// shortened fault.
func (s shortenedRun) checkBreakerTimers() {
	fault := s.longestFault(profile.FaultPostgresStop, profile.FaultPostgresFreeze, profile.FaultWorkersFail, profile.FaultWorkersSlow)
	// A connection reset counts only if it hits the database, which the profile says but the result does not.
	if slices.ContainsFunc(s.profile.Faults, profile.Fault.IsDatabaseOutage) {
		fault = max(fault, s.longestFault(profile.FaultReset))
	}
	breaker, _ := s.profile.FirstBreaker()
	if !breaker.Enabled || fault == 0 || s.result.Messages.RetriesScheduled == 0 {
		return
	}
	window, openFor := s.profile.BreakerTimers()
	limit := maxTimerShare * float64(fault)
	timeToOpen := breaker.FailureRatio * float64(breaker.Window) // until failures fill that share of the window
	canShortenWindow := window.Shortened(s.scale) < breaker.Window
	if timeToOpen > limit && canShortenWindow {
		s.warnOfTimer(window, "opened the breaker earlier in the fault")
	}
	if s.result.Signals.BreakerOpens > 0 && float64(breaker.OpenFor) > limit {
		s.warnOfTimer(openFor, "held messages for a smaller part of the fault")
	}
}

// checkLimits warns if a fault at full length would have exhausted the retry budget or filled the
// work queue.
func (s shortenedRun) checkLimits() {
	p := s.profile
	fault := s.longestFault()
	tokens := &p.Retry.Tokens
	storm := result.OrZero(s.result.RetryStorm.SmoothedPerSecond)
	hasBudget := tokens.Ratio > 0
	budgetPerSecond := tokens.Ratio*p.Load.Rate + tokens.Floor*float64(p.TotalWorkers())
	windowMatters := fault > 0 && float64(budgetWindow) > maxTimerShare*float64(fault)
	if hasBudget && windowMatters && storm > budgetPerSecond {
		s.findings.Warn(result.CodeUnscaledTimer,
			"the %v window of retry.tokens cannot be shortened, and at full length the budget would have run out earlier in the fault", budgetWindow).
			WithFix("raise topology.time_scale until the fault lasts %v", time.Duration(float64(budgetWindow)/maxTimerShare))
	}
	hasUnreachedLimit := p.Topology.MaxLength > 0 && s.result.Signals.Nacks == 0 // a full queue nacks publishes
	if age := s.result.OldestAge.Work; hasUnreachedLimit && age != nil {
		stalledSeconds := min(age.Max, fault.Seconds()) // for how long the fault made the load pile up
		if backlog := stalledSeconds * p.Load.Rate / s.scale; backlog > float64(p.Topology.MaxLength) {
			s.findings.Warn(result.CodeUnscaledTimer, "topology.max_length %d was not scaled, and at full length would have refused a backlog of %.0f messages",
				p.Topology.MaxLength, backlog).
				WithFix("set topology.max_length=%.0f", max(1, float64(p.Topology.MaxLength)*s.scale))
		}
	}
}

// longestFault returns the length of the longest fault of these kinds, or of any if none is given.
func (s shortenedRun) longestFault(kinds ...string) (longest time.Duration) {
	for _, f := range s.result.Faults {
		isSlowWorker := f.Kind == profile.FaultWorkersSlow && f.Workers > 0 // the others go on, so nothing waits for its end
		if !isSlowWorker && (len(kinds) == 0 || slices.Contains(kinds, f.Kind)) {
			longest = max(longest, fromSeconds(f.EndSeconds-f.StartSeconds))
		}
	}
	return longest
}

func fromSeconds(x float64) time.Duration { return time.Duration(x * float64(time.Second)) }
