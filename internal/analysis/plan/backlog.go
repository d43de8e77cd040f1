package plan

import (
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/plan/queueing"
	"spillway/internal/result"
)

// How much of a backlog is simulated. Drain time is proportional to the backlog once that is large against the workers' buffers.
const (
	backlogMessages = 20_000
	backlogBuffers  = 100
)

// fitBacklog sets the part of the backlog that is simulated, and a load that outlasts it.
func (w *planner) fitBacklog() {
	l := &w.p.Load
	part := math.Ceil(min(float64(w.ask.Backlog)/w.parts(), max(backlogMessages, float64(backlogBuffers*w.p.Workers.Count*w.p.Workers.Prefetch))))
	l.Backlog, l.Warmup, l.Duration = int64(part), 0, settling
	for _, day := range []*planner{w.badDay(), w} {
		if drain := day.fluidDrain(part); !math.IsInf(drain, 1) {
			l.Duration += seconds(min(longestLoad.Seconds(), 2*drain))
			break
		}
	}
	if l.Rate > 0 {
		l.Duration = max(l.Duration, seconds(min(longestLoad.Seconds(), 2/l.Rate))).Round(time.Second)
	}
}

// fluidDrain returns how long one queue takes for a backlog by formula, in seconds; infinite if it does not keep up.
func (w *planner) fluidDrain(backlog float64) float64 {
	return queueing.DrainTime(w.work(backlog), w.capacity(), w.work(w.p.Load.Rate))
}

// drainTime returns how long the whole backlog takes; nil if it does not drain while new messages arrive.
func (w *planner) drainTime(f *Forecast) *float64 {
	if f.Outcome.Drained == 0 || w.utilisation(w.p.Load.Rate) >= 1 {
		return nil
	}
	whole := float64(w.ask.Backlog) / w.parts()
	if whole <= float64(w.p.Load.Backlog) {
		return result.Seconds(f.Outcome.Drained)
	}
	// Only the time to empty the queue grows with the backlog, and not the wait for the last retries. The formula counts those that
	// return after the simulated part has ended.
	emptied := f.Outcome.Emptied.Seconds()
	retries := max(0, f.Outcome.Drained.Seconds()-emptied)
	return result.Number(max(w.fluidDrain(whole), emptied*whole/float64(w.p.Load.Backlog)) + retries)
}

// backlogFigures returns the figures of a plan for a backlog. Latencies are left out, since only a part of it is simulated.
func (w *planner) backlogFigures(drain *float64) Figures {
	backlog := float64(w.ask.Backlog)
	return Figures{Utilisation: result.Number(w.utilisation(w.p.Load.Rate)), DrainSeconds: drain, BacklogMessages: &backlog, DiskBytes: w.disk(backlog)}
}

// drainTable adds the drain time for other numbers of workers, up to the first that something else limits.
func (w *planner) drainTable() error {
	if w.ask.Backlog == 0 {
		return nil
	}
	for _, workers := range ladder(w.given.Workers.Count, w.p.Workers.Count, maximum("workers.count")) {
		p := *w.p
		other := w.with(w.c, &p)
		other.staff(staffing{workers, p.Workers.Concurrency, w.spare})
		f, err := Play(&p, w.c, 0, searchEvents)
		if err != nil {
			return err
		}
		b := other.tightest()
		rate := b.rate / w.work(1)
		w.plan.Drain = append(w.plan.Drain, DrainRow{workers, other.drainTime(f), rate * w.parts(), b.name, !w.c.exceeds(rate * float64(w.ask.Queues))})
		if b != other.workerBound() && workers >= w.p.Workers.Count {
			break
		}
	}
	return nil
}

// ladder returns the counts for a table: the measured one with four doublings, the planned one, and half and twice that.
func ladder(measured, planned, most int) []int {
	counts := []int{measured, 2 * measured, 4 * measured, 8 * measured, 16 * measured, planned, 2 * planned, max(planned/2, min(measured, planned))}
	counts = slices.DeleteFunc(counts, func(n int) bool { return n > most })
	slices.Sort(counts)
	return slices.Compact(counts)
}
