package latency_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"spillway/internal/observe/latency"
	"spillway/internal/testutil/must"
)

var began = time.Date(2026, 1, 2, 3, 4, 5, 250e6, time.UTC)

// written records two samples in the first second, none in the second, and one in a final half
// second. It returns the log directory.
func written(t *testing.T) (*latency.Set, string) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "latency")
	set := latency.NewSet()
	logs := must.Get(set.OpenLogs(dir, began))(t)
	set.Confirm.Record(time.Millisecond)
	set.Confirm.Record(3 * time.Millisecond)
	must.Do(t, logs.Rotate(time.Second))
	must.Do(t, logs.Rotate(2*time.Second))
	set.Confirm.Record(40 * time.Millisecond)
	set.Confirm.Record(-1)
	must.Do(t, logs.Close(2500*time.Millisecond))
	return set, dir
}

func TestLog_roundTrip(t *testing.T) {
	t.Parallel()
	set, dir := written(t)
	for _, r := range set.All() {
		if _, err := os.Stat(filepath.Join(dir, r.Name()+".hlog")); err != nil {
			t.Error(err)
		}
	}
	text := must.Get(os.ReadFile(filepath.Join(dir, "confirm.hlog")))(t)
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	for i, want := range map[int]string{
		0: "#[spillway confirm latency, values in nanoseconds]",
		1: "#[Histogram log format version 1.3]",
		2: fmt.Sprintf("#[StartTime: %d (seconds since epoch), 2026-01-02T03:04:05Z]", began.Unix()),
		3: `"StartTimestamp","Interval_Length","Interval_Max","Interval_Compressed_Histogram"`,
		7: "#[Not recorded: 1 negative, 0 above 1h0m0s]",
	} {
		if len(lines) != 8 || lines[i] != want {
			t.Errorf("line %d of %d is %q, want %q", i, len(lines), lines[i], want)
		}
	}
	holdsIntervals(t, text)
	read := must.Get(latency.ReadLog("confirm", bytes.NewReader(text)))(t)
	if got, want := summary(t, read), summary(t, set.Confirm); got != want || got.Count != 3 {
		t.Errorf("read back %+v, want %+v with 3 samples", got, want)
	}
}

// holdsIntervals parses the log as any reader of the format would.
func holdsIntervals(t *testing.T, text []byte) {
	t.Helper()
	reader := hdrhistogram.NewHistogramLogReader(bytes.NewReader(text))
	for i, want := range []struct{ count, start, end int64 }{{2, 0, 1000}, {0, 1000, 2000}, {1, 2000, 2500}} {
		h, err := reader.NextIntervalHistogram()
		if err != nil || h == nil {
			t.Fatalf("interval %d: %v, %v", i, h, err)
		}
		start, end := h.StartTimeMs()-began.UnixMilli(), h.EndTimeMs()-began.UnixMilli()
		if h.TotalCount() != want.count || start != want.start || end < want.end-1 || end > want.end {
			t.Errorf("interval %d: %d samples from %d to %d ms; want %d from %d to %d",
				i, h.TotalCount(), start, end, want.count, want.start, want.end)
		}
	}
	if h, err := reader.NextIntervalHistogram(); h != nil || err != nil {
		t.Errorf("a fourth interval: %v, %v", h, err)
	}
}

func TestReadIntervals_relativeToStart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	log := must.Get(latency.OpenLog(dir, "sojourn", began))(t)
	r := latency.NewRecorder("sojourn")
	for i, samples := range []int{0, 2, 0, 1} {
		for range samples {
			r.Record(time.Duration(i) * time.Second)
		}
		from := began.Add(time.Duration(i) * 5 * time.Second)
		must.Do(t, r.WriteInterval(from, from.Add(5*time.Second), log))
	}
	must.Do(t, log.Close(r))
	text := must.Get(os.ReadFile(filepath.Join(dir, "sojourn.hlog")))(t)
	var told []string
	read, err := latency.ReadIntervals("sojourn", bytes.NewReader(text), []float64{1}, func(end time.Duration, quantiles []time.Duration) {
		told = append(told, fmt.Sprint(end, quantiles))
		if len(quantiles) > 0 {
			told[len(told)-1] = fmt.Sprintf("%v: up to %v", end, quantiles[0].Round(10*time.Millisecond))
		}
	})
	if want := []string{"5s []", "10s: up to 1s", "15s []", "20s: up to 3s"}; err != nil || !slices.Equal(told, want) {
		t.Errorf("told %q and %v, want %q", told, err, want)
	}
	if got := read.Quantiles([]float64{0.5, 1}); len(got) != 2 || got[0].Round(10*time.Millisecond) != time.Second || got[1].Round(10*time.Millisecond) != 3*time.Second {
		t.Errorf("quantiles %v, want 1 s and 3 s", got)
	}
	var distribution strings.Builder
	if err := read.WriteDistribution(&distribution); err != nil || !strings.Contains(distribution.String(), "Total count    =            3") {
		t.Errorf("error %v and distribution\n%s", err, distribution.String())
	}
}

func TestLog_unwritableDirectory(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must.Do(t, os.WriteFile(filepath.Join(dir, "taken"), nil, 0o600))
	var path *fs.PathError
	if _, err := latency.NewSet().OpenLogs(filepath.Join(dir, "taken"), began); !errors.As(err, &path) {
		t.Errorf("error %v, want one that names the path: the folder is a file", err)
	}
	must.Do(t, os.Mkdir(filepath.Join(dir, "sojourn.hlog"), 0o700))
	path = nil
	if _, err := latency.NewSet().OpenLogs(dir, began); !errors.As(err, &path) {
		t.Errorf("error %v, want one that names the path: a log is a folder", err)
	}
}

func TestReadLog_corrupt(t *testing.T) {
	t.Parallel()
	wide := hdrhistogram.New(1, int64(1000*time.Hour), 3)
	must.Do(t, wide.RecordValue(int64(500*time.Hour)))
	var text bytes.Buffer
	must.Do(t, hdrhistogram.NewHistogramLogWriter(&text).OutputIntervalHistogram(wide))
	if _, err := latency.ReadLog("sojourn", &text); !errors.Is(err, latency.ErrOutOfBounds) {
		t.Errorf("error %v, want %v", err, latency.ErrOutOfBounds)
	}
	if _, err := latency.ReadLog("sojourn", strings.NewReader("0.1,1.0,2.0,HISTFnonsense\n")); err == nil {
		t.Error("an interval that cannot be decoded was read")
	}
}

func FuzzReadLog(f *testing.F) {
	var text bytes.Buffer
	h := hdrhistogram.New(1, int64(time.Hour), 3)
	_ = h.RecordValue(12345)
	_ = hdrhistogram.NewHistogramLogWriter(&text).OutputIntervalHistogram(h)
	f.Add(text.String())
	f.Add("#[StartTime: 1.5 (seconds)\nTag=x\n\n1,2,3,")
	f.Fuzz(func(t *testing.T, text string) {
		r, err := latency.ReadLog("confirm", strings.NewReader(text))
		if (r == nil) == (err == nil) {
			t.Fatalf("recorder %v with error %v", r, err)
		}
	})
}
