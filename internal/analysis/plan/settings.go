package plan

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/analysis/plan/queueing"
	"spillway/internal/broker/topology"
	"spillway/internal/profile"
)

// retrying reports whether an outage sends messages through the tiers: behind a breaker they stay in the work queue.
func (w *planner) retrying() bool { return w.ask.Outage > 0 && !w.p.Workers.Breaker.Enabled }

// returns is how the messages of an outage come back when nothing holds them up.
type returns struct {
	oldest   time.Duration // greatest age at which one finds the database again
	last     time.Duration // from the end of the outage until all have
	returns  int           // times that each has come back when the outage ends, for one of its start
	fromLast int           // of these, from the last tier; at least 1
}

// maxAttempts is the most that a profile may give a message.
const maxAttempts = 1000

// comeBack follows the messages of an outage through the tiers: which delays add up to less than its length decides how old one can
// become. A message waits a tier's shortest or longest delay, or the one between.
func comeBack(p *profile.Profile, outage time.Duration) returns {
	t, out := &p.Topology, returns{}
	failed := map[time.Duration]bool{0: true} // ages at which an attempt can fail
	nominal := time.Duration(0)
	for i := 0; len(failed) > 0 && i < maxAttempts; i++ {
		delays := t.Delays(i)
		if nominal += delays[len(delays)/2]; nominal <= outage {
			out.returns++
			if i >= len(t.Tiers)-1 {
				out.fromLast++
			}
		}
		next := make(map[time.Duration]bool)
		for age := range failed {
			for _, wait := range delays {
				out.last = max(out.last, wait)
				if age+wait < outage {
					next[age+wait] = true
				} else {
					out.oldest = max(out.oldest, age+wait)
				}
			}
		}
		failed = next
	}
	out.fromLast = max(1, out.fromLast)
	return out
}

// longestRetryWait returns how long the message that fails most often waits for its retries, with nothing broken.
func longestRetryWait(p *profile.Profile) time.Duration {
	t := &p.Topology
	if t.Strategy == topology.Requeue {
		return 0
	}
	failures := queueing.MaxFailures(p.Load.Rate*p.Load.Duration.Seconds(), p.Workers.Fail.Transient)
	wait := time.Duration(0)
	for i := range int(min(failures, float64(p.Retry.Attempts-1))) {
		wait += slices.Max(t.Delays(i))
	}
	return wait
}

// retries makes the tiers and the budget outlast the outage.
func (w *planner) retries() {
	if !w.retrying() {
		return
	}
	if !w.ask.fixed("topology.tiers") {
		w.shortenTiers()
	}
	t := &w.p.Topology
	covered, attempts := time.Duration(0), 1
	for covered < w.ask.Outage+w.p.Topology.LongestDelay() && attempts < maxAttempts {
		covered += t.Delays(attempts - 1)[0]
		attempts++
	}
	if attempts > w.p.Retry.Attempts && !w.ask.fixed("retry.attempts") {
		w.p.Retry.Attempts = attempts
		w.set("retry.attempts", strconv.Itoa(attempts), fmt.Sprintf("with fewer, messages are parked before an outage of %s is over", span(w.ask.Outage.Seconds())))
	}
	if age := w.ask.Outage + 2*w.p.Topology.LongestDelay(); w.p.Retry.MaxAge < age && !w.ask.fixed("retry.max_age") {
		w.p.Retry.MaxAge = age.Round(time.Minute) + time.Minute
		w.set("retry.max_age", w.p.Retry.MaxAge.String(), "a message from the start of the outage must still be retried at its end")
	}
}

// agesOf returns the objectives that no message is older than some bound.
func agesOf(slos []profile.Threshold) (ages []profile.Threshold) {
	for _, t := range slos {
		if strings.HasPrefix(t.Path, "oldest_age_seconds.unsettled.") && strings.HasPrefix(t.Op, "<") {
			ages = append(ages, t)
		}
	}
	return ages
}

// shortenTiers drops the longest tiers while a message that waits there when the database is back would be too old.
func (w *planner) shortenTiers() {
	bound := math.Inf(1)
	for _, t := range agesOf(w.ask.SLOs) {
		bound = min(bound, t.Value)
	}
	tiers := w.p.Topology.Tiers
	tooOld := func() bool { return (w.ask.Outage + w.p.Topology.LongestDelay()).Seconds() >= bound }
	for len(w.p.Topology.Tiers) > 1 && tooOld() {
		w.p.Topology.Tiers = w.p.Topology.Tiers[:len(w.p.Topology.Tiers)-1]
	}
	switch {
	case len(w.p.Topology.Tiers) == len(tiers):
		return
	case tooOld(), w.keepTiers:
		w.p.Topology.Tiers = tiers
		w.plan.Notes = append(w.plan.Notes, fmt.Sprintf("no retry tier keeps the oldest message below %s through an outage of %s, so they stay as they are", span(bound), span(w.ask.Outage.Seconds())))
		return
	}
	names := make([]string, len(w.p.Topology.Tiers))
	for i, d := range w.p.Topology.Tiers {
		names[i] = topology.TierName(d)
	}
	w.set("topology.tiers", "["+strings.Join(names, ", ")+"]", fmt.Sprintf("a retry delay of %s makes messages older than the objective allows",
		topology.TierName(tiers[len(tiers)-1])))
}

// batches raises the batch size to what arrives during a commit.
func (w *planner) batches() {
	if w.p.Inbox.Strategy != inboxBatch || w.ask.fixed("inbox.batch.size") {
		return
	}
	// Of the handlers that wait for a commit, each lane takes its share.
	size := min(w.handlers(), maximum("inbox.batch.size"), int(math.Ceil(w.capacity()*w.c.Database.Mean().Seconds()/float64(w.p.Inbox.Batch.Lanes))))
	if size > w.p.Inbox.Batch.Size { // a bound that is too high costs nothing: a batch is what is there
		w.set("inbox.batch.size", strconv.Itoa(size), "as many messages as arrive during one commit")
	}
}

// tierLoad is the share of a tier's dead-lettering rate that a plan uses.
const tierLoad = 0.8

// shards splits tiers that could not give back as fast as handlers take.
func (w *planner) shards() {
	t := &w.p.Topology
	if !w.retrying() || t.Strategy != topology.TTLTiers || w.ask.fixed("topology.shards") {
		return
	}
	returns := min(w.failures(), w.p.Load.Rate*float64(comeBack(w.p, w.ask.Outage).fromLast))
	if need := min(maximum("topology.shards"), int(math.Ceil(returns/(tierLoad*w.deadLetters()/float64(t.Shards))))); need > t.Shards {
		t.Shards = need
		w.set("topology.shards", strconv.Itoa(need), perSecond(returns)+" return from the longest retry tier")
	}
}
