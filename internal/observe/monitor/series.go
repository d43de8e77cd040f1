package monitor

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"spillway/internal/lifecycle"
	"spillway/internal/observe/latency"
	"spillway/internal/observe/ledger"
	"spillway/internal/observe/metrics"
	"spillway/internal/result"
)

// logInterval is the length of an interval in the latency logs. Encoding a histogram takes 0.5 ms,
// so encoding half a dozen every second would add a thirtieth to the CPU time of a busy load
// generator.
const logInterval = 5 * time.Second

// seriesWriter implements listener. It updates the gauges with each sample, writes a row of the
// series and updates the panel once a second, and rotates the latency logs every logInterval.
type seriesWriter struct {
	*Monitor
	sources Sources
	file    *os.File
	rows    *result.SeriesWriter
	logs    *latency.Logs

	// The probe's goroutine owns the fields from here to lastStep.
	confirms  *latency.Window
	sojourns  *latency.Window
	responses *latency.Window // nil for a load of messages
	storm     StormMeter      // nil if returns are not measured
	classes   []*classSeries
	queues    []*queueSeries
	lastView  ledger.View

	recordedProfile []byte // as in a result; nil until the first interim result

	rowPeaks, stepPeaks intervalPeaks // of series.csv, and of the live page

	lastSecond time.Duration // time of the last row, truncated to a second
	lastStep   time.Duration // time of the live page's last step, truncated to stepLength

	mu        sync.Mutex    // guards all below
	rotatedAt time.Duration // when the latency logs were last rotated
	phase     string
	faults    []string
	last      snapshot
	ready     map[string]int // by queue, from the last poll
	kept      []result.Row   // all rows, if the series will be revised
	err       error          // first write error
}

// snapshot holds the cumulative values at the end of a row.
type snapshot struct {
	at      time.Duration
	counts  ledger.Counts
	blocked time.Duration
}

func openSeries(m *Monitor, dir string, from Sources) (*seriesWriter, error) {
	logs, err := m.Latencies.OpenLogs(filepath.Join(dir, result.DirLatency), m.cfg.Base.Start())
	if err != nil {
		return nil, err
	}
	file, err := os.Create(filepath.Join(dir, result.FileSeries))
	if err != nil {
		return nil, fmt.Errorf("series: %w", err)
	}
	rows, err := result.NewSeriesWriter(file, m.partColumns()...)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("series: %w", err), file.Close())
	}
	w := &seriesWriter{Monitor: m, sources: from, file: file, rows: rows, logs: logs, phase: lifecycle.PhaseWarmup}
	w.classes = newClassSeries(m.cfg.Classes)
	w.queues = newQueueSeries(&m.cfg)
	w.confirms = latency.NewWindow(m.Latencies.Confirm)
	w.sojourns = latency.NewWindow(m.Latencies.Sojourn)
	if m.Latencies.Response != nil {
		w.responses = latency.NewWindow(m.Latencies.Response)
	}
	return w, nil
}

// partColumns returns the series' columns for the classes and the items of topology.queues.
func (m *Monitor) partColumns() []string {
	return result.PartColumns(m.classNames(), m.cfg.Profile.Topology.QueueNames())
}

// ObserveView implements listener. It receives a sample of the ages ten times a second.
func (w *seriesWriter) ObserveView(v ledger.View) {
	w.sources.ObserveView(v)
	w.lastView = v
	w.sampleClasses(v)
	w.sampleQueues(v)
	w.addPeaks(v, StormMeter.Poll)
	w.updateGauges(v)
	w.sendStep(v)
	if second := v.At.Truncate(time.Second); second > w.lastSecond {
		w.lastSecond = second
		progress := w.writeRow(v)
		w.sendInterim()
		// The panel is updated without holding mu, which the start of a fault also needs, so that a blocked terminal
		// cannot delay a fault.
		if w.cfg.Progress != nil {
			w.cfg.Progress(progress)
		}
	}
}

