package rundoc

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"spillway/internal/observe/latency"
	"spillway/internal/result"
	"spillway/internal/result/journal"
	"spillway/internal/upgrade"
)

// Run is the saved output of one run.
type Run struct {
	Result  *result.Result
	Series  *result.Series      // nil without series.csv
	Latency map[string]*History // keyed by latencyLogs; no entry for a log that is missing or has no samples
	Journal *journal.Summary    // the messages with a problem; nil without timelines.jsonl
	Logs    []string            // file names of the logs of a user's service
	Damage  []string            // the files that could not be read in full, and why

	ParentHref string // the page of the command that made this run among others; may be ""
}

// History is one latency metric over a run.
type History struct {
	All *latency.Recorder // all samples of the run
	// Ends and Quantiles have one entry for each interval of the latency log; an interval lasts a
	// few seconds. Ends holds its end, in seconds since the start of the run. Quantiles holds its
	// latencies at intervalQuantiles, or nil if it has no samples.
	Ends      []float64
	Quantiles [][]time.Duration
}

// latencyLogs names the latency logs (.hlog files) that a report plots. Sojourn lasts until a message
// is processed, and acceptance until the broker confirms it. Both start when the message was due,
// and their counterparts sojourn_uncorrected and confirm when it was sent. Response is that of an HTTP request.
var latencyLogs = []string{"sojourn", "sojourn_uncorrected", "acceptance", "confirm", "response"}

// intervalQuantiles are drawn over time: p50, p99 and the maximum.
var intervalQuantiles = []float64{0.5, 0.99, 1}

// Read reads a run's result from its directory or file, and none of its other files. Errors come from result.Read.
func Read(path string) (*Run, error) {
	res, err := upgrade.ReadResult(path)
	if err != nil {
		return nil, err
	}
	return &Run{Result: res}, nil
}

// Open reads what the text of a run needs: all but its latency logs, which are larger than the results of a hundred runs.
func Open(path string) (*Run, error) {
	r, err := Read(path)
	if err == nil {
		r.ReadFiles()
	}
	return r, err
}

// OpenForPage is like Open, and also reads the latency logs.
func OpenForPage(path string) (*Run, error) {
	r, err := Open(path)
	if err == nil {
		r.readLatencies()
	}
	return r, err
}

// ReadFiles reads the series and the journal beside the result. It skips missing files, and lists damaged ones.
func (r *Run) ReadFiles() {
	var err error
	r.Series, err = result.ReadWholeSeries(r.Result)
	r.noteReadError(err)

	r.Journal, err = journal.ReadSummary(r.Result)
	r.noteReadError(err)
	r.Logs = journal.ServiceLogs(r.Result.Dir)
}

func (r *Run) readLatencies() {
	histories := make([]*History, len(latencyLogs))
	errs := make([]error, len(latencyLogs))
	var readers errgroup.Group // decoding the logs takes most of the time, and they are independent
	for i, name := range latencyLogs {
		readers.Go(func() error {
			histories[i], errs[i] = readHistory(filepath.Join(r.Result.Dir, result.DirLatency), name)
			return nil
		})
	}
	_ = readers.Wait() // the errors are in errs

	r.Latency = map[string]*History{}
	for i, name := range latencyLogs {
		r.noteReadError(errs[i])
		if histories[i] != nil && histories[i].sampleCount() > 0 {
			r.Latency[name] = histories[i]
		}
	}
}

// noteReadError records a read error. A missing file is not an error, since not every run writes
// every file.
func (r *Run) noteReadError(err error) {
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		r.Damage = append(r.Damage, err.Error())
	}
}

func readHistory(dir, name string) (*History, error) {
	f, err := os.Open(filepath.Join(dir, name+".hlog"))
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // read-only
	h := new(History)
	h.All, err = latency.ReadIntervals(name, f, intervalQuantiles, func(end time.Duration, quantiles []time.Duration) {
		h.Ends = append(h.Ends, end.Seconds())
		h.Quantiles = append(h.Quantiles, quantiles)
	})
	if err != nil {
		return nil, err
	}
	return h, nil
}
