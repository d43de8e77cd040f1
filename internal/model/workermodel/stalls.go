package workermodel

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"spillway/internal/model"
	"spillway/internal/model/sim"
	"spillway/internal/observe/latency"
	"spillway/internal/result"
)

// stallFactor is the multiple of the median commit time above which a commit counts as stalled.
const stallFactor = 4

// addStalls estimates server stalls from a run's latency logs. In each log interval, the longest
// broker or database wait in excess of the median counts as one stall, and all other long waits are
// attributed to that stall.
//
// Three kinds of run contribute nothing: those without logs; those with a fault or an initial
// backlog, which are not normal operation; and those in which publishing fell behind, since their
// messages wait for each other.
func (c *Calibration) addStalls(r model.Run, database sim.Times) error {
	if len(r.Result.Faults) > 0 || r.Result.Backlog != nil || fellBehind(r.Result) {
		return nil
	}

	waits := longestWaits{}
	if err := waits.addLog(r.Result, "acceptance", model.Seconds(r.Result.Latency.Confirm.P50)); err != nil {
		return err
	}

	// With varying work or a connection pool, a long service time need not be a stall.
	if !workVaries(r.Profile) && !hasOtherCallTimes(r.Profile) && r.Profile.Workers.PoolSize+r.Profile.Workers.Connections == 0 {
		if err := waits.addLog(r.Result, "service", model.Seconds(MeanWorkTime(r.Profile))+database[len(database)/2]); err != nil {
			return err
		}
	}

	logged := time.Duration(0)
	for end, wait := range waits {
		logged = max(logged, end)
		c.Stalls.Lengths = append(c.Stalls.Lengths, wait)
	}

	c.stallLogSpan += logged
	return nil
}

// confirmedShare is the minimum fraction of offered messages that is confirmed when publishing
// keeps up.
const confirmedShare = 0.95

// fellBehind reports whether clearly fewer messages were confirmed than offered.
func fellBehind(r *result.Result) bool {
	offered := r.Rates.Offered
	confirmed := r.Rates.Confirmed
	return offered != nil && confirmed != nil && *confirmed < confirmedShare**offered
}

// minActiveShare is the minimum fraction of time in which servers are assumed not to stall. A wait
// can be longer than its log interval, so the stalls can add up to more than the logged time.
const minActiveShare = 0.1

// summariseStalls derives the stall frequency and the stall-free commit times from all runs.
func (c *Calibration) summariseStalls() {
	n := time.Duration(len(c.Stalls.Lengths))
	if n == 0 {
		return
	}
	slices.Sort(c.Stalls.Lengths) // map order is random, and plans must be reproducible
	c.Stalls.Between = max(c.stallLogSpan/n-c.Stalls.Lengths.Mean(), time.Duration(minActiveShare*float64(c.stallLogSpan))/n)
	median := c.Database[len(c.Database)/2]
	if i := slices.IndexFunc(c.Database, func(d time.Duration) bool { return d > stallFactor*median }); i > 0 {
		c.unstalled = c.Database[:i]
	}
}

// longestWaits maps the end of each log interval to its longest wait.
type longestWaits map[time.Duration]time.Duration

// addLog records the maximum of each interval of a latency log, minus the typical latency.
func (w longestWaits) addLog(r *result.Result, name string, typical time.Duration) error {
	f, err := os.Open(latencyLog(r, name))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // read-only file

	_, err = latency.ReadIntervals(name, f, []float64{1}, func(end time.Duration, longest []time.Duration) {
		if len(longest) > 0 {
			w[end] = max(w[end], longest[0]-typical)
		}
	})
	return err
}

func latencyLog(r *result.Result, name string) string {
	return filepath.Join(r.Dir, result.DirLatency, name+".hlog")
}
