package sweep

import (
	"slices"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/workers/retry"
)

// A key acts when the event that it governs happens: a retry delay acts only if a message is retried. The runs say
// nothing about a key that never acted, so no value is recommended for it, and cells that differ only in such keys
// count as one setting.

// IdleKey is a varied key that acted in no run.
type IdleKey struct {
	Key    string `json:"key"`
	Reason string `json:"reason"`
}

// trigger is the event without which some keys do nothing.
type trigger struct {
	keys   string // keys or whole sections, separated by spaces
	reason string // says that the event never happened
	// absent reports whether a run of the built-in workers shows that the event did not happen. It is
	// false if that was not measured.
	absent func(r *result.Result) bool
}

func triggers() []trigger {
	return []trigger{
		{"workers.breaker", "the circuit breaker never opened", func(r *result.Result) bool { return isZero(r, "signals.breaker_opens") }},
		{
			"topology.tiers topology.jitter topology.time_scale topology.strategy topology.shards topology.return_via topology.return_by " +
				"topology.delayed_retry_type retry.tokens", "no message was retried", noRetry,
		},
		{"retry.attempts retry.unknown_attempts retry.max_age", "no message used up its retries", noneExhausted},
		{"redrive topology.park_via topology.parking_retention", "no message was parked", noneParked},
		{"topology.dead_letter_strategy workers.retry_publish_timeout", "no message was retried or parked", func(r *result.Result) bool { return noRetry(r) && noneParked(r) }},
		{"topology.delivery_limit topology.delivery_limit_to", "no message was redelivered", func(r *result.Result) bool { return isZero(r, "messages.redelivered") && noneParked(r) }},
		{"topology.consumer_timeout", "the broker cancelled no consumer", func(r *result.Result) bool { return isZero(r, "signals.consumer_cancels", "messages.redelivered") }},
		{"topology.max_length", "the broker nacked no publish", func(r *result.Result) bool { return isZero(r, "signals.nacks") }},
		{"workers.handler_timeout", "no handler failed or timed out", func(r *result.Result) bool { return r.Errors != nil && len(r.Errors.Handlers) == 0 && noRetry(r) }},
		{"workers.rate_limit", "no handler waited for the rate limiter", noAdmissionWait},
		{"workers.scale", "the autoscaler added no worker", func(r *result.Result) bool {
			return result.OrZero(r.Signals.WorkersMax) <= int64(profile.Recorded(r.Profile).Workers.Count)
		}},
		{"order.wait order.waiters", "no event waited for a missing version", func(r *result.Result) bool { return isZero(r, "order.waits") && noneParked(r) }},
		{"inbox.events.relays inbox.events.batch inbox.events.kill_share", "no order was refused", func(r *result.Result) bool { return isZero(r, "messages.refused") }},
		{"inbox.retention.keep inbox.retention.replay_horizon", "no message id was purged", func(r *result.Result) bool { return isZero(r, "inbox.retention.claims") }},
	}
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
	return r.Known("messages.parked") && r.Messages.Parked+r.Messages.Expired <= countPoisonMessages(r) && !parkedBeforeRedrive(r)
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

// triggerOf returns nil for a key that acts on every message.
func triggerOf(key string) *trigger {
	for _, t := range triggers() {
		if coversKey(t.keys, profile.CanonicalPath(key)) {
			return &t
		}
	}
	return nil
}

// showsHandlers reports whether a run saw every failure of a handler. A user's service may retry
// within a delivery, or have a breaker of its own, which nothing outside shows.
func showsHandlers(r *result.Result) bool { return r.Service == nil && r.Errors != nil }

// whyNeverActed returns "" if a key acted in some run, or may have.
func (r *Report) whyNeverActed(key string) string {
	t := triggerOf(key)
	if t == nil || len(validRuns(r.Results)) == 0 {
		return ""
	}
	for _, runs := range r.runs {
		for _, run := range runs {
			mayHaveActed := !showsHandlers(run) || !t.absent(run)
			if mayHaveActed && !isFeatureOff(runs, key) {
				return ""
			}
		}
	}
	return t.reason
}

// isFeatureOff reports whether the runs of a cell had the feature of a key turned off, as
// workers.breaker.enabled=false does for workers.breaker.window.
func isFeatureOff(runs []*result.Result, key string) bool {
	if len(runs) == 0 || len(runs[0].Profile) == 0 {
		return false
	}
	missingSettings := SetsToEnable(profile.Recorded(runs[0].Profile), key)
	return len(missingSettings) > 0
}

// findUnusedKeys fills two lists. Report.NeverActed has the varied keys that were idle in the whole sweep. Row.Unused
// has the keys that make no difference to one cell: the idle ones, and those whose feature its setting turns off.
func (r *Report) findUnusedKeys() {
	r.NeverActed = []IdleKey{}
	settings := r.grid().groupRows(isSetting)
	for i := range r.Rows {
		r.Rows[i].Unused = nil
	}
	for _, key := range r.settingKeys() {
		reason := r.whyNeverActed(key)
		mayHaveActed := reason == ""
		if !mayHaveActed && isVaried(key, r.Axes) {
			r.NeverActed = append(r.NeverActed, IdleKey{key, reason})
		}
		for _, rows := range settings {
			isOn := slices.ContainsFunc(rows, func(cell int) bool { return !isFeatureOff(r.runs[cell], key) })
			if isOn && mayHaveActed {
				continue
			}
			for _, cell := range rows {
				r.Rows[cell].Unused = append(r.Rows[cell].Unused, key)
			}
		}
	}
}

// settingKeys returns the varied keys that are no conditions, and then the adjusted ones.
func (r *Report) settingKeys() (keys []string) {
	for _, a := range r.Axes {
		if isSetting(a) {
			keys = append(keys, a.Key)
		}
	}
	for _, a := range r.Adjusted {
		keys = append(keys, a.Key)
	}
	return keys
}

// NothingActed reports whether settings were varied, and none of them acted.
func (r *Report) NothingActed() bool {
	settingAxes, _ := splitAxes(r.Axes)
	return len(r.NeverActed) > 0 && len(r.NeverActed) == len(settingAxes)
}
