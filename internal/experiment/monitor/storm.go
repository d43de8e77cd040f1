package monitor

import (
	"time"

	"spillway/internal/measure/ledger"
)

// StormMeter measures how many messages return from retry tiers per second; see storm.Meter.
type StormMeter interface {
	Poll(now time.Duration) float64
	Flush(end time.Duration) float64
}

// WatchStorm sets the source of the retry storm size, which is otherwise unknown. Call it between
// Open and Run.
func (m *Monitor) WatchStorm(meter StormMeter) { m.series.storm.meter = meter }

// stormRates holds the peak rate of messages returning from retry tiers, separately for series.csv
// and the live page. The probe's goroutine owns it.
type stormRates struct {
	meter     StormMeter // nil if returns are not measured
	row, step float64    // peaks since the last row of the series, and since the last step of the live page
	peak      float64    // peak over the whole run
}

func (s *stormRates) poll(now time.Duration) {
	if s.meter != nil {
		s.add(s.meter.Poll(now))
	}
}

func (s *stormRates) add(rate float64) {
	s.row, s.step, s.peak = max(s.row, rate), max(s.step, rate), max(s.peak, rate)
}

// readAndReset returns the value of rate, which points to s.row or s.step, and sets it to 0. It
// returns nil if there is no meter.
func (s *stormRates) readAndReset(rate *float64) *float64 {
	if s.meter == nil {
		return nil
	}
	taken := *rate
	*rate = 0
	return &taken
}

// writeFinalStormPeak adds a last, shorter row to the series and a last step to the live page if the storm
// reached its peak after their latest entry, so that both show the peak. The probe must have
// stopped.
func (w *seriesWriter) writeFinalStormPeak(v ledger.View) {
	s := &w.storm
	if s.meter == nil {
		return
	}
	s.add(s.meter.Flush(v.At))
	if s.peak > 0 && s.step == s.peak && w.cfg.Page != nil {
		w.cfg.Page.Add(w.stepAt(v))
	}
	if s.peak > 0 && s.row == s.peak {
		w.writeRow(v)
	}
}