// ObserveDepths implements listener. It passes a poll of the queue depths to the autoscaler, the ledger
// and the gauges, and keeps it for the next row.
func (w *seriesWriter) ObserveDepths(d depths) {
	m := w.Metrics
	p := w.cfg.Plan
	ready := readyIn(d.Ready, p.LoadQueues())
	w.sources.ObserveDepth(d.At, ready)
	if ready == 0 {
		w.cfg.Messages.Emptied(d.At)
	}
	m.SetDepth(metrics.Work, ready)
	m.SetDepth(metrics.Parking, d.Ready[p.Parking])

	inTiers := 0
	for _, t := range p.Tiers {
		n := 0
		for _, q := range t.Queues {
			n += d.Ready[q.Queue]
		}
		m.SetDepth(t.Name, n)
		inTiers += n
	}
	w.cfg.Messages.Polled(d.At, ready, inTiers)

	w.mu.Lock()
	defer w.mu.Unlock()
	w.ready = d.Ready
	w.addQueueDepths(d.Ready)
}

// readyIn sums the ready messages of the given queues.
func readyIn(ready map[string]int, queues []string) (n int) {
	for _, q := range queues {
		n += ready[q]
	}
	return n
}

func (w *seriesWriter) updateGauges(v ledger.View) {
	m := w.Metrics
	m.SetOldestAge(metrics.Work, v.Work)
	m.SetOldestAge(metrics.Retry, v.Retry)
	m.SetOldestAge(metrics.Parking, v.Parking)
	if v.Ended > v.Unsettled {
		m.SetOldestAge(metrics.Unsettled, v.Ended) // the next value replaces it, so it counts only as a peak
	}
	m.SetOldestAge(metrics.Unsettled, v.Unsettled)
	for tier, age := range v.Tiers {
		m.SetOldestAge(tier, age)
	}
	m.SetInFlight(v.Pending)
	m.SetUnacked(v.Held)
	m.SetRetryDebt(v.RetryDebt)
}

// writeRow writes the row of series.csv for one second, rotates the latency logs when that is due, and
// returns the progress for the panel.
func (w *seriesWriter) writeRow(v ledger.View) Progress {
	w.mu.Lock()
	defer w.mu.Unlock()
	pool := w.sources.Pool()
	w.Metrics.SetPool(pool.Acquired, pool.Idle, pool.Max)
	w.Metrics.SetPoolWait(pool.Wait)
	w.Metrics.SetOfferedRate(offeredRate(w.sources.Shape, v.At, w.phase))
	counts := w.cfg.Messages.Counts()
	before := w.last
	now := snapshot{at: v.At, counts: counts, blocked: w.BlockedFor(v.At)}
	highest := w.rowPeaks.endInterval()
	row := w.row(v, highest, now)
	if w.storm != nil {
		w.Metrics.SetRetryStorm(highest.storm)
	}
	observed := w.observed()
	w.recordErr(w.rows.Write(row, emptyColumns(observed)...))
	if w.cfg.ReviseSeries {
		row.OldestWork = result.Seconds(max(highest.work, highest.workBound)) // an upper bound, which revise corrects after the audit
		w.kept = append(w.kept, row)
	}
	if w.rotatedAt+logInterval <= v.At {
		w.recordErr(w.logs.Rotate(v.At))
		w.rotatedAt = v.At
	}
	w.last = now
	l := &w.cfg.Profile.Load
	return Progress{
		Phase: w.phase, Elapsed: max(0, v.At-lifecycle.LeadTime), Planned: l.Warmup + l.Duration, Counts: counts, PreviousCounts: before.counts,
		View: v, Breaker: w.breakerStateOr(""), Faults: slices.Clone(w.faults), Interval: v.At - before.at,
		Unchecked: observed.Lacks(result.SeeEffects), Observed: observed,
	}
}

