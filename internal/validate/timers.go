package validate

import (
	"cmp"
	"slices"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/workers/retry"
)

// Timers that a profile cannot change, or not below a limit.
const (
	budgetWindow = 10 * time.Second // of retry.tokens
	minHeartbeat = 2 * time.Second
	// maxTimerShare is the share of a fault up to which a timer that only delays a reaction does not matter.
	maxTimerShare = 0.2
)

// shortRun is a run with shortened retry delays. Its times are as measured.
type shortRun struct {
	f     *Findings
	r     *result.Result
	p     *profile.Profile
	scale float64
}

// UnscaledTimers warns of each timer that would have changed the outcome of a shortened run at full length.
// Of a user's service, only those of its work queue are known.
func (f *Findings) UnscaledTimers(res *result.Result, p *profile.Profile) {
	scale, shortened := res.TimeScale()
	s := shortRun{f, res, p, scale}
	if shortened && res.Service != nil {
		s.workQueue(res.Service.Shortened.Work)
	}
	if !shortened || p.Service.Configured() || len(p.Topology.Tiers) == 0 {
		return
	}
	s.parkingTimers()
	s.retentions()
	s.timeouts()
	s.breaker()
	s.limits()
}

// full returns the production time of a measured one.
func (s shortRun) full(d time.Duration) time.Duration { return time.Duration(float64(d) / s.scale) }

// warn names a timer, what it would have done, and its shortened value.
func (s shortRun) warn(t profile.Timer, would string) *result.Finding {
	return s.f.Warn(result.CodeUnscaledTimer, "%s was not shortened, and at full length would have %s", t, would).WithFix("set %s", t.Set(s.scale))
}

// expires warns if a wait stayed below a timer only because it was shortened. It returns nil otherwise.
func (s shortRun) expires(t profile.Timer, wait time.Duration, would string) *result.Finding {
	if wait >= t.Value || s.full(wait) < t.Value {
		return nil
	}
	f := s.warn(t, would+" "+result.DurationText(s.full(wait).Seconds()))
	if t.Shortened(s.scale) > wait {
		f.WithFix("raise topology.time_scale, since it cannot be that short")
	}
	return f
}

// workQueue names the timers of a service's work queue that a fault would have reached. A wait that is much
// shorter than the fault does not grow with it.
func (s shortRun) workQueue(t result.WorkTimers) {
	fault := s.longestFault()
	reaches := func(timer, wait time.Duration) bool {
		return fault > 0 && float64(wait) > maxTimerShare*float64(fault) && wait < timer && s.full(wait) >= timer
	}
	name := func(timer profile.Timer, wait time.Duration, would string) *result.Finding {
		return s.f.Warn(result.CodeUnscaledTimer, "the %s of queue %q is %s. It was not shortened, and at full length would have %s for %s",
			timer.Key, s.p.Service.Queue, result.DurationText(timer.Value.Seconds()), would, result.DurationText(s.full(wait).Seconds()))
	}
	if age := s.r.OldestAge.Work; age != nil && reaches(t.TTL, seconds(age.Max)) {
		ttl := profile.Timer{Key: "TTL", Value: t.TTL}
		name(ttl, seconds(age.Max), "expired messages that waited").WithFix("set its x-message-ttl to %d for this run", ttl.Shortened(s.scale).Milliseconds())
	}
	if timeout := (profile.Timer{Key: "consumer timeout", Value: cmp.Or(t.ConsumerTimeout, result.DefaultConsumerTimeout)}); reaches(timeout.Value, t.LongestHold) {
		name(timeout, t.LongestHold, "taken back deliveries that the service held").WithFix("set its x-consumer-timeout to %d for this run", timeout.Shortened(s.scale).Milliseconds())
	}
}

// isProduction reports whether a limit on retries has its production length. One below the first retry
// delay has been shortened already.
func (s shortRun) isProduction(limit time.Duration) bool { return limit >= s.p.Topology.Tiers[0] }

func (s shortRun) parkingTimers() {
	p := s.p
	parked := s.r.Messages.ParkedByReason
	if s.isProduction(p.Retry.MaxAge) && parked[string(retry.AgeExhausted)] == 0 {
		s.expires(profile.Timer{Key: "retry.max_age", Value: p.Retry.MaxAge}, s.ageAtLastRetry(), "parked messages that failed at an age of")
	}
	if o := s.r.Order; o != nil && s.isProduction(p.Order.Wait) && parked[string(retry.VersionMissing)] == 0 && s.r.Messages.MaxRetries() > 0 {
		s.expires(profile.Timer{Key: "order.wait", Value: p.Order.Wait}, seconds(o.WaitedSecondsMax), "parked events that waited for")
	}
}

// ageAtLastRetry returns the delays that the message with the most retries had behind it when its last
// retry was scheduled. Only a failure makes a worker look at the age.
func (s shortRun) ageAtLastRetry() (age time.Duration) {
	t := &s.p.Topology
	retries := s.r.Messages.MaxRetries()
	last := len(t.Tiers) - 1
	for i := range retries - 1 {
		switch t.Strategy {
		case profile.StrategyRequeue:
		case profile.StrategyDelayedRetry:
			age += min(time.Duration(i+1)*t.Tiers[0], t.Tiers[last])
		default:
			age += t.Tiers[min(i, last)]
		}
	}
	age = time.Duration(float64(age) * s.scale)
	if retries > 0 && s.r.Signals.BreakerOpens > 0 { // its probes fail after a wait in the work queue
		age = max(age, s.longestFault())
	}
	return age
}

