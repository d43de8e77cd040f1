package builtin

import (
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
)

// This file adds the tables of a day and of a backlog.

// addDay simulates the daily load curve, without an outage.
func addDay(pl *planner) error {
	m := pl.planned
	if pl.req.Day == nil {
		return nil
	}

	p := *m.Profile
	p.Faults = workermodel.WithWorkerFault(&m.Scenario)
	p.Load.Duration = model.Day
	p.Load.Shape = []profile.ShapePart{{Kind: "steps", Share: 1, Levels: pl.req.Day}}
	const firstReplicate = 0
	f, err := workermodel.Simulate(&p, m.Calibration, firstReplicate, model.FinalEvents)
	if err != nil {
		return err
	}

	interval := p.Load.Duration / time.Duration(len(pl.req.Day))
	for i, shareOfRate := range pl.req.Day {
		from := time.Duration(i) * interval
		oldest := time.Duration(0)
		for at := from + f.FirstRun.Step; at <= from+interval; at += f.FirstRun.Step {
			oldest = max(oldest, workermodel.LevelsAt(f.FirstRun, at).Age)
		}

		rate := shareOfRate * m.Profile.Load.Rate
		pl.plan.Day = append(pl.plan.Day, plan.DayInterval{
			FromSeconds:   from.Seconds(),
			RatePerSecond: rate * m.TotalQueues(),
			Utilisation:   m.UtilisationAt(rate),
			OldestSeconds: oldest.Seconds(),
			Workers:       workermodel.TotalWorkersFor(m.PessimisticCase(), rate),
		})
	}

	return nil
}

// addDrainTable adds the drain time for other worker counts, up to the first count at which the
// workers are no longer the bottleneck.
func addDrainTable(pl *planner) error {
	m := pl.planned
	if pl.req.Backlog == 0 || workermodel.HasQueues(m.Profile) { // each queue has a count of its own
		return nil
	}

	d := pl.chosen.Design
	d.SizedByConcurrency = nil
	d.Concurrency = []int{m.Profile.Workers.Concurrency}

	for _, workers := range plan.DrainTableCounts(pl.original.Workers.Count, m.Profile.Workers.Count, model.MaximumOf("workers.count")) {
		other := pl.configure(d, []int{workers}).Model
		v, err := workermodel.Brief(other)
		if err != nil {
			return err
		}

		tightest := other.TightestBound()
		attemptsPerMessage := m.AttemptRate(1)
		rate := tightest.Rate / attemptsPerMessage
		pl.plan.Drain = append(pl.plan.Drain, plan.DrainRow{
			Workers:       workers,
			Seconds:       v.Figures.DrainSeconds,
			RatePerSecond: rate * m.TotalQueues(),
			LimitedBy:     tightest.Name,
			Measured:      !m.Calibration.IsUntestedRate(rate * float64(pl.req.Queues)), // the rate of one stack
		})

		if tightest != other.WorkerBound() && workers >= m.Profile.Workers.Count {
			break
		}
	}

	return nil
}