func (w *seriesWriter) row(v ledger.View, highest peaks, now snapshot) result.Row {
	c := now.counts
	b := w.last.counts // at the end of the previous row
	row := result.Row{
		Elapsed: v.At.Seconds(), Phase: w.phase,
		Offered: c.Offered - b.Offered, Sent: c.Publishes - b.Publishes, Confirmed: c.Confirmed - b.Confirmed,
		Returned: c.Returned - b.Returned, Nacked: c.Nacked - b.Nacked, Unknown: c.Unknown - b.Unknown, Shed: c.Shed - b.Shed,
		Delivered: c.Delivered - b.Delivered, Applied: w.effectsOrNil(c.Applied - b.Applied), Refused: c.Refused - b.Refused,
		Duplicates: c.Duplicates - b.Duplicates, Acked: c.Acked - b.Acked, Retried: c.Retried - b.Retried,
		ReturnedFromRetry: c.RetryDeliveries - b.RetryDeliveries, Parked: c.Parked - b.Parked,
		InFlight: result.Number(float64(v.Pending)), Unacked: result.Number(float64(v.Held)),
		RetryDebt: result.Number(float64(highest.debt)), OldestWork: result.Seconds(highest.work),
		OldestRetry: secondsOf(highest.retry), OldestParking: result.Seconds(highest.parking),
		OldestUnsettled: result.Seconds(highest.unsettled), BlockedSecs: result.Number((now.blocked - w.last.blocked).Seconds()),
		BreakerState: w.breakerNow(), Fault: strings.Join(w.faults, "+"),
		StormReturns: w.stormOrNil(highest.storm.Unsmoothed), StormSmoothed: w.stormOrNil(highest.storm.Smoothed),
		OutboxPending: w.sources.OutboxDepth(), Classes: w.classRows(), Queues: w.queueRows(),
	}
	if !w.cfg.Profile.Service.Configured() {
		countUnfinished(&row, v, w.cfg.Profile)
	}
	row.ConfirmP50, row.ConfirmP99 = nextQuantiles(w.confirms)
	row.SojournP50, row.SojournP99 = nextQuantiles(w.sojourns)
	if w.responses != nil {
		row.ResponseP50, row.ResponseP99 = nextQuantiles(w.responses)
		w.statuses.moveTo(&row)
	}
	if u := w.servers.Swap(nil); u != nil {
		row.BrokerCores = u.BrokerCores
		row.DatabaseCores = u.DatabaseCores
		row.BrokerResident = u.BrokerResident
	}
	if len(w.ready) > 0 {
		row.Ready = result.Number(float64(readyIn(w.ready, w.cfg.Plan.LoadQueues())))
	}
	return row
}

// nextQuantiles returns the quantiles of the samples since the last row, or nil if there are none.
func nextQuantiles(w *latency.Window) (p50, p99 *float64) {
	q := w.Next(0.5, 0.99)
	if q == nil {
		return nil, nil
	}
	return result.Seconds(q[0]), result.Seconds(q[1])
}

// effectsOrNil returns n, a number of applied messages, or nil if the run does not observe effects.
func (w *seriesWriter) effectsOrNil(n int64) *float64 {
	return w.nilIfUnmeasured(result.SeeEffects, result.Number(float64(n)))
}

// secondsOf returns an age in seconds, or nil if it is unknown.
func secondsOf(age time.Duration) *float64 {
	if age == ledger.UnknownAge {
		return nil
	}
	return result.Number(age.Seconds())
}

func (w *seriesWriter) recordErr(err error) {
	if w.err == nil {
		w.err = err
	}
}

func (w *seriesWriter) setPhase(phase string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.phase = phase
}

// setFaultActive records that a fault has started or was healed, and reports whether any fault of
// that kind is active. There may be two, on different targets.
func (w *seriesWriter) setFaultActive(kind string, active bool) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if active {
		w.faults = append(w.faults, kind)
	} else if i := slices.Index(w.faults, kind); i >= 0 {
		w.faults = slices.Delete(w.faults, i, i+1)
	}
	return slices.Contains(w.faults, kind)
}

func (w *seriesWriter) flushLatencies(now time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.recordErr(w.logs.Rotate(now))
	w.rotatedAt = now
}

// close closes the series and the latency logs. The probe must have stopped.
func (w *seriesWriter) close(now time.Duration) {
	end := w.lastView
	end.At = min(now, end.At+viewInterval) // the latest time at which the probe can have stopped
	w.writeFinalPeaks(end)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.recordErr(w.logs.Close(now))
	w.recordErr(w.file.Close())
}

// Progress is the per-second snapshot for the terminal panel.
type Progress struct {
	Phase          string
	Elapsed        time.Duration // since the first arrival was due
	Planned        time.Duration // duration of warm-up and load
	Counts         ledger.Counts
	PreviousCounts ledger.Counts // Counts as it was Interval ago
	View           ledger.View
	Breaker        string   // state of the circuit breaker; "" if unknown
	Faults         []string // active faults
	Interval       time.Duration

	Unchecked bool // effects are not observed, so none are counted
	Observed  result.Observed
}
