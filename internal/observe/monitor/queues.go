package monitor

import (
	"time"

	"spillway/internal/lifecycle"
	"spillway/internal/observe/ledger"
	"spillway/internal/result"
	"spillway/internal/settings"
)

// queueSeries is what the monitor samples of one item of topology.queues.
type queueSeries struct {
	name    string
	queues  []string
	classes []int

	// The probe's goroutine that samples ages owns these.
	ages            samples
	rowAge, stepAge time.Duration // the peaks in the current row of series.csv, and step of the live page

	// seriesWriter.mu guards these.
	ready      *float64          // at the last poll; nil before the first
	depth      result.QueueDepth // with the sum in place of the mean
	depthPolls int               // during the measured load
}

func newQueueSeries(c *Config) (all []*queueSeries) {
	t := &c.Profile.Topology
	for i, queues := range settings.ByItem(t, c.Plan.Shards) {
		all = append(all, &queueSeries{name: t.Queues[i].Name, queues: queues, classes: c.Profile.ClassesOfQueue(i)})
	}
	return all
}

// ageIn returns the ages of the item's oldest messages.
func (q *queueSeries) ageIn(v ledger.View) (age ledger.ClassAge) {
	if v.Classes == nil {
		return ledger.ClassAge{Unsettled: v.Unsettled, Ended: v.Ended}
	}
	for _, class := range q.classes {
		age.Unsettled = max(age.Unsettled, v.Classes[class].Unsettled)
		age.Ended = max(age.Ended, v.Classes[class].Ended)
	}
	return age
}

func (w *seriesWriter) sampleQueues(v ledger.View) {
	for _, q := range w.queues {
		q.ages.add(q.ageIn(v).Unsettled)
	}
}

// addQueuePeaks is addPeaks for the items.
func (w *seriesWriter) addQueuePeaks(v ledger.View) {
	for _, q := range w.queues {
		age := q.ageIn(v)
		peak := max(age.Unsettled, age.Ended)
		q.ages.longest = max(q.ages.longest, age.Ended)
		q.rowAge = max(q.rowAge, peak)
		q.stepAge = max(q.stepAge, peak)
		w.Metrics.SetWorkQueueAge(q.name, peak, age.Unsettled)
	}
}

// addQueueDepths adds a poll. The caller holds w.mu.
func (w *seriesWriter) addQueueDepths(ready map[string]int) {
	for _, q := range w.queues {
		n := readyIn(ready, q.queues)
		w.Metrics.SetWorkQueueDepth(q.name, n)
		q.ready = new(float64(n))
		q.depth.Max = max(q.depth.Max, float64(n))
		if w.phase == lifecycle.PhaseLoad {
			q.depth.Mean += float64(n)
			q.depthPolls++
		}
	}
}

// queueRows ends the current row of each item. The caller holds w.mu.
func (w *seriesWriter) queueRows() (rows []result.QueueRow) {
	for _, q := range w.queues {
		rows = append(rows, result.QueueRow{OldestUnsettled: result.Seconds(q.rowAge), Ready: q.ready})
		q.rowAge = 0
	}
	return rows
}

// queueResults returns the ages and depths of the items.
func (w *seriesWriter) queueResults() map[string]*result.Queue {
	all := map[string]*result.Queue{}
	for _, q := range w.queues {
		out := &result.Queue{OldestAge: result.ClassAges{Unsettled: q.ages.summary()}}
		if q.depthPolls > 0 {
			out.Depth = &result.QueueDepth{Mean: q.depth.Mean / float64(q.depthPolls), Max: q.depth.Max}
		}
		all[q.name] = out
	}
	return all
}
