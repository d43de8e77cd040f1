package remotewrite

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"strings"
	"time"

	dto "github.com/prometheus/client_model/go"

	"spillway/internal/observe/metrics"
	"spillway/internal/result"
)

// Run holds the samples of a finished run, under the names that a live run uses.
type Run struct {
	// Missing names the files that were not found, and whose series are therefore absent.
	Missing []string

	id     string
	dir    string
	labels []*dto.LabelPair // labels of every series
	times  []int64          // Unix milliseconds, ascending: the start, each row of series.csv, and the end
	tracks []track
}

// track is one series of a run, with a value for each of the run's times. NaN is no sample.
type track struct {
	series *series
	values []float64
}

// Load reads series.csv and the latency logs in the directory of a result.
func Load(res *result.Result) (*Run, error) {
	if res.Run.StartedAt.IsZero() || res.Run.FinishedAt.IsZero() {
		return nil, fmt.Errorf("%s: %s lacks run.started_at or run.finished_at; restore the file as the run wrote it", res.Dir, result.FileResult)
	}
	r := &Run{id: res.Run.ID, dir: res.Dir}
	for name, value := range metrics.Labels(res) {
		r.labels = append(r.labels, &dto.LabelPair{Name: &name, Value: &value})
	}
	table, err := result.ReadSeries(res.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		table = &result.Series{}
		err = nil
		r.Missing = []string{result.FileSeries}
	}
	if err == nil {
		err = checkTable(res.Dir, table)
	}
	if err != nil {
		return nil, err
	}
	logs, err := readLatencyLogs(res.Dir)
	if err != nil {
		return nil, err
	}
	if len(logs) == 0 {
		r.Missing = append(r.Missing, result.DirLatency+"/*.hlog")
	}
	r.setTimes(clockStart(res, logs), table.Numbers[result.ElapsedColumn], res.Run.FinishedAt)
	r.addColumns(table)
	for _, log := range logs {
		r.addHistogram(log)
	}
	if err := r.addResult(res); err != nil {
		return nil, err
	}
	return r, nil
}

// clockStart returns the origin of the times in series.csv, in Unix milliseconds: run.started_at
// plus the setup time. Only the latency logs record it; without them, it is counted back from
// run.finished_at.
func clockStart(res *result.Result, logs []latencyLog) int64 {
	if len(logs) > 0 {
		return logs[0].times[0]
	}
	start := res.Run.StartedAt.UnixMilli()
	if n := len(res.Phases); n > 0 {
		return max(start, res.Run.FinishedAt.UnixMilli()-milliseconds(res.Phases[n-1].EndSeconds))
	}
	return start
}

func milliseconds(seconds float64) int64 { return int64(math.Round(seconds * 1000)) }

// setTimes sets r.times. Timestamps must not repeat, so each is at least 1 ms after the previous one.
func (r *Run) setTimes(start int64, elapsed []float64, end time.Time) {
	r.times = []int64{start}
	add := func(at int64) { r.times = append(r.times, max(at, r.times[len(r.times)-1]+1)) }
	for _, seconds := range elapsed {
		add(start + milliseconds(seconds))
	}
	add(end.UnixMilli())
}

// addTrack adds a track for s, and returns its values, all NaN, for the caller to fill in.
func (r *Run) addTrack(s *series) []float64 {
	values := make([]float64, len(r.times))
	for i := range values {
		values[i] = math.NaN()
	}
	r.tracks = append(r.tracks, track{s, values})
	return values
}

// addSeries calls addTrack for a metric with the run's labels. name lacks the "spillway_" prefix.
func (r *Run) addSeries(name string, more ...label) []float64 {
	return r.addTrack(newSeries("spillway_"+name, r.labels, more))
}

// addResult adds the info series for the whole run, and the final values at its end.
func (r *Run) addResult(res *result.Result) error {
	gatherer, err := metrics.OfResult(res)
	if err != nil {
		return err
	}
	families, err := gatherer.Gather()
	if err != nil {
		return fmt.Errorf("metrics of run %s: %w", res.Run.ID, err)
	}
	for _, s := range (index{}).flatten(families, 0) {
		values := r.addTrack(s.series)
		if !strings.HasSuffix(s.series.name, "_info") {
			values = values[len(values)-1:]
		}
		for i := range values {
			values[i] = s.value
		}
	}
	return nil
}
