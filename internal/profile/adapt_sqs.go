package profile

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// fitHandlerTimeout lowers the handler timeout to the visibility timeout, after which SQS may
// redeliver a message that is still being handled.
func fitHandlerTimeout(a *adapter) {
	if lease := LeaseOf(a.Workers.Heartbeat); a.Workers.HandlerTimeout > lease && !a.SQS.FixedVisibility {
		a.change("a handler must finish within the visibility timeout, which is three heartbeats", setTo("workers.handler_timeout", lease))
	}
}

const wholeSecondsReason = "Amazon SQS delays a retry by whole seconds"

// roundRetryDelays rounds retry delays up to whole seconds, which SQS requires. Retries then take
// longer, so it also extends the outages that must outlast them.
func roundRetryDelays(a *adapter) {
	budget := a.retryBudget()
	if !a.Topology.HasSQSDelays() && a.Topology.Jitter {
		a.change(wholeSecondsReason, setTo("topology.jitter", false))
	}
	if a.Topology.HasSQSDelays() {
		return
	}
	t := a.Topology
	var sets []Set
	if tiers := t.roundedTiers(); !slices.Equal(tiers, t.Tiers) {
		sets = append(sets, setTo("topology.tiers", tiers))
	}
	if t.TimeScale != 1 {
		sets = append(sets, setTo("topology.time_scale", 1))
	}
	if a.setByUser("topology.time_scale") { // changing the tiers would change the meaning of the user's scale
		return
	}
	isRounded := a.change(wholeSecondsReason, sets...)
	if scale := nearestScale(t.Tiers, t.TimeScale); !isRounded && scale != 0 && scale != t.TimeScale {
		a.change(wholeSecondsReason, setTo("topology.time_scale", scale))
	}
	a.extendOutages(budget)
}

// roundSweptTiers rounds the tiers that a sweep tries, and drops the resulting duplicates.
func roundSweptTiers(a *adapter) {
	for i, axis := range a.Sweep.Vary {
		if axis.Key != "topology.tiers" {
			continue
		}
		var values []string
		for _, value := range axis.Values {
			cell := adapter{source: a.source, userSets: []Set{{Path: axis.Key, Value: value}}}
			if !cell.decode() {
				return
			}
			if rounded := strconv.Quote(setTo(axis.Key, cell.Topology.roundedTiers()).Value); !slices.Contains(values, rounded) {
				values = append(values, rounded)
			}
		}
		a.change(wholeSecondsReason, setTo(fmt.Sprintf("sweep.vary.%d.values", i), "["+strings.Join(values, ", ")+"]"))
	}
}

// roundedTiers returns the scaled delays, rounded up to strictly increasing whole seconds.
func (t *Topology) roundedTiers() []time.Duration {
	tiers := make([]time.Duration, len(t.Tiers))
	previous := time.Duration(0)
	for i, tier := range t.Tiers {
		tiers[i] = max(ceilSecond(time.Duration(float64(tier)*t.TimeScale).Round(time.Millisecond)), previous+time.Second)
		previous = tiers[i]
	}
	return tiers
}

func ceilSecond(d time.Duration) time.Duration { return (d + time.Second - 1).Truncate(time.Second) }

// retryBudget returns the total delay of a message that fails all its attempts, without jitter.
func (a *adapter) retryBudget() (total time.Duration) {
	t := a.Topology
	t.Jitter = false
	for i := range a.Retry.Attempts - 1 {
		total += t.Delays(i)[0]
	}
	return total
}

// extendOutages lengthens each database outage that is meant to outlast the retry budget, so that
// messages are parked and then redriven. The outage and the load grow by as much as the budget has.
func (a *adapter) extendOutages(oldBudget time.Duration) {
	growth := ceilSecond(a.retryBudget() - oldBudget)
	for i, f := range a.Faults {
		isMeantToPark := f.Kind == FaultPostgresStop && a.Redrive.Rate > 0 && f.For > oldBudget
		if isMeantToPark && growth > 0 {
			a.change("the outage must outlast the longer retries",
				setTo(fmt.Sprintf("faults.%d.for", i), f.For+growth), setTo("load.duration", a.Load.Duration+growth))
		}
	}
}

// spreadOutages halves the rate of a profile that counts the messages that an outage parks, and
// doubles the part of the outage that parks them, so that the count stays the same. At the full
// rate, retries queue up at a small server and are still pending when the outage ends.
func spreadOutages(a *adapter) {
	counted := slices.ContainsFunc(a.Thresholds, func(t string) bool { return strings.HasPrefix(t, "redrive.parked") })
	i := slices.IndexFunc(a.Faults, func(f Fault) bool { return f.Kind == FaultPostgresStop && f.For > a.retryBudget() })
	if !counted || i < 0 {
		return
	}
	parking := ceilSecond(a.Faults[i].For - a.retryBudget())
	a.change("each retry takes several requests, so the same number of messages is parked at half the rate", setTo("load.rate", a.Load.Rate/2),
		setTo(fmt.Sprintf("faults.%d.for", i), a.Faults[i].For+parking), setTo("load.duration", a.Load.Duration+parking))
}

// fitSQSEvidence replaces a threshold that assumes that a frozen worker holds a full prefetch.
func fitSQSEvidence(a *adapter) {
	if i := slices.Index(a.Thresholds, "faults.0.evidence.redelivered>=10"); i >= 0 && a.hasFault(FaultWorkersFreeze) {
		a.change("Amazon SQS does not push messages, so a frozen worker holds only those that it has already requested",
			setTo(fmt.Sprintf("thresholds.%d", i), "messages.redelivered>=1"))
	}
}
