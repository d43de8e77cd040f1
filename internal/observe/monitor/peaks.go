package monitor

import (
	"time"

	"spillway/internal/observe/ledger"
	"spillway/internal/observe/storm"
)

// StormMeter measures how many messages return from retry tiers per second; see storm.Meter.
type StormMeter interface {
	Poll(now time.Duration) storm.Rates
	Flush(end time.Duration) storm.Rates
}

// WatchStorm sets the source of the retry storm size, which is otherwise unknown. Call it between
// Open and Run.
func (m *Monitor) WatchStorm(meter StormMeter) { m.series.storm = meter }

// peaks holds the values whose maximum is in the result. A chart shows the highest sample of each
// interval, not the last, so that its maximum is that of the result.
type peaks struct {
	work, workBound, retry, parking, unsettled time.Duration // ages, as in ledger.View

	debt  int // messages in retry tiers
	storm storm.Rates
}

// merge returns the higher of each value. If later has an unknown retry age, so has the result.
func (p peaks) merge(later peaks) peaks {
	out := peaks{
		work: max(p.work, later.work), workBound: max(p.workBound, later.workBound), retry: max(p.retry, later.retry),
		parking: max(p.parking, later.parking), unsettled: max(p.unsettled, later.unsettled),
		debt: max(p.debt, later.debt), storm: p.storm.Max(later.storm),
	}
	if later.retry == ledger.UnknownAge {
		out.retry = ledger.UnknownAge
	}
	return out
}

// intervalPeaks collects the peaks of the consecutive intervals of one chart.
type intervalPeaks struct{ current, earlier peaks }

// endInterval returns the peaks of the current interval, and starts the next.
func (i *intervalPeaks) endInterval() peaks {
	ended := i.current
	i.earlier = i.earlier.merge(ended)
	i.current = peaks{}
	return ended
}

// hasMaximum reports whether the current interval has a value above that of all earlier ones.
func (i *intervalPeaks) hasMaximum() bool { return i.earlier.merge(i.current) != i.earlier }

// addPeaks adds a sample to the peaks of the current row of series.csv, and of the current step of the live page.
// readStorm is StormMeter.Poll during the run, and StormMeter.Flush at its end.
func (w *seriesWriter) addPeaks(v ledger.View, readStorm func(StormMeter, time.Duration) storm.Rates) {
	p := peaks{work: v.Work, workBound: v.WorkBound, retry: v.Retry, parking: v.Parking, unsettled: max(v.Unsettled, v.Ended), debt: v.RetryDebt}
	if w.storm != nil {
		p.storm = readStorm(w.storm, v.At)
	}
	w.rowPeaks.current = w.rowPeaks.current.merge(p)
	w.stepPeaks.current = w.stepPeaks.current.merge(p)
	w.addClassPeaks(v, readStorm)
	w.addQueuePeaks(v)
}

// stormOrNil returns a rate of returns, or nil if there is no meter.
func (w *seriesWriter) stormOrNil(perSecond float64) *float64 {
	if w.storm == nil {
		return nil
	}
	return &perSecond
}

// writeFinalPeaks adds a last, shorter row to the series and a last step to the live page if a value
// reached its maximum after their latest entry. The probe must have stopped.
func (w *seriesWriter) writeFinalPeaks(v ledger.View) {
	w.addPeaks(v, StormMeter.Flush)
	if w.stepPeaks.hasMaximum() && w.cfg.Page != nil {
		w.cfg.Page.Add(w.stepAt(v))
	}
	if w.rowPeaks.hasMaximum() || w.anyClassHasMaximum() {
		w.writeRow(v)
	}
}
