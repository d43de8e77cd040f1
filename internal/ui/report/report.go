// Package report shows results to people and to other programs: one page in a file, a comment for a pull request, a table
// for a spreadsheet. It reads what runs have left in their folders and knows nothing of how they run; it judges nothing
// either: what it says of a run stands in its result.json.
//
// All texts in a result are hostile: names, labels and error texts come from profiles, brokers and command lines. HTML is
// written by html/template alone, and the page's policy lets no other script run than its own.
package report

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"spillway/internal/measure/latency"
	"spillway/internal/result"
	"spillway/internal/result/journal"
)

// Run is what one run has left.
type Run struct {
	Result  *result.Result
	Series  *result.Series      // nil without series.csv
	Latency map[string]*History // by the names in latencies; one without a log or without samples is missing
	Journal *journal.Summary    // nil without timelines.jsonl
	Logs    []string            // names of the service's logs
	Notes   []string            // what could not be read, for the reader
}

// History is one latency over a run.
type History struct {
	All *latency.Recorder
	// Intervals of the log, some seconds each: their ends in seconds since the run's start, and a row of intervalQuantiles for each, nil
	// for one without samples.
	Ends      []float64
	Quantiles [][]time.Duration
}

// latencies are the logs that a report draws.
var latencies = []string{"sojourn", "sojourn_uncorrected", "acceptance", "acceptance_uncorrected"}

// intervalQuantiles are drawn over time: half, 99 of 100, and the longest.
var intervalQuantiles = []float64{0.5, 0.99, 1}

// Read reads the result of a run, from its folder or as a file, without what only charts are drawn from: the latency logs of one run have
// more to them than the results of a hundred. The error is that of result.Read.
func Read(path string) (*Run, error) {
	res, err := result.Read(path)
	if err != nil {
		return nil, err
	}
	return &Run{Result: res, Latency: map[string]*History{}}, nil
}

// Open reads a run as Read does, with what lies beside its result. What else is missing is left out, and what is damaged is noted.
func Open(path string) (*Run, error) {
	r, err := Read(path)
	if err != nil {
		return nil, err
	}
	res := r.Result
	if r.Series, err = result.ReadSeries(res.Dir); err != nil {
		r.note(err)
	}
	if r.Journal, err = journal.ReadSummary(res); err != nil {
		r.note(err)
	}
	r.Logs = journal.ServiceLogs(res.Dir)
	read := make([]*History, len(latencies))
	damage := make([]error, len(latencies))
	var all errgroup.Group // decoding is most of the work, and each log is on its own
	for i, name := range latencies {
		all.Go(func() error {
			read[i], damage[i] = readHistory(filepath.Join(res.Dir, result.DirLatency), name)
			return nil
		})
	}
	_ = all.Wait() // the errors are in damage
	for i, name := range latencies {
		r.note(damage[i])
		if read[i] != nil && read[i].samples() > 0 {
			r.Latency[name] = read[i]
		}
	}
	return r, nil
}

// note keeps what is wrong with a file. One that is not there is nothing to speak of: a run may have had no need for it.
func (r *Run) note(err error) {
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		r.Notes = append(r.Notes, err.Error())
	}
}

func readHistory(dir, name string) (*History, error) {
	f, err := os.Open(filepath.Join(dir, name+".hlog"))
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // read only: nothing to lose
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
