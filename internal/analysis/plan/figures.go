package plan

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"spillway/internal/analysis/plan/queueing"
	"spillway/internal/analysis/plan/sim"
	"spillway/internal/result"
)

// tell fills the plan with what to expect of the settings that were found.
func (w *planner) tell() error {
	plan := w.plan
	plan.Objectives = w.found.judge(w.ask.SLOs)
	formulas, err := w.formulas()
	if err != nil {
		return err
	}
	plan.Simulated, plan.Formulas = w.figures(w.found), formulas
	if f := w.found; f.Least != nil {
		plan.Least, plan.Greatest = w.figures(&Forecast{Result: f.Least, Outcome: f.Outcome}), w.figures(&Forecast{Result: f.Greatest, Outcome: f.Outcome})
	}
	plan.Differences = plan.differences()
	if w.p.NeedsDatabase() {
		plan.Connections = new(w.connections())
	}
	slow := w.badDay()
	worse, err := predict(slow.p, slow.c, searchEvents, fewestRuns) // the middle is found by a few
	if err != nil {
		return err
	}
	plan.Pessimistic = slow.figures(worse)
	w.certainty(w.found)
	w.alarms()
	return errors.Join(w.limits(), w.variants(), w.day(), w.drainTable())
}

// messageBytes estimates what a message takes on a disk beside its body: properties, headers and the fields of the queue's log.
const messageBytes = 400

// logBytes is how large the log becomes that all quorum queues of a node write first, by RabbitMQ's default (raft.wal_max_size_bytes, 512 MiB). What
// was moved from it to the queues' own files stays in it until then.
const logBytes = 512 << 20

// disk returns what a backlog takes on a node of each stack, in all.
func (w *planner) disk(backlog float64) *float64 {
	return result.Number(backlog*float64(w.ask.Size+messageBytes) + float64(w.plan.Asked.Stacks)*logBytes)
}

// figures reads a forecast of one queue as that of all.
func (w *planner) figures(f *Forecast) Figures {
	r, parts := f.Result, w.parts()
	if w.ask.Backlog > 0 {
		return w.backlogFigures(w.drainTime(f))
	}
	out := Figures{
		Utilisation: result.Number(w.utilisation(w.p.Load.Rate)), OldestAgeMaxSeconds: &r.OldestAge.Unsettled.Max,
		Parked: result.Number(float64(r.Messages.Parked) * parts), DrainSeconds: r.RetryStorm.RecoverySeconds,
	}
	if r.Latency.Sojourn != nil {
		out.SojournP99Seconds = &r.Latency.Sojourn.P99
	}
	if w.ask.Outage == 0 {
		return out
	}
	end := levelsAt(f.Outcome, w.p.Load.Warmup+before+w.ask.Outage)
	backlog := float64(end.Ready+end.Unacked+end.Waiting) * parts
	out.BacklogMessages, out.DiskBytes = &backlog, w.disk(backlog)
	if peak := r.RetryStorm.PeakReturnsPerSecond; peak != nil {
		out.PeakReturnsPerSecond = result.Number(*peak * parts)
	}
	return out
}

// formulas returns what queueing theory says, without a simulation.
func (w *planner) formulas() (Figures, error) {
	if w.ask.Backlog > 0 {
		return w.backlogFigures(result.Number(w.fluidDrain(float64(w.ask.Backlog) / w.parts()))), nil
	}
	rate, outage := w.p.Load.Rate, w.ask.Outage.Seconds()
	times, err := w.handlerTimes()
	if err != nil {
		return Figures{}, err
	}
	station := queueing.Station{
		Arrivals: w.work(rate), Service: w.handlerSeconds(), Handlers: w.p.Workers.Count * w.p.Workers.Concurrency,
		ServiceVariation: times.Variation(),
	}
	if w.p.Load.Arrivals == "poisson" {
		station.ArrivalVariation = 1
	}
	out := Figures{Utilisation: result.Number(w.utilisation(rate))}
	if outage == 0 {
		out.OldestAgeMaxSeconds = result.Number(station.WaitQuantile(0.999) + slices.Max(times).Seconds() + longestRetryWait(w.p).Seconds())
		return out, nil
	}
	backlog := rate * outage
	drain := queueing.DrainTime(backlog, w.capacity(), w.work(rate))
	// Messages come back from tiers in any order, a breaker's probes among them, so that the oldest may be behind all others. What
	// arrives meanwhile is behind it.
	oldest := w.ask.Outage + seconds(backlog/w.capacity())
	if !w.p.Workers.Breaker.Enabled {
		back := comeBack(w.p, w.ask.Outage)
		oldest = max(back.oldest, oldest)
		drain = max(drain, back.last.Seconds())
		out.PeakReturnsPerSecond = result.Number(w.parts() * min(w.failures(), rate*float64(back.returns)))
	}
	oldest = max(oldest, longestRetryWait(w.p))
	out.OldestAgeMaxSeconds, out.DrainSeconds = result.Seconds(oldest), result.Number(drain)
	out.BacklogMessages = result.Number(backlog * w.parts())
	out.DiskBytes = w.disk(backlog * w.parts())
	return out, nil
}

// handlerTimes returns what handlers take in all: with the database, and by their own work.
func (w *planner) handlerTimes() (sim.Times, error) {
	times, err := ownWork(w.p, sim.TimesLevels)
	if times == nil {
		return w.c.Database, err
	}
	for i := range times {
		times[i] += w.c.Database[i*len(w.c.Database)/len(times)]
	}
	return times, nil
}

// failures returns how many attempts per second the handlers of one queue can fail at most while the database is away.
func (w *planner) failures() float64 {
	return float64(w.p.Workers.Count*w.p.Workers.Concurrency) / (meanWork(w.p) + max(shortest, w.c.Confirm).Seconds())
}

// deadLetters returns how many messages per second one tier gives back at most.
func (w *planner) deadLetters() float64 {
	if w.p.Topology.DeadLetterStrategy != "at-least-once" {
		return math.Inf(1)
	}
	queues := max(1, w.p.Topology.Shards) * len(w.p.Topology.Delays(0))
	return queueing.DeadLetterCeiling(queues, w.c.storing().Seconds())
}

// apart is the factor from which two answers are told to differ: more than either is expected to be wrong by.
const apart = 1.3

// differences names what the formulas place elsewhere than the simulation, wherever chance moves that.
func (p *Plan) differences() []string {
	out := []string{}
	for _, row := range []struct {
		what string
		of   func(*Figures) *float64
		show func(float64) string
	}{
		{"oldest age", func(f *Figures) *float64 { return f.OldestAgeMaxSeconds }, span},
		{"backlog", func(f *Figures) *float64 { return f.BacklogMessages }, count},
		{"peak retry rate", func(f *Figures) *float64 { return f.PeakReturnsPerSecond }, count},
		{"drain time", func(f *Figures) *float64 { return f.DrainSeconds }, span},
	} {
		simulated, formula := row.of(&p.Simulated), row.of(&p.Formulas)
		if simulated == nil || formula == nil {
			continue
		}
		from, to := between(*simulated, row.of(&p.Least), row.of(&p.Greatest))
		if *formula > apart*to || from > apart**formula {
			out = append(out, fmt.Sprintf("%s is %s in the simulation and %s by queueing formulas", row.what, betweenText(from, to, row.show), row.show(*formula)))
		}
	}
	return out
}
