package monitor

import (
	"slices"
	"time"

	"spillway/internal/lifecycle"
	"spillway/internal/observe/classes"
	"spillway/internal/observe/latency"
	"spillway/internal/observe/ledger"
	"spillway/internal/observe/storm"
	"spillway/internal/result"
)

// classSeries is what the monitor samples of one message class. The probe's goroutine owns it until Run returns.
type classSeries struct {
	*classes.Class

	ages                samples
	rowPeaks, stepPeaks intervalPeaks
	lastRow             result.ClassRow
	appliedAtRow        int64 // at the end of the previous row
}

func newClassSeries(set *classes.Set) (all []*classSeries) {
	if set == nil {
		return nil
	}
	for _, c := range set.All {
		all = append(all, &classSeries{Class: c})
	}
	return all
}

// takeEnded completes a view with the ages at which messages have ended since the last one.
func (m *Monitor) takeEnded(v *ledger.View) {
	v.Ended = m.cfg.Messages.TakeEnded()
	if m.cfg.Classes != nil {
		m.cfg.Classes.Ledger.TakeEndedByClass(v.Classes)
	}
}

// sampleClasses adds the age of each class's oldest message.
func (w *seriesWriter) sampleClasses(v ledger.View) {
	for i, age := range v.Classes {
		w.classes[i].ages.add(age.Unsettled)
	}
}

// addClassPeaks is addPeaks for the classes.
func (w *seriesWriter) addClassPeaks(v ledger.View, readStorm func(StormMeter, time.Duration) storm.Rates) {
	for i, age := range v.Classes {
		c := w.classes[i]
		p := peaks{unsettled: max(age.Unsettled, age.Ended)}
		if c.Storm != nil {
			p.storm = readStorm(c.Storm, v.At)
		}
		c.rowPeaks.current = c.rowPeaks.current.merge(p)
		c.stepPeaks.current = c.stepPeaks.current.merge(p)
		c.ages.longest = max(c.ages.longest, age.Ended)
		w.Metrics.SetClassAge(c.Name, p.unsettled) // the next value replaces it, so it counts only as a peak
		w.Metrics.SetClassAge(c.Name, age.Unsettled)
	}
}

func (w *seriesWriter) anyClassHasMaximum() bool {
	return slices.ContainsFunc(w.classes, func(c *classSeries) bool { return c.rowPeaks.hasMaximum() })
}

// classRows ends the current row of each class.
func (w *seriesWriter) classRows() (rows []result.ClassRow) {
	for _, c := range w.classes {
		highest := c.rowPeaks.endInterval()
		applied := c.Applied.Load()
		row := result.ClassRow{
			OldestUnsettled: result.Seconds(highest.unsettled), ConfirmP99: nextP99(&c.Confirm), SojournP99: nextP99(&c.Sojourn),
			Applied: w.effectsOrNil(applied - c.appliedAtRow),
		}
		c.appliedAtRow = applied
		if c.Storm != nil {
			row.StormSmoothed = w.nilIfUnmeasured(result.SeeEachDelivery, &highest.storm.Smoothed)
			w.Metrics.SetClassStorm(c.Name, highest.storm.Smoothed)
		}
		c.lastRow = row
		rows = append(rows, row)
	}
	return rows
}

func nextP99(h *latency.Compact) *float64 {
	q := h.Next(0.99)
	if q == nil {
		return nil
	}
	return result.Seconds(q[0])
}

// reportClassAges sets the oldest age of each class. With a history, it corrects that age and the kept rows as revised
// and reviseRows do for all messages. Call it before those rows are revised.
func (m *Monitor) reportClassAges(h *lifecycle.History) {
	if m.cfg.Classes == nil {
		return
	}
	for i, c := range m.series.classes {
		c.OldestAge = c.ages.summary()
		if h == nil {
			continue
		}
		c.OldestAge = m.probe.ages.revised(h.ByClass[i]).Unsettled
		if c.OldestAge != nil {
			m.Metrics.SetClassAge(c.Name, durationOf(c.OldestAge.Max))
			m.Metrics.SetClassAge(c.Name, durationOf(c.OldestAge.End))
		}
		rows := slices.Clone(m.series.kept)
		m.probe.ages.reviseRows(rows, h.ByClass[i])
		for _, row := range rows {
			row.Classes[i].OldestUnsettled = row.OldestUnsettled
			row.Classes[i].Applied = row.Applied
		}
	}
}

// classNames returns the classes that have columns in the series.
func (m *Monitor) classNames() []string {
	if m.cfg.Classes == nil {
		return nil
	}
	return m.cfg.Classes.Names
}
