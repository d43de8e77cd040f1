package host

import (
	"math"
	"runtime/metrics"
	"testing"
	"time"

	"spillway/internal/lifecycle"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

// histogram returns four buckets with the upper edges 1 s, 2 s, 4 s and infinity.
func histogram(counts ...uint64) *metrics.Float64Histogram {
	return &metrics.Float64Histogram{Counts: counts, Buckets: []float64{math.Inf(-1), 1, 2, 4, math.Inf(1)}}
}

func TestQuantile_upperEdgeOfDifference(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		before, now *metrics.Float64Histogram
		q           float64
		want        time.Duration
	}{
		"nothing was counted":                      {histogram(5, 5, 5, 5), histogram(5, 5, 5, 5), 0.99, 0},
		"what was there before does not count":     {histogram(0, 0, 900, 0), histogram(100, 0, 900, 0), 0.99, time.Second},
		"one in a hundred is above the p99":        {histogram(0, 0, 0, 0), histogram(0, 99, 1, 0), 0.99, 2 * time.Second},
		"two in a hundred are not":                 {histogram(0, 0, 0, 0), histogram(0, 98, 2, 0), 0.99, 4 * time.Second},
		"of one value every quantile is it":        {histogram(0, 0, 0, 0), histogram(0, 0, 1, 0), 0.01, 4 * time.Second},
		"the largest is in the last bucket":        {histogram(0, 0, 0, 0), histogram(900, 0, 0, 1), 1, 8 * time.Second},
		"a runtime without such a histogram is 0":  {&metrics.Float64Histogram{}, &metrics.Float64Histogram{}, 0.99, 0},
		"a first reading that had none is no loss": {&metrics.Float64Histogram{}, histogram(0, 7, 0, 0), 0.5, 2 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			gone := difference(row.now, row.before)
			if got := quantile(&gone, row.q); got != row.want {
				t.Errorf("the quantile is %v, want %v", got, row.want)
			}
		})
	}
}

func TestSchedStats_meanWaitPerWakeup(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		now, before schedStats
		want        *validate.ThreadWait
	}{
		"no wait":                  {schedStats{5, 9, true}, schedStats{5, 7, true}, &validate.ThreadWait{Total: 0, Mean: 0}},
		"three runs after a wait":  {schedStats{605, 10, true}, schedStats{5, 7, true}, &validate.ThreadWait{Total: 600, Mean: 200}},
		"a thread that ended":      {schedStats{3, 4, true}, schedStats{5, 7, true}, nil},
		"nothing ran":              {schedStats{5, 7, true}, schedStats{5, 7, true}, nil},
		"a first reading unknown":  {schedStats{5, 7, true}, schedStats{}, nil},
		"a second reading unknown": {schedStats{}, schedStats{}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := row.now.since(row.before)
			if (got == nil) != (row.want == nil) || (got != nil && *got != *row.want) {
				t.Errorf("waited %+v, want %+v", got, row.want)
			}
		})
	}
}

// The test burns a known amount of CPU time and expects it in the readings.
func TestReadTotals_ownProcess(t *testing.T) {
	t.Parallel()
	const burnt = 200 * time.Millisecond // the kernel's accounting is accurate to a few milliseconds
	began := time.Now()                  // before the first reading
	before := readTotals()
	x := 0
	for cpuTime() < before.cpu+burnt {
		x++
	}
	now := readTotals()
	s := now.since(&before, time.Since(began))
	var p result.Process
	s.Report(&p)
	if x == 0 || s.CPU < burnt || *p.CPUShareOfMachine <= 0 || *p.CPUShareOfMachine > 1.01 || *p.CPUShareOfGOMAXPROCS <= 0 {
		t.Errorf("%+v: share of the machine %v, of the runtime %v", s, *p.CPUShareOfMachine, *p.CPUShareOfGOMAXPROCS)
	}
	if len(now.goroutineWaits.Counts) == 0 || len(now.pauses.Counts) == 0 {
		t.Error("the runtime has no histogram of the names that are asked for")
	}
}

func TestUsage_Report(t *testing.T) {
	t.Parallel()
	o := &lifecycle.Facts{Account: account.Account{Offered: 1000}}
	u, res := NewUsage(), &result.Result{}
	u.Measure(t.Context(), time.Second)
	for began := cpuTime(); cpuTime() < began+10*time.Millisecond; { // something to report
	}
	u.Measure(t.Context(), 2*time.Second)
	u.Report(o, res, &validate.Findings{})
	p := res.Process
	if *p.CPUSeconds < 0.01 || *p.CPUMicrosecondsPerMessage < 10 || p.AllocationsPerMessage == nil || p.MaxRSSBytes == 0 || p.CPUShareOfMachine == nil {
		t.Errorf("%+v", p)
	}
	own := *p.CPUSeconds
	u.ChildrenCPU = func() time.Duration { return time.Hour }
	u.Report(o, res, &validate.Findings{})
	if p := res.Process; *p.CPUSeconds < own+3600 {
		t.Errorf("with an hour of its children it is %v s", *p.CPUSeconds)
	}
}

func TestUsage_reportsCPUSaturation(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		took   time.Duration // CPU time within one second
		closed bool
		want   bool
	}{
		"everything":             {time.Hour, false, true},
		"little":                 {time.Millisecond, false, false},
		"all of it, as it is to": {time.Hour, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			u, f := &Usage{loadReadings: []reading{{at: time.Second}, {at: 2 * time.Second, totals: totals{cpu: row.took}}}}, &validate.Findings{BusyMachine: true}
			u.Report(&lifecycle.Facts{ClosedLoad: row.closed}, &result.Result{}, f)
			found := f.All()
			if len(found) > 0 != row.want || (row.want && (found[0].Code != "own-cpu" || found[0].Severity != result.Warning || !found[0].IsHostIssue())) {
				t.Errorf("found %v", found)
			}
		})
	}
}
