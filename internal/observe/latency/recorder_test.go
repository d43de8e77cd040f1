package latency_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"spillway/internal/observe/latency"
	"spillway/internal/testutil/must"
)

// filled returns a recorder with the given durations.
func filled(ds ...time.Duration) *latency.Recorder {
	r := latency.NewRecorder("confirm")
	for _, d := range ds {
		r.Record(d)
	}
	return r
}

func summary(t *testing.T, r *latency.Recorder) latency.Summary {
	t.Helper()
	s, ok := r.Summary()
	if !ok {
		t.Fatalf("%s has no samples", r.Name())
	}
	return s
}

// near compares to within 0.1 %, the precision of three significant digits.
func near(t *testing.T, what string, got, want float64) {
	t.Helper()
	if math.Abs(got-want) > want*0.001 {
		t.Errorf("%s %v, want %v within 0.1 %%", what, got, want)
	}
}

func openLog(t *testing.T, r *latency.Recorder) *latency.Log {
	t.Helper()
	log := must.Get(latency.OpenLog(t.TempDir(), r.Name(), time.Time{}))(t)
	t.Cleanup(func() { must.Do(t, log.Close(r)) })
	return log
}

func TestSummary_noSamples(t *testing.T) {
	t.Parallel()
	r := filled(-1, latency.Max+1)
	if s, ok := r.Summary(); ok || s != (latency.Summary{}) {
		t.Errorf("summary %+v, %v; want none", s, ok)
	}
	if q := r.Quantiles([]float64{0.5}); q != nil {
		t.Errorf("quantiles %v, want none", q)
	}
}

func TestRecent_sinceLastInterval(t *testing.T) {
	t.Parallel()
	r := filled(time.Second, time.Second)
	must.Do(t, r.WriteInterval(time.Unix(0, 0), time.Unix(5, 0), openLog(t, r)))
	if q := r.Recent(0.5); q != nil {
		t.Errorf("%v right after an interval, want none", q)
	}
	for i := range 100 {
		r.Record(time.Duration(i+1) * time.Millisecond)
	}
	q := r.Recent(0.5, 0.99)
	if len(q) != 2 {
		t.Fatalf("quantiles %v, want two", q)
	}
	near(t, "p50", q[0].Seconds(), 0.050)
	near(t, "p99", q[1].Seconds(), 0.099)
}

func TestRecord_outOfRange(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		name                        string
		d                           time.Duration
		count, negatives, overflows int64
	}{
		{"a negative one", -time.Nanosecond, 0, 1, 0},
		{"the smallest there is", math.MinInt64, 0, 1, 0},
		{"zero is a duration", 0, 1, 0, 0},
		{"the longest recorded", latency.Max, 1, 0, 0},
		{"a longer one", latency.Max + 1, 0, 0, 1},
		{"the longest there is", math.MaxInt64, 0, 0, 1},
	} {
		r := filled(row.d)
		s, _ := r.Summary()
		if s.Count != row.count || r.Negatives() != row.negatives || r.Overflows() != row.overflows {
			t.Errorf("%s: count %d, negatives %d, overflows %d; want %d, %d, %d", row.name,
				s.Count, r.Negatives(), r.Overflows(), row.count, row.negatives, row.overflows)
		}
	}
}

func TestRecord_precision(t *testing.T) {
	t.Parallel()
	for d := time.Microsecond; d <= latency.Max; d = d * 31 / 10 {
		s := summary(t, filled(d))
		for _, v := range []float64{s.Min, s.Mean, s.P50, s.P999, s.Max} {
			near(t, d.String(), v, d.Seconds())
		}
	}
}

func TestSummary_matchesSamples(t *testing.T) {
	t.Parallel()
	draw := rand.New(rand.NewPCG(1, 1))
	r, all := latency.NewRecorder("sojourn"), make([]float64, 100_000)
	sum := 0.0
	for i := range all {
		d := time.Duration(draw.ExpFloat64() * 5e6)
		all[i] = d.Seconds()
		sum += all[i]
		r.Record(d)
	}
	slices.Sort(all)
	s := summary(t, r)
	if s.Count != 100_000 {
		t.Errorf("count %d, want 100000", s.Count)
	}
	near(t, "mean", s.Mean, sum/100_000)
	for what, pair := range map[string][2]float64{
		"p1": {s.P1, all[999]}, "p50": {s.P50, all[49_999]}, "p90": {s.P90, all[89_999]}, "p95": {s.P95, all[94_999]},
		"p99": {s.P99, all[98_999]}, "p999": {s.P999, all[99_899]}, "max": {s.Max, all[99_999]},
	} {
		near(t, what, pair[0], pair[1])
	}
	if got := r.Quantiles([]float64{0.99}); got[0].Seconds() != s.P99 {
		t.Errorf("quantile 0.99 is %s, the summary says %vs", got[0], s.P99)
	}
}

func TestSummary_includesActiveInterval(t *testing.T) {
	t.Parallel()
	r := filled(time.Millisecond)
	log := openLog(t, r)
	for range 3 {
		must.Do(t, r.WriteInterval(time.Time{}, time.Time{}, log))
		r.Record(time.Second)
	}
	s := summary(t, r)
	if s.Count != 4 {
		t.Errorf("count %d, want 4", s.Count)
	}
	near(t, "min", s.Min, 0.001)
	near(t, "max", s.Max, 1)
}

func TestInterval_losesNoSamples(t *testing.T) {
	t.Parallel()
	const writers, each = 4, 20_000
	r := latency.NewRecorder("confirm")
	var recording, rotating sync.WaitGroup
	stop := make(chan struct{})
	log := openLog(t, r)
	rotating.Go(func() {
		for {
			select {
			case <-stop:
				return
			default:
				_ = r.WriteInterval(time.Time{}, time.Time{}, log)
				r.Summary()
			}
		}
	})
	for range writers {
		recording.Go(func() {
			for i := range each {
				r.Record(time.Duration(i))
			}
		})
	}
	recording.Wait()
	close(stop)
	rotating.Wait()
	if s := summary(t, r); s.Count != writers*each {
		t.Errorf("count %d, want %d", s.Count, writers*each)
	}
}

// Not parallel: allocations are counted over the whole process.
func TestRecordDoesNotAllocate(t *testing.T) { //nolint:paralleltest // see above
	r := latency.NewRecorder("confirm")
	if n := testing.AllocsPerRun(1000, func() { r.Record(3 * time.Millisecond) }); n != 0 {
		t.Errorf("%v allocations a sample, want 0", n)
	}
}

func BenchmarkRecord(b *testing.B) {
	b.Run("one goroutine", func(b *testing.B) {
		r := latency.NewRecorder("confirm")
		b.ReportAllocs()
		for i := time.Duration(0); b.Loop(); i++ {
			r.Record(i % time.Second)
		}
	})
	b.Run("contended", func(b *testing.B) {
		r := latency.NewRecorder("confirm")
		b.ReportAllocs()
		b.RunParallel(func(pb *testing.PB) {
			for i := time.Duration(0); pb.Next(); i++ {
				r.Record(i % time.Second)
			}
		})
	})
}

// The live page calls this on four recorders twice a second.
func BenchmarkLately(b *testing.B) {
	r := latency.NewRecorder("confirm")
	for i := range 5000 {
		r.Record(time.Duration(i+1) * 10 * time.Microsecond)
	}
	for b.Loop() {
		r.Recent(0.5, 0.99)
	}
}
