package validate

import (
	"slices"
	"testing"
	"time"

	"spillway/internal/result"
)

// atLimits returns a pressure on two CPUs with every figure at its limit.
func atLimits() Pressure {
	steal := maxSteal
	return Pressure{
		Span: 10 * time.Second, CPUs: 2, GOMAXPROCS: 2, CPU: 16 * time.Second, Pauses: minPauses, PauseP99: maxPauseP99, PauseMax: maxPause,
		GoroutineWaitP99: maxGoroutineWait, Threads: &ThreadWait{Total: time.Hour, Mean: maxThreadWait}, Steal: &steal,
	}
}

func TestPressure_eachLimit(t *testing.T) {
	t.Parallel()
	const little = 1 + 1e-6
	share := func(x float64) *float64 { return &x }
	for name, row := range map[string]struct {
		change       func(*Pressure)
		open, closed []string // codes
	}{
		"figures at their bounds are trusted":            {func(*Pressure) {}, nil, nil},
		"more than the bound of all processors":          {func(s *Pressure) { s.CPU += time.Millisecond }, []string{"own-cpu"}, nil},
		"less than the bound of more processors":         {func(s *Pressure) { s.CPUs, s.GOMAXPROCS, s.CPU = 4, 4, 31*time.Second }, nil, nil},
		"all of the few that Go may use":                 {func(s *Pressure) { s.CPUs, s.GOMAXPROCS, s.CPU = 64, 2, 17*time.Second }, []string{"own-cpu"}, nil},
		"all of the machine's, with more threads for Go": {func(s *Pressure) { s.CPUs, s.GOMAXPROCS, s.CPU = 2, 64, 17*time.Second }, []string{"own-cpu"}, nil},
		"pauses that are longer as a rule":               {func(s *Pressure) { s.PauseP99++ }, []string{"gc-pauses"}, []string{"gc-pauses"}},
		"the longest of few pauses, which is their p99":  {func(s *Pressure) { s.Pauses, s.PauseP99 = minPauses-1, maxPauseP99+1 }, nil, nil},
		"one pause of many that is very long":            {func(s *Pressure) { s.PauseP99, s.PauseMax = time.Millisecond, maxPause+1 }, []string{"gc-pauses"}, []string{"gc-pauses"}},
		"goroutines that wait longer":                    {func(s *Pressure) { s.GoroutineWaitP99++ }, []string{"goroutines-waited"}, nil},
		"threads that wait longer":                       {func(s *Pressure) { s.Threads.Mean++ }, []string{"threads-waited"}, nil},
		"threads of which nothing is known":              {func(s *Pressure) { s.Threads = nil }, nil, nil},
		"a CPU limit that stops it more often":           {func(s *Pressure) { s.Throttled = share(maxThrottled * little) }, []string{"throttled-cpu"}, nil},
		"a CPU limit that stops it now and then":         {func(s *Pressure) { s.Throttled = share(maxThrottled) }, nil, nil},
		"a hypervisor that takes more":                   {func(s *Pressure) { s.Steal = share(maxSteal * little) }, []string{"stolen-cpu"}, []string{"stolen-cpu"}},
		"a hypervisor of which nothing is known":         {func(s *Pressure) { s.Steal = nil }, nil, nil},
		"everything at once is named each by itself": {func(s *Pressure) {
			*s = Pressure{Span: time.Second, CPUs: 2, GOMAXPROCS: 2, CPU: 2 * time.Second, PauseP99: time.Second, PauseMax: time.Second,
				GoroutineWaitP99: time.Second, Threads: &ThreadWait{Mean: time.Second}, Throttled: share(0.5), Steal: share(0.5)}
		}, []string{"own-cpu", "goroutines-waited", "threads-waited", "throttled-cpu", "gc-pauses", "stolen-cpu"}, []string{"gc-pauses", "stolen-cpu"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := atLimits()
			row.change(&s)
			if got := pressureCodes(t, &s, false); !slices.Equal(got, row.open) {
				t.Errorf("open-loop load: got %v, want %v", got, row.open)
			}
			if got := pressureCodes(t, &s, true); !slices.Equal(got, row.closed) {
				t.Errorf("closed-loop load: got %v, want %v", got, row.closed)
			}
		})
	}
}

func TestPressure_nameValueAndLimit(t *testing.T) {
	t.Parallel()
	s := atLimits()
	s.CPU = 19 * time.Second
	want := "spillway used 95 % of the machine's 2 CPUs and 95 % of its GOMAXPROCS of 2 (limit 80 % of either), " +
		"so it was the bottleneck itself; give it more CPUs or lower the rate"
	var f Findings
	f.Pressure(&s, false)
	if got := f.All(); len(got) != 1 || got[0].Message() != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// pressureCodes also checks the kind of each code: only starvation is a limit of spillway itself.
func pressureCodes(t *testing.T, pr *Pressure, closedLoop bool) (codes []string) {
	t.Helper()
	var f Findings
	f.Pressure(pr, closedLoop)
	for _, found := range f.All() {
		starved := found.Code != result.CodeGCPauses && found.Code != result.CodeStolenCPU
		if !found.IsHostIssue() || found.IsOwnLimit() != starved {
			t.Errorf("%s has the kind %d", found.Code, result.KindOf(found.Code))
		}
		codes = append(codes, found.Code)
	}
	return codes
}
