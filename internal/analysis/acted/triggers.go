package acted

import (
	"slices"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/workers/retry"
)

// trigger is the event without which some keys do nothing.
type trigger struct {
	keys string // keys or whole sections, separated by spaces
	idle Idle
	// absent reports whether a run of the built-in workers shows that the event did not happen. It is
	// false if that was not measured.
	absent func(r *result.Result) bool
}

// What causes the events of several triggers.
const (
	causesRetries  = "the built-in profile outage, or a fault workers.fail"
	causesOverload = "a load.rate above the capacity, as in the built-in profile overload"
)

func triggers() []trigger {
	return []trigger{
		{
			"load.classes[].priority",
			Idle{"no message waited in the work queue", "a backlog and a small prefetch, as in the built-in profile priority"},
			func(r *result.Result) bool {
				const minWait = 0.001 // seconds
				wait, measured, _ := r.Lookup("stages_seconds.ready")
				return measured && wait < minWait
			},
		},
		{
			"workers.service",
			Idle{"every class has a service time of its own", "an item of load.classes without service"},
			func(r *result.Result) bool {
				p := profile.Recorded(r.Profile)
				s := &p.Workers.Service
				setsOnlyTime := s.Slots == 0 && s.Quota == 0 && !s.InTransaction
				return setsOnlyTime && everyClass(p, func(c profile.Class) bool { return c.Service != nil })
			},
		},
		{
			"workers.batch.on_failure",
			Idle{"no message failed", "workers.fail.permanent"},
			func(r *result.Result) bool { return noRetry(r) && noneParked(r) },
		},
		{
			"workers.fail",
			Idle{"every class has failures of its own", "an item of load.classes without fail"},
			func(r *result.Result) bool {
				return everyClass(profile.Recorded(r.Profile), func(c profile.Class) bool { return c.Fail != nil })
			},
		},
		{
			"workers.breaker",
			Idle{"the circuit breaker never opened", "the built-in profile outage-breaker, or a fault workers.fail"},
			func(r *result.Result) bool { return isZero(r, "signals.breaker_opens") },
		},
		{
			"topology.tiers topology.jitter topology.time_scale topology.strategy topology.shards topology.return_via topology.return_by " +
				"topology.delayed_retry_type retry.tokens",
			Idle{"no message was retried", causesRetries},
			noRetry,
		},
		{
			"retry.attempts retry.unknown_attempts retry.max_age",
			Idle{"no message used up its retries", "a fault workers.fail that outlasts them"},
			noneExhausted,
		},
		{
			"redrive topology.park_via topology.parking_retention",
			Idle{"no message was parked", "the built-in profile poison, or load.bad"},
			noneParked,
		},
		{
			"topology.dead_letter_strategy workers.retry_publish_timeout",
			Idle{"no message was retried or parked", causesRetries},
			func(r *result.Result) bool { return noRetry(r) && noneParked(r) },
		},
		{
			"topology.delivery_limit topology.delivery_limit_to",
			Idle{"no message was redelivered", "workers.fail.dies"},
			func(r *result.Result) bool { return isZero(r, "messages.redelivered") && noneParked(r) },
		},
		{
			"topology.consumer_timeout",
			Idle{"the broker cancelled no consumer", "a fault postgres.row-lock that outlasts the timeout"},
			func(r *result.Result) bool { return isZero(r, "signals.consumer_cancels", "messages.redelivered") },
		},
		{
			"topology.max_length",
			Idle{"the broker nacked no publish", causesOverload},
			func(r *result.Result) bool { return isZero(r, "signals.nacks") },
		},
		{
			"workers.handler_timeout",
			Idle{"no handler failed or timed out", "the built-in profile slow-dependency, or a fault workers.slow"},
			func(r *result.Result) bool { return r.Errors != nil && len(r.Errors.Handlers) == 0 && noRetry(r) },
		},
		{
			"workers.rate_limit",
			Idle{"no handler waited for the rate limiter", causesOverload},
			noAdmissionWait,
		},
		{
			"workers.scale",
			Idle{"the autoscaler added no worker", causesOverload},
			func(r *result.Result) bool {
				return result.OrZero(r.Signals.WorkersMax) <= int64(profile.Recorded(r.Profile).Workers.Count)
			},
		},
		{
			"order.wait order.waiters",
			Idle{"no event waited for a missing version", "workers.fail.transient, whose retries reorder events"},
			func(r *result.Result) bool { return isZero(r, "order.waits") && noneParked(r) },
		},
		{
			"inbox.events.relays inbox.events.batch inbox.events.kill_share",
			Idle{"no order was refused", "workers.fail.refused"},
			func(r *result.Result) bool { return isZero(r, "messages.refused") },
		},
		{
			"inbox.retention.keep inbox.retention.replay_horizon",
			Idle{"no message id was purged", "a load.duration above inbox.retention.keep"},
			func(r *result.Result) bool { return isZero(r, "inbox.retention.claims") },
		},
	}
}

