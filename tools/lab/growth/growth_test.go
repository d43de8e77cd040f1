//go:build all

// Package growth gives the parts of spillway ten times their typical input, and checks limits on
// the cost: CPU time, allocated memory and retained memory. It needs no server, and contains only
// tests.
package growth

import (
	"errors"
	"flag"
	"fmt"
	"runtime"
	"slices"
	"syscall"
	"testing"
	"time"

	"spillway/internal/analysis/stats"
	"spillway/internal/testutil/must"
)

// full is for `make lab STUDY=growth`. Otherwise the inputs are smaller and only memory is checked, because
// the machine is shared.
var full = flag.Bool("full", false, "take inputs as long as usual, and hold them to their processor time, too")

const (
	times = 10      // factor by which each input grows
	most  = 11      // maximum factor by which the cost may grow
	slack = 1 << 20 // fixed allowance in bytes, allocated or retained: some parts have limits that the typical input does not reach
	// pairs is the minimum number of CPU time comparisons with -full. Their median is used, because
	// a machine's speed varies.
	pairs = 15
	// Short times are noisier, so they get more pairs: until those have used pairsTake of CPU time,
	// up to mostPairs.
	pairsTake = 15 * time.Second
	mostPairs = 100
)

// input is a kind of input that users may supply in large amounts.
type input struct {
	name  string
	usual int // typical size
	keeps int // bytes that each additional item may retain; 0 if memory is bounded

	// begin creates an input of size n, and returns the work to measure. The work's result counts
	// as retained.
	begin func(t *testing.T, n int) (work func() any)
}

// cost is the resources that an input used.
type cost struct {
	cpu   time.Duration
	taken int // bytes allocated, including those freed
	kept  int // bytes that are still in use
}

func (c cost) String() string {
	return fmt.Sprintf("%v of CPU time, %d kB taken, %d kB kept", c.cpu.Round(time.Microsecond), c.taken/1000, c.kept/1000)
}

func TestTenTimesTheInputCostsTenTimesAsMuch(t *testing.T) { //nolint:paralleltest // it measures what the whole process takes
	all, rows := slices.Concat(ofRuns(), ofResults(), ofFiles(), ofProfiles()), [][]string(nil)
	for _, in := range all {
		t.Run(in.name, func(t *testing.T) {
			if !*full {
				in.usual /= 5
			}
			usual, more := in.measure(t, in.usual), in.measure(t, times*in.usual)
			t.Logf("%d: %v\n%d: %v", in.usual, usual, times*in.usual, more)
			what := in.excess(usual, more, 0)
			if *full {
				ratios := in.longer(t)
				what = in.excess(usual, more, stats.Median(ratios))
				rows = append(rows, in.cells(usual, more, ratios, what))
			}
			if what != "" {
				t.Errorf("it costs too much %s", what)
			}
		})
	}
	if len(rows) > 0 {
		logTable(t, rows)
	}
}

// longer returns, for each pair, the ratio of the CPU time of the tenfold input to that of the
// typical input.
func (in *input) longer(t *testing.T) (ratios []float64) {
	t.Helper()
	for spent := time.Duration(0); len(ratios) < pairs || (spent < pairsTake && len(ratios) < mostPairs); {
		usual, more := in.measure(t, in.usual), in.measure(t, times*in.usual)
		ratios, spent = append(ratios, more.cpu.Seconds()/usual.cpu.Seconds()), spent+usual.cpu+more.cpu
	}
	found := stats.MedianInterval(ratios)
	t.Logf("%.1f times the processor time (%.1f to %.1f) in %d pairs", found.Mid, found.Low, found.High, len(ratios))
	return ratios
}

func (in *input) measure(t *testing.T, n int) cost {
	t.Helper()
	work := in.begin(t, n)
	before, began := memory(), processorTime()
	kept := work()
	cpu, after := processorTime()-began, memory()
	runtime.KeepAlive(kept)
	runtime.KeepAlive(work) // it references the input
	return cost{cpu, int(after.TotalAlloc - before.TotalAlloc), max(0, int(after.HeapAlloc)-int(before.HeapAlloc))}
}

// check ends the test if something could not be measured.
func check(t *testing.T, errs ...error) {
	t.Helper()
	must.Do(t, errors.Join(errs...))
}

// excess describes the limits that the tenfold input exceeds relative to the typical input, or
// returns "".
func (in *input) excess(usual, more cost, longer float64) string {
	switch {
	case longer > most:
		return "processor time"
	case more.taken > slack+most*usual.taken:
		return "memory on the way"
	case more.kept-usual.kept > slack+in.keeps*(times-1)*in.usual:
		return fmt.Sprintf("memory in the end: %d bytes for each more are allowed", in.keeps)
	default:
		return ""
	}
}

// memory returns the memory statistics after garbage is collected.
func memory() (m runtime.MemStats) {
	runtime.GC()
	runtime.GC() // pools are only emptied by the second collection
	runtime.ReadMemStats(&m)
	return m
}

// processorTime returns this process's CPU time so far, or 0 if it is unavailable.
func processorTime() time.Duration {
	var used syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &used)
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

func TestWhatGrowsFasterThanItsInputIsFound(t *testing.T) {
	t.Parallel()
	in, usual := &input{usual: 1_000_000, keeps: 8}, cost{taken: 50_000_000, kept: 8_000_000}
	for want, row := range map[string]struct {
		more   cost
		longer float64
	}{
		"":                  {cost{taken: 550_000_000, kept: 80_000_000}, 11},
		"processor time":    {cost{taken: 500_000_000, kept: 80_000_000}, 11.1},
		"memory on the way": {cost{taken: 600_000_000, kept: 80_000_000}, 10},
		"memory in the end: 8 bytes for each more are allowed": {cost{taken: 500_000_000, kept: 90_000_000}, 10},
	} {
		if got := in.excess(usual, row.more, row.longer); got != want {
			t.Errorf("%+v: too much %q, want %q", row, got, want)
		}
	}
}
