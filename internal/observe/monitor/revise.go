package monitor

import (
	"io"
	"math"
	"slices"
	"time"

	"spillway/internal/lifecycle"
	"spillway/internal/observe/metrics"
	"spillway/internal/result"
	"spillway/internal/sys/wholefile"
)

// revised returns the ages, corrected by the messages' actual completion times in h. A user's
// service is polled for completions, so the ages sampled during its run are too high. h is nil if
// the samples need no correction.
//
// The unsettled age is recomputed from h. h does not know in which queue a message was, so the sampled age in the work
// queue is only capped at the unsettled age, which it cannot exceed.
func (a *ages) revised(h *lifecycle.History) result.OldestAges {
	out := a.summary()
	switch {
	case h == nil || a.times.n == 0:
		return out
	case h.Undated:
		out.Work = nil
		out.Unsettled = nil
		return out
	}
	var work, unsettled samples
	longest := h.MaxAge(a.lastSampledAt)
	for i, at := range a.times.kept {
		age := min(h.Age(at), longest)
		unsettled.add(age)
		work.add(min(a.work.kept[i], age))
	}
	if a.times.halvings > 0 { // downsampling may have dropped the highest sample
		work.longest = min(a.work.longest, longest)
	}
	unsettled.longest = longest
	unsettled.last = min(h.Age(a.lastSampledAt), longest)
	work.last = min(a.work.last, unsettled.last)
	out.Work = work.summary()
	out.Unsettled = unsettled.summary()
	return out
}

// revise rewrites the series with the ages and effects from h, which may be nil. It empties the
// columns that turned out to be unmeasurable.
func (w *seriesWriter) revise(h *lifecycle.History, observed result.Observed) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if h != nil {
		w.probe.ages.reviseRows(w.kept, h)
	}
	w.recordErr(replaceSeries(w.file.Name(), w.kept, emptyColumns(observed), w.partColumns()...))
}

// reviseRows applies the correction of revised to the rows of the series. A row's unsettled age is its peak: the age at
// the row's end or, if higher, that of a message that finished during the row. The ages of the last row also cover the
// rest of the run.
func (a *ages) reviseRows(rows []result.Row, h *lifecycle.History) {
	var rowStart time.Duration
	longest := h.MaxAge(a.lastSampledAt)
	for i := range rows {
		row := &rows[i]
		at := durationOf(row.Elapsed)
		_, done := h.Count(rowStart, at)
		until := at
		age := h.Age(at)
		if i == len(rows)-1 {
			until = math.MaxInt64
			age = max(age, h.Age(a.lastSampledAt))
		}
		age = min(max(age, h.LongestEnded(rowStart, until)), longest)
		work := a.highestWork(rowStart, until, h)
		if a.times.halvings > 0 { // downsampling may have dropped the highest sample
			work = durationOf(*row.OldestWork)
		}
		row.Applied = result.Number(float64(done))
		row.OldestUnsettled = result.Seconds(age)
		row.OldestWork = result.Seconds(min(work, age))
		if h.Undated {
			row.OldestUnsettled = nil
			row.OldestWork = nil
		}
		rowStart = at
	}
}

// highestWork returns the highest corrected age in the work queue among the samples in (from, until].
func (a *ages) highestWork(from, until time.Duration, h *lifecycle.History) (highest time.Duration) {
	first, _ := slices.BinarySearch(a.times.kept, from+1)
	for i := first; i < len(a.times.kept) && a.times.kept[i] <= until; i++ {
		highest = max(highest, min(a.work.kept[i], h.Age(a.times.kept[i])))
	}
	return highest
}

// reviseGauge sets the gauge of the unsettled age to its corrected final value. The corrected maximum can be above
// every sample, as when only the last poll found it. The gauge is then set to that maximum first, so that the next
// scrape reports it as the peak.
func (m *Monitor) reviseGauge(age *result.Age) {
	if age == nil {
		return
	}
	if highest := durationOf(age.Max); highest > m.probe.ages.unsettled.longest {
		m.Metrics.SetOldestAge(metrics.Unsettled, highest)
	}
	m.Metrics.SetOldestAge(metrics.Unsettled, durationOf(age.End))
}

func durationOf(seconds float64) time.Duration {
	return time.Duration(math.Round(seconds * float64(time.Second)))
}

func replaceSeries(path string, rows []result.Row, empty []string, partColumns ...string) error {
	return wholefile.Replace(path, wholefile.Public, func(w io.Writer) error {
		series, err := result.NewSeriesWriter(w, partColumns...)
		for i := 0; err == nil && i < len(rows); i++ {
			err = series.Write(rows[i], empty...)
		}
		return err
	})
}