func (s shortRun) retentions() {
	p := s.p
	ages := &s.r.OldestAge
	if keep := p.Topology.ParkingRetention; p.Redrive.Rate > 0 && s.isProduction(keep) && ages.Parking != nil {
		s.expires(profile.Timer{Key: "topology.parking_retention", Value: keep}, seconds(ages.Parking.Max), "removed messages before a redrive after")
	}
	if r := p.Inbox.Retention; r.Policy != profile.RetainAll && s.isProduction(r.Keep) && s.r.Inbox.DuplicatesAbsorbed > 0 && s.r.Production().OldestAge != nil {
		if f := s.expires(profile.Timer{Key: "inbox.retention.keep", Value: r.Keep}, seconds(ages.Unsettled.Max), "let duplicates through at an age of up to"); f != nil {
			f.Fix += ", and shorten retry.max_age, topology.parking_retention and inbox.retention.replay_horizon alike"
		}
	}
}

// timeouts names the timers that a blocked handler, connection or publisher would have reached.
func (s shortRun) timeouts() {
	w := &s.p.Workers
	t := &s.p.Topology
	handler := profile.Timer{Key: "workers.handler_timeout", Value: w.HandlerTimeout}
	if l := s.r.Latency.Service; l != nil {
		handler.Min = seconds(l.P50 / maxTimerShare)
	}
	s.expires(handler, s.longestFault(profile.FaultPostgresFreeze, profile.FaultRowLock, profile.FaultPoolSqueeze), "failed the attempts that were blocked for")
	frozen := s.longestFault(profile.FaultWorkersFreeze, profile.FaultBrokerFreeze)
	if dead := 2 * w.Heartbeat; frozen < dead && s.full(frozen) >= dead {
		beat := profile.Timer{Key: "workers.heartbeat", Value: w.Heartbeat, Min: max(minHeartbeat, (time.Duration(float64(w.Heartbeat)*s.scale) + time.Second - 1).Truncate(time.Second))}
		if f := s.warn(beat, "closed the frozen connections, and redelivered their messages"); frozen < 2*beat.Min {
			f.WithDetail("and make the freeze last more than %v", 2*beat.Min)
		}
	}
	if retries := s.r.Messages.MaxRetries(); s.p.Broker == profile.BrokerRabbitMQ && t.Strategy == profile.StrategySleep && retries > 0 {
		timeout := profile.Timer{Key: "topology.consumer_timeout", Value: cmp.Or(t.ConsumerTimeout, result.DefaultConsumerTimeout)}
		if f := s.expires(timeout, slices.Max(t.Delays(retries-1)), "cancelled the consumers that slept for"); f != nil {
			f.WithFix("raise it, or shorten topology.tiers") // a profile with the shortened value is invalid
		}
	}
	if l := s.r.Latency.ScheduleLag; l != nil && s.r.Messages.Shed == 0 && !s.p.Load.Closed() {
		blocked := s.longestFault(profile.FaultMemoryAlarm, profile.FaultDiskAlarm, profile.FaultBrokerFreeze, profile.FaultBrokerRestart, profile.FaultBrokerKill)
		s.expires(profile.Timer{Key: "load.shed_after", Value: s.p.Load.ShedAfter}, min(blocked, seconds(l.Max)), "shed the messages that waited for")
	}
}

// breaker names the timers of a circuit breaker that are long next to the fault.
func (s shortRun) breaker() {
	fault := s.longestFault(profile.FaultPostgresStop, profile.FaultPostgresFreeze, profile.FaultWorkersFail)
	b := &s.p.Workers.Breaker
	if !b.Enabled || fault == 0 || s.r.Messages.RetriesScheduled == 0 {
		return
	}
	window, openFor := s.p.BreakerTimers()
	limit := maxTimerShare * float64(fault)
	if b.FailureRatio*float64(b.Window) > limit && window.Shortened(s.scale) < b.Window {
		s.warn(window, "opened the breaker earlier in the fault")
	}
	if s.r.Signals.BreakerOpens > 0 && float64(b.OpenFor) > limit {
		s.warn(openFor, "held messages for a smaller part of the fault")
	}
}

// limits names the limits that a longer fault would have exhausted.
func (s shortRun) limits() {
	p := s.p
	fault := s.longestFault()
	t := &p.Retry.Tokens
	storm := result.OrZero(s.r.RetryStorm.SmoothedPerSecond)
	if t.Ratio > 0 && fault > 0 && float64(budgetWindow) > maxTimerShare*float64(fault) && storm > t.Ratio*p.Load.Rate+t.Floor {
		s.f.Warn(result.CodeUnscaledTimer, "the %v window of retry.tokens cannot be shortened, and at full length the budget would have run out earlier in the fault", budgetWindow).
			WithFix("raise topology.time_scale until the fault lasts %v", time.Duration(float64(budgetWindow)/maxTimerShare))
	}
	if work := s.r.OldestAge.Work; p.Topology.MaxLength > 0 && work != nil && s.r.Signals.Nacks == 0 {
		if backlog := min(work.Max, fault.Seconds()) * p.Load.Rate / s.scale; backlog > float64(p.Topology.MaxLength) {
			s.f.Warn(result.CodeUnscaledTimer, "topology.max_length %d was not scaled, and at full length would have refused a backlog of %.0f messages", p.Topology.MaxLength, backlog).
				WithFix("set topology.max_length=%.0f", max(1, float64(p.Topology.MaxLength)*s.scale))
		}
	}
}

// longestFault returns the length of the longest fault of these kinds, or of any if none is given.
func (s shortRun) longestFault(kinds ...string) (longest time.Duration) {
	for _, f := range s.r.Faults {
		if len(kinds) == 0 || slices.Contains(kinds, f.Kind) {
			longest = max(longest, seconds(f.EndSeconds-f.StartSeconds))
		}
	}
	return longest
}

func seconds(x float64) time.Duration { return time.Duration(x * float64(time.Second)) }
