package host

import (
	"math"
	"runtime/metrics"
	"slices"
	"testing"
	"time"

	"spillway/internal/observe/ledger"
	"spillway/internal/result"
	"spillway/internal/run/lifecycle"
	"spillway/internal/validate"
)

// atLimits returns a pressure on two CPUs with every figure at its limit.
func atLimits() pressure {
	steal := maxSteal
	return pressure{
		span: 10 * time.Second, cpus: 2, gomaxprocs: 2, cpu: 16 * time.Second, pauses: minPauses, pauseP99: maxPauseP99, pauseMax: maxPause,
		goroutineWaitP99: maxGoroutineWait, threads: &threadWait{total: time.Hour, mean: maxThreadWait}, steal: &steal,
	}
}

func TestViolations_eachLimit(t *testing.T) {
	t.Parallel()
	const little = 1 + 1e-6
	share := func(x float64) *float64 { return &x }
	for name, row := range map[string]struct {
		change       func(*pressure)
		open, closed []string // codes
	}{
		"figures at their bounds are trusted":            {func(*pressure) {}, nil, nil},
		"more than the bound of all processors":          {func(s *pressure) { s.cpu += time.Millisecond }, []string{"own-cpu"}, nil},
		"less than the bound of more processors":         {func(s *pressure) { s.cpus, s.gomaxprocs, s.cpu = 4, 4, 31*time.Second }, nil, nil},
		"all of the few that Go may use":                 {func(s *pressure) { s.cpus, s.gomaxprocs, s.cpu = 64, 2, 17*time.Second }, []string{"own-cpu"}, nil},
		"all of the machine's, with more threads for Go": {func(s *pressure) { s.cpus, s.gomaxprocs, s.cpu = 2, 64, 17*time.Second }, []string{"own-cpu"}, nil},
		"pauses that are longer as a rule":               {func(s *pressure) { s.pauseP99++ }, []string{"gc-pauses"}, []string{"gc-pauses"}},
		"the longest of few pauses, which is their p99":  {func(s *pressure) { s.pauses, s.pauseP99 = minPauses-1, maxPauseP99+1 }, nil, nil},
		"one pause of many that is very long":            {func(s *pressure) { s.pauseP99, s.pauseMax = time.Millisecond, maxPause+1 }, []string{"gc-pauses"}, []string{"gc-pauses"}},
		"goroutines that wait longer":                    {func(s *pressure) { s.goroutineWaitP99++ }, []string{"goroutines-waited"}, nil},
		"threads that wait longer":                       {func(s *pressure) { s.threads.mean++ }, []string{"threads-waited"}, nil},
		"threads of which nothing is known":              {func(s *pressure) { s.threads = nil }, nil, nil},
		"a CPU limit that stops it more often":           {func(s *pressure) { s.throttled = share(maxThrottled * little) }, []string{"throttled-cpu"}, nil},
		"a CPU limit that stops it now and then":         {func(s *pressure) { s.throttled = share(maxThrottled) }, nil, nil},
		"a hypervisor that takes more":                   {func(s *pressure) { s.steal = share(maxSteal * little) }, []string{"stolen-cpu"}, []string{"stolen-cpu"}},
		"a hypervisor of which nothing is known":         {func(s *pressure) { s.steal = nil }, nil, nil},
		"everything at once is named each by itself": {func(s *pressure) {
			*s = pressure{span: time.Second, cpus: 2, gomaxprocs: 2, cpu: 2 * time.Second, pauseP99: time.Second, pauseMax: time.Second,
				goroutineWaitP99: time.Second, threads: &threadWait{mean: time.Second}, throttled: share(0.5), steal: share(0.5)}
		}, []string{"own-cpu", "goroutines-waited", "threads-waited", "throttled-cpu", "gc-pauses", "stolen-cpu"}, []string{"gc-pauses", "stolen-cpu"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := atLimits()
			row.change(&s)
			if got := codes(s.violations(false)); !slices.Equal(got, row.open) {
				t.Errorf("open-loop load: got %v, want %v", got, row.open)
			}
			if got := codes(s.violations(true)); !slices.Equal(got, row.closed) {
				t.Errorf("closed-loop load: got %v, want %v", got, row.closed)
			}
		})
	}
}

func codes(of []violation) (out []string) {
	for _, r := range of {
		if !(result.Finding{Code: r.code}).IsHostIssue() {
			panic(r.code + " is not known as a finding about the machine")
		}
		out = append(out, r.code)
	}
	return out
}

func TestViolations_nameValueAndLimit(t *testing.T) {
	t.Parallel()
	s := atLimits()
	s.cpu = 19 * time.Second
	want := "spillway used 95 % of the machine's 2 CPUs and 95 % of its GOMAXPROCS of 2 (limit 80 % of either), " +
		"so it was the bottleneck itself; give it more CPUs or lower the rate"
	if got := s.violations(false); len(got) != 1 || got[0].message != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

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
		want        *threadWait
	}{
		"no wait":                  {schedStats{5, 9, true}, schedStats{5, 7, true}, &threadWait{0, 0}},
		"three runs after a wait":  {schedStats{605, 10, true}, schedStats{5, 7, true}, &threadWait{600, 200}},
		"a thread that ended":      {schedStats{3, 4, true}, schedStats{5, 7, true}, nil},
		"nothing ran":              {schedStats{5, 7, true}, schedStats{5, 7, true}, nil},
		"a first reading unknown":  {schedStats{5, 7, true}, schedStats{}, nil},
		"a second reading unknown": {schedStats{}, schedStats{}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := row.now.since(row.before)
			if (got == nil) != (row.want == nil) || got != nil && *got != *row.want {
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
	if x == 0 || s.cpu < burnt || s.shareOfMachine() <= 0 || s.shareOfMachine() > 1.01 || s.shareOfGOMAXPROCS() <= 0 {
		t.Errorf("%+v: share of the machine %v, of the runtime %v", s, s.shareOfMachine(), s.shareOfGOMAXPROCS())
	}
	if len(now.goroutineWaits.Counts) == 0 || len(now.pauses.Counts) == 0 {
		t.Error("the runtime has no histogram of the names that are asked for")
	}
}

// Package result must know every starvation code as a limit of spillway itself.
func TestViolations_starvationIsOwnLimit(t *testing.T) {
	t.Parallel()
	found := 0
	(&pressure{}).checkCPUStarvation(func(_ bool, code, _ string, _ ...any) {
		found++
		if !(result.Finding{Code: code}).IsOwnLimit() {
			t.Errorf("%s is no limit of spillway's own", code)
		}
	})
	if found == 0 {
		t.Error("nothing is found of a starved process")
	}
}

func TestUsage_Report(t *testing.T) {
	t.Parallel()
	o := &lifecycle.Outcome{Account: ledger.Account{Offered: 1000}}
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
			u.Report(&lifecycle.Outcome{ClosedLoad: row.closed}, &result.Result{}, f)
			found := f.All()
			if len(found) > 0 != row.want || row.want && (found[0].Code != "own-cpu" || found[0].Severity != result.Warning || !found[0].IsHostIssue()) {
				t.Errorf("found %v", found)
			}
		})
	}
}
