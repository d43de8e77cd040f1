package builtin

import (
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
)

// addDay simulates the daily load curve, without an outage.
func (pl *planner) addDay() error {
	m := pl.model
	if pl.req.Day == nil {
		return nil
	}

	p := *m.profile
	p.Faults = nil
	p.Load.Duration = 24 * time.Hour
	p.Load.Shape = []profile.ShapePart{{Kind: "steps", Share: 1, Levels: pl.req.Day}}

	const firstReplicate = 0
	f, err := Simulate(&p, m.calibration, firstReplicate, plan.FinalEvents)
	if err != nil {
		return err
	}

	interval := p.Load.Duration / time.Duration(len(pl.req.Day))
	for i, shareOfRate := range pl.req.Day {
		from := time.Duration(i) * interval
		oldest := time.Duration(0)
		for at := from + f.FirstRun.Step; at <= from+interval; at += f.FirstRun.Step {
			oldest = max(oldest, levelsAt(f.FirstRun, at).Age)
		}

		rate := shareOfRate * m.profile.Load.Rate
		pl.plan.Day = append(pl.plan.Day, plan.DayInterval{
			FromSeconds:   from.Seconds(),
			RatePerSecond: rate * m.totalQueues(),
			Utilisation:   m.utilisationAt(rate),
			OldestSeconds: oldest.Seconds(),
			Workers:       totalWorkersFor(m.pessimisticCase(), rate),
		})
	}

	return nil
}

// totalWorkersFor is workersFor, summed over the items of topology.queues.
func totalWorkersFor(m *model, rate float64) (sum int) {
	for i, q := range m.byQueue() {
		sum += max(queueCount(m.profile, i), workersFor(q, shareOfQueue(m.profile, i)*rate))
	}
	return sum
}