// everyClass reports whether there are classes, and all of them match.
func everyClass(p *profile.Profile, matches func(profile.Class) bool) bool {
	return len(p.Load.Classes) > 0 && !slices.ContainsFunc(p.Load.Classes, func(c profile.Class) bool { return !matches(c) })
}

// isZero reports whether the counts at all paths were measured, and are 0.
func isZero(r *result.Result, paths ...string) bool {
	return !slices.ContainsFunc(paths, func(path string) bool {
		n, measured, _ := r.Lookup(path)
		return !measured || n != 0
	})
}

// noRetry reports whether a run shows that the retry settings affected no message.
func noRetry(r *result.Result) bool {
	wasDeniedRetry := r.Messages.ParkedByReason[string(retry.BudgetExhausted)] != 0 // by retry.tokens
	// An early event waits in the retry tiers.
	waitedForOrder := r.Order != nil && r.Order.Waits+r.Order.Blocks != 0
	if wasDeniedRetry || waitedForOrder {
		return false
	}
	if mayDelayRedeliveries(&profile.Recorded(r.Profile).Topology) {
		return isZero(r, "messages.retries_scheduled", "messages.redelivered")
	}
	return isZero(r, "messages.retries_scheduled")
}

// mayDelayRedeliveries reports whether a redelivered message may have had a retry delay that no worker scheduled.
func mayDelayRedeliveries(t *profile.Topology) bool {
	retriesByRedelivery := !t.RetriesByCopy()
	deadLettersToRetryTier := t.DeliveryLimitTo != "parking"
	return retriesByRedelivery || deadLettersToRetryTier
}

// noneExhausted reports whether only poison messages were parked. A redrive hides the reasons.
func noneExhausted(r *result.Result) bool {
	return r.Known("messages.parked") && r.Messages.Parked+r.Messages.Expired <= PoisonMessages(r) && !parkedBeforeRedrive(r)
}

func noneParked(r *result.Result) bool {
	return isZero(r, "messages.parked", "messages.expired") && !parkedBeforeRedrive(r)
}

func parkedBeforeRedrive(r *result.Result) bool { return r.Redrive != nil && r.Redrive.Parked != 0 }

// minAdmissionWait is the mean wait, in seconds, below which handlers only passed through the rate
// limiter: that takes microseconds.
const minAdmissionWait = 100e-6

func noAdmissionWait(r *result.Result) bool {
	wait, measured, _ := r.Lookup("stages_seconds.admission")
	return measured && wait < minAdmissionWait
}

// PoisonMessages counts the messages that were parked for a reason that no setting can change.
func PoisonMessages(r *result.Result) (n int64) {
	for _, reason := range retry.PermanentReasons() {
		n += r.Messages.ParkedByReason[string(reason)]
	}
	if atLimit := r.Messages.ParkedByReason[string(retry.DeliveryLimit)]; atLimit > 0 && crashesHandlers(profile.Recorded(r.Profile)) {
		n += atLimit
	}
	return n
}

// crashesHandlers reports whether a profile has messages that crash every handler, until their delivery limit.
func crashesHandlers(p *profile.Profile) bool {
	return p.WorstFail().Dies > 0 || slices.ContainsFunc(p.Faults, func(f profile.Fault) bool { return f.Fail.Dies > 0 })
}
