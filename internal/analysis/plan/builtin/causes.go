package builtin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file says why a plan is missed.

const poisonCause = "a permanent failure fails its whole batch; set workers.batch.on_failure=each"

// parkedText says how many messages run out of retries, and why.
func (m *model) parkedText(f *Forecast) string {
	p := m.profile
	cause := "raise retry.attempts, retry.max_age or retry.tokens"
	switch timeout := p.Workers.HandlerTimeout; {
	case slices.ContainsFunc(p.WorkersByClass(), func(class profile.Workers) bool { return class.Service.MeanTime() >= timeout/2 }):
		cause = "handlers exceed workers.handler_timeout=" + timeout.String()
	case f.FirstRun.OverQuota > 0:
		cause = "calls exceed workers.service.quota; set workers.rate_limit to it"
	case hasPoisonedBatches(p):
		cause = poisonCause
	case m.req.Outage > 0 && f.Result.Messages.ParkedByReason["attempts-exhausted"] > 0:
		cause = retriesOf(p).String() + " add up to " + survivedText(p)
	}
	if parked := m.parkedByOutage(f); parked > 0 {
		return fmt.Sprintf("the outage parks %s messages after their last retry: %s", format.Count(parked), cause)
	}
	share := float64(plan.Exhausted(f.Result)) / float64(max(1, f.Result.Messages.Offered))
	return fmt.Sprintf("%s of the messages are parked after their last retry: %s", format.Share(share), cause)
}

// whyMissed returns the likely cause of the missed objectives, for a plan whose other misses do not explain them.
func (pl *planner) whyMissed() string {
	f := pl.forecast
	p := pl.model.profile
	missed := slices.IndexFunc(pl.plan.Objectives, func(o result.ThresholdOutcome) bool { return !o.OK })
	class, _ := result.SplitClass(pl.req.SLOs[missed].Path) // the cause is that of the first miss; "" for the total
	age := pl.req.LimitOn(pathFor(class, plan.OldestPath))
	misses := func(path string) bool {
		return slices.ContainsFunc(pl.plan.Objectives, func(o result.ThresholdOutcome) bool {
			return !o.OK && strings.HasPrefix(o.Expression, pathFor(class, path))
		})
	}
	switch longest := f.FirstRun.LongestAttempt.Seconds(); {
	case pl.tooShortRetries != nil:
		return fmt.Sprintf("the objectives need delays of %s, which outlast an outage of at most %s; the current ones outlast %s. "+
			"To accept that, give them with --set topology.tiers",
			plan.DelayNames(pl.tooShortRetries.Topology.Tiers), survivedText(pl.tooShortRetries), survivedText(pl.current))
	case misses(plan.OldestPath) && pl.model.outageStops(class) && age <= pl.req.Outage.Seconds():
		return "a message that arrives as the outage begins waits " + plan.RoundText(pl.req.Outage.Seconds()) + " with any settings"
	case misses(plan.ParkedPath) && plan.Exhausted(f.Result) > 0:
		return pl.model.parkedText(f)
	case f.FirstRun.Timeouts > 0 && pl.req.Outage == 0:
		return fmt.Sprintf("1 call in %s exceeds workers.handler_timeout=%s, and is retried; if yours never take so long, describe them by percentiles and a max",
			format.Count(f.FirstRun.Deliveries/f.FirstRun.Timeouts), p.Workers.HandlerTimeout)
	case class != "":
		return cmp.Or(pl.model.neighbourText(class), pl.triedText())
	case misses(plan.OldestPath) && age <= longest:
		return "a single call takes up to " + result.DurationText(longest) + ", which more workers do not shorten"
	default:
		return pl.triedText()
	}
}

// pathFor returns the path of a measure for a class, or for the total if that is "".
func pathFor(class, path string) string {
	if class == "" {
		return path
	}
	return result.ClassPath(class, path)
}

// neighbourText says how another class of the same queue delays a class, or returns "".
func (m *model) neighbourText(class string) string {
	const unchanged = ", which a plan does not add"
	p := m.ofQueue(queueOfClass(m.profile, class)).profile
	own := slices.Index(p.Load.ClassNames(), class)
	for i, c := range p.Load.Classes {
		switch {
		case i == own || c.Share == 0 && c.Backlog == 0:
		case m.req.Outage > 0 && outageFault(&m.req).Class == c.Name:
			return fmt.Sprintf("%s shares its workers with %s, which the outage hits; it needs a queue of its own"+unchanged, class, c.Name)
		case c.Backlog > 0 && p.Load.PriorityOf(i) >= p.Load.PriorityOf(own):
			return fmt.Sprintf("%s waits behind the backlog of %s; it needs a higher priority or a queue of its own"+unchanged, class, c.Name)
		case c.Backlog > 0 && p.Workers.Prefetch > 2*p.Workers.Concurrency*p.Workers.MostPerCall():
			return fmt.Sprintf("%s waits behind %s in the prefetch of %d, where no priority acts", class, c.Name, p.Workers.Prefetch)
		}
	}
	return ""
}

// triedText says what did not help, and what the plan was not free to change.
func (pl *planner) triedText() string {
	var tried, fixed []string
	choices := retryChoices(&pl.req, pl.original)
	if !pl.req.SetByUser("workers.count") {
		tried = append(tried, "more workers")
	}
	if pl.skippedDelays {
		tried = append(tried, "the delays closest to the current ones (name others with --set topology.tiers)")
	} else if slices.ContainsFunc(choices, func(c retryChoice) bool { return c.delays != nil }) {
		tried = append(tried, plan.TriedDelaysText())
	}
	if choices[len(choices)-1].addsBreaker {
		tried = append(tried, "the breaker")
	}
	for _, key := range []string{"workers.count", "workers.prefetch", "topology.tiers", "retry.attempts", "workers.breaker.enabled"} {
		if pl.req.SetByUser(key) {
			fixed = append(fixed, key)
		}
	}
	text := fmt.Sprintf("a call takes %s on average, and the limit of %s is %s",
		result.DurationText(pl.model.handlerSeconds()), pl.model.tightestBound().name, format.Rate(pl.model.capacity()))
	if len(fixed) > 0 {
		text += "; --set fixes " + strings.Join(fixed, ", ")
	}
	if len(tried) > 0 {
		text += "; tried in vain: " + strings.Join(tried, ", ")
	}
	return text
}
