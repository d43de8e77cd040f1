package remotewrite

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/input/textfile"
	"spillway/internal/observe/latency"
	"spillway/internal/result"
)

// maxLogLine limits a line of a latency log, in bytes. The longest possible line, an interval with
// every bucket in use, is less than half as long.
const maxLogLine = 1 << 20

// latencyLogMetrics maps latency logs to metrics.
var latencyLogMetrics = []struct{ log, metric string }{
	{"confirm", "confirm_latency_seconds"},
	{"acceptance", "acceptance_latency_seconds"},
	{"schedule_lag", "schedule_lag_seconds"},
	{"relay_lag", "relay_lag_seconds"},
	{"response", "response_seconds"},
	{"sojourn", "sojourn_seconds"},
	{"service", "service_seconds"},
	{"delay_error", "delay_error_seconds"},
}

// latencyLog holds a latency log (.hlog) as running totals: one histogram for the start of the log,
// which is empty, and one for the end of each interval.
type latencyLog struct {
	metric string
	times  []int64     // Unix milliseconds
	totals [][]float64 // for each time: the buckets, then count and sum
}

// readLatencyLogs returns the latency logs in a run's directory. It skips those that are missing or
// empty.
func readLatencyLogs(dir string) (logs []latencyLog, err error) {
	for _, h := range latencyLogMetrics {
		path := filepath.Join(dir, result.DirLatency, h.log+".hlog")
		file, err := os.Open(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		log := latencyLog{metric: h.metric}
		err = log.read(textfile.Text(file))
		_ = file.Close() // read only
		if err != nil {
			return nil, fmt.Errorf("%s: %w; restore or remove the file", path, err)
		}
		if len(log.times) > 0 {
			logs = append(logs, log)
		}
	}
	return logs, nil
}

func (l *latencyLog) read(from io.Reader) error {
	lines := bufio.NewScanner(from)
	lines.Buffer(nil, maxLogLine)
	for n := 1; lines.Scan(); n++ {
		line := strings.TrimSpace(lines.Text())
		if line == "" || line[0] == '#' || line[0] == '"' { // a comment, or the legend
			continue
		}
		if err := l.addInterval(line); err != nil {
			return fmt.Errorf("line %d: %w", n, err)
		}
	}
	return lines.Err()
}

// addInterval adds a line of the form "start,length,max,histogram".
func (l *latencyLog) addInterval(line string) error {
	cells := strings.SplitN(line, ",", 4)
	if len(cells) < 4 {
		return errors.New("invalid interval")
	}
	start, startErr := strconv.ParseFloat(cells[0], 64)
	length, lengthErr := strconv.ParseFloat(cells[1], 64)
	if startErr != nil || lengthErr != nil {
		return errors.New("invalid start or length of an interval")
	}
	recorder, err := latency.ReadLog(l.metric, strings.NewReader(line))
	if err != nil {
		return err
	}
	var bounds []time.Duration
	for _, seconds := range latencyBounds("spillway_" + l.metric) {
		bounds = append(bounds, time.Duration(seconds*float64(time.Second)))
	}
	if l.times == nil {
		l.times = []int64{milliseconds(start)}
		l.totals = [][]float64{make([]float64, len(bounds)+2)}
	}
	buckets, count, sum := recorder.Buckets(bounds)
	totals := slices.Clone(l.totals[len(l.totals)-1])
	for i, n := range buckets {
		totals[i] += float64(n)
	}
	totals[len(bounds)] += float64(count)
	totals[len(bounds)+1] += sum.Seconds()
	l.times = append(l.times, milliseconds(start+length))
	l.totals = append(l.totals, totals)
	return nil
}

// addHistogram adds the _bucket, _count and _sum series of a log, unless it has no samples.
func (r *Run) addHistogram(l latencyLog) {
	bounds := latencyBounds("spillway_" + l.metric)
	countIndex := len(bounds)
	sumIndex := len(bounds) + 1
	if l.totals[len(l.totals)-1][countIndex] == 0 {
		return
	}
	for i, bound := range bounds {
		l.interpolate(i, r.times, r.addSeries(l.metric+"_bucket", label{"le", formatBound(bound)}))
	}
	l.interpolate(countIndex, r.times, r.addSeries(l.metric+"_bucket", label{"le", "+Inf"}))
	l.interpolate(countIndex, r.times, r.addSeries(l.metric+"_count"))
	l.interpolate(sumIndex, r.times, r.addSeries(l.metric+"_sum"))
}

// interpolate fills values with one of the log's running totals at each of times. It spreads each
// interval's increase evenly over its seconds: an interval is 5 s long, so a rate over a shorter
// window would otherwise have gaps.
func (l *latencyLog) interpolate(totalIndex int, times []int64, values []float64) {
	next := 1
	for i, at := range times {
		for next < len(l.times) && l.times[next] <= at {
			next++
		}
		values[i] = l.totals[next-1][totalIndex]
		if next < len(l.times) && at > l.times[next-1] {
			share := float64(at-l.times[next-1]) / float64(l.times[next]-l.times[next-1])
			values[i] += share * (l.totals[next][totalIndex] - values[i])
		}
	}
	values[len(values)-1] = l.totals[len(l.totals)-1][totalIndex]
}
