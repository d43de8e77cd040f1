package recorder

import (
	"cmp"
	"slices"
	"time"

	"spillway/internal/result"
	"spillway/internal/result/journal"
)

// maxBuckets bounds the histogram of due times. A chart is about 1,000 pixels wide.
const maxBuckets = 1000

// dueTimes summarises when the messages with one problem were due.
type dueTimes struct {
	start, step time.Duration
	buckets     []int64
	count       int64
	first, last time.Duration
	byFault     map[string]int64
}

// newDueTimes returns buckets of whole seconds from start to end.
func newDueTimes(start, end time.Duration) *dueTimes {
	length := max(0, end-start)
	step := (length/maxBuckets + time.Second).Truncate(time.Second)
	return &dueTimes{start: start, step: step, buckets: make([]int64, length/step+1), byFault: map[string]int64{}}
}

func (d *dueTimes) add(at time.Duration, faults []result.Fault) {
	if d.count == 0 {
		d.first = at
		d.last = at
	}
	d.count++
	d.first = min(d.first, at)
	d.last = max(d.last, at)
	d.buckets[min(max(0, int((at-d.start)/d.step)), len(d.buckets)-1)]++
	for _, kind := range journal.ActiveFaults(faults, seconds(at), seconds(at)) {
		d.byFault[kind]++
	}
}

// problem returns the summary of count messages, without their ids.
func (d *dueTimes) problem(name string, count int64) journal.Problem {
	p := journal.Problem{
		Name: name, Count: count, DueUnknown: count - d.count, DueDuring: byCount(d.byFault), FirstIDs: []string{},
		DueHistogram: journal.Histogram{StartSeconds: seconds(d.start), StepSeconds: seconds(d.step), Counts: d.buckets},
	}
	if d.count > 0 {
		p.FirstDueSeconds = new(seconds(d.first))
		p.LastDueSeconds = new(seconds(d.last))
	}
	return p
}

// byCount returns counts by kind of fault, the highest first.
func byCount(byFault map[string]int64) []journal.FaultCount {
	counts := []journal.FaultCount{}
	for kind, n := range byFault {
		counts = append(counts, journal.FaultCount{Fault: kind, Count: n})
	}
	slices.SortFunc(counts, func(a, b journal.FaultCount) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Fault, b.Fault))
	})
	return counts
}
