package plan

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// misses returns why the settings are not enough: an objective, or what goes without saying. They must keep up with the load, recover
// from the outage, and park no message for lack of retries.
func (w *planner) misses(f *Forecast) []string {
	out := append(w.missesByFormula(), missedObjectives(f.judge(w.ask.SLOs), "expected")...)
	overloaded := w.utilisation(w.p.Load.Rate) >= 1
	if w.ask.Backlog > 0 && !overloaded {
		out = append(out, missedDrain(w.drainTime(f), w.ask.Within)...)
	}
	if n := exhausted(f.Result); n > 0 {
		remedy := "raise retry.attempts, retry.max_age or retry.tokens"
		if timeout := w.p.Workers.HandlerTimeout; meanWork(w.p) >= timeout.Seconds()/2 {
			remedy = "handlers exceed workers.handler_timeout=" + timeout.String()
		}
		out = append(out, fmt.Sprintf("%s of the messages are parked after their last retry: %s", share(n, f.Result.Messages.Offered), remedy))
	}
	end := levelsAt(f.Outcome, w.p.Load.Warmup+w.p.Load.Duration)
	switch {
	case overloaded:
	case f.Result.Messages.QueuedAtEnd > 0:
		out = append(out, fmt.Sprintf("messages are still queued %s after the load has ended", span(w.p.Drain.Timeout.Seconds())))
	case f.Result.RetryStorm.Outcome == result.StormMetastable && end.Ready+end.Unacked > int64(w.handlers()): // with few messages, goodput alone is noise
		out = append(out, "goodput does not recover after the outage while the load lasts")
	}
	return out
}

// missesByFormula returns the misses that need no simulation.
func (w *planner) missesByFormula() []string {
	out := []string{}
	if b := w.tightest(); w.work(w.p.Load.Rate) >= b.rate {
		out = append(out, fmt.Sprintf("the queue grows without end: the limit of %s is %s", b.name, perSecond(w.parts()*b.rate/w.work(1))))
	}
	timeout := cmp.Or(w.p.Topology.ConsumerTimeout, defaultConsumerTimeout)
	if held := w.longestUnacked(); held >= timeout.Seconds() {
		out = append(out, fmt.Sprintf("a delivery can stay unacked for %s with workers.prefetch=%d, and the consumer timeout is %s",
			span(held), w.p.Workers.Prefetch, span(timeout.Seconds())))
	}
	if free := w.c.freeConnections(); w.p.NeedsDatabase() && free > 0 && w.connections() > free {
		out = append(out, fmt.Sprintf("handlers open %d database connections, too many for max_connections=%d: lower workers.pool_size", w.connections(), w.c.maxConnections))
	}
	return out
}

// defaultConsumerTimeout is RabbitMQ's.
const defaultConsumerTimeout = 30 * time.Minute

// longestUnacked estimates how long a delivery stays unacked when the prefetch buffer is full: the wait there, and a slow handler.
func (w *planner) longestUnacked() float64 {
	p := &w.p.Workers
	times, err := w.handlerTimes()
	if err != nil {
		return 0 // the simulation reports it
	}
	waiting := max(0, float64(p.Count*p.Prefetch)/w.capacity()-w.handlerSeconds())
	return waiting + min(slices.Max(times), p.HandlerTimeout).Seconds()
}

// missedObjectives describes the objectives that do not hold. source is "expected" or "measured".
func missedObjectives(outcomes []result.ThresholdOutcome, source string) (out []string) {
	for _, o := range outcomes {
		if !o.OK {
			out = append(out, fmt.Sprintf("%s is missed: %s %s", o.Expression, source, cmp.Or(o.Text(), "no value")))
		}
	}
	return out
}

// missedDrain describes a drain time that is too long; nil is never.
func missedDrain(drain *float64, within time.Duration) []string {
	switch {
	case drain == nil:
		return []string{"the backlog does not drain"}
	case within > 0 && *drain > within.Seconds():
		return []string{fmt.Sprintf("the backlog drains in %s, not within %s", span(*drain), span(within.Seconds()))}
	default:
		return nil
	}
}

// exhausted returns how many messages were parked because their retries ran out.
func exhausted(r *result.Result) int64 {
	by := r.Messages.ParkedByReason
	return by["attempts-exhausted"] + by["age-exhausted"] + by["budget-exhausted"]
}

func share(n, of int64) string {
	return result.NumberText(100*float64(n)/float64(max(1, of))) + " %"
}

// refusals returns why `spillway run` would refuse the plan's settings.
func refusals(p *profile.Profile, plan *Plan) (out []string) {
	_, err := changed(p, plan.Sets())
	if problems, ok := errors.AsType[profile.Problems](err); ok {
		for _, problem := range problems {
			out = append(out, fmt.Sprintf("a run would refuse these settings: %s: %s", problem.Path, problem.Message))
		}
	}
	return out
}

// changed returns a profile with arguments of --set applied, and validated as for a run.
func changed(p *profile.Profile, texts []string) (*profile.Profile, error) {
	sets := make([]profile.Set, len(texts))
	for i, text := range texts {
		var err error
		if sets[i], err = profile.ParseSet(text); err != nil {
			return nil, err
		}
	}
	return profile.Parse(profile.Source{Name: p.Name, Data: profile.MarshalWithSecrets(p)}, sets)
}
