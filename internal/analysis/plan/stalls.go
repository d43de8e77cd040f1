package plan

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"spillway/internal/analysis/plan/sim"
	"spillway/internal/measure/latency"
	"spillway/internal/result"
)

// held is how many times as long as usual a commit takes that was held up by a stall.
const held = 4

// addStalls finds in a run when the servers stood still: in each interval of its latency logs, the longest that somebody waited for broker
// or database beyond what is usual is taken for one stall. All others who waited long are taken to have waited for the same. Without these
// logs nothing is known of stalls, nor with a fault, which is no everyday one, nor where publishing fell behind and messages wait for each other.
func (c *Calibration) addStalls(r Run, database sim.Times) error {
	if len(r.Result.Faults) > 0 || r.Result.Backlog != nil || fellBehind(r.Result) {
		return nil
	}
	waits := longestWaits{}
	if err := waits.add(r.Result, "acceptance", seconds(r.Result.Latency.Confirm.P50)); err != nil {
		return err
	}
	if !workVaries(r.Profile) && r.Profile.Workers.PoolSize == 0 { // else the longest had much to do, or waited for a connection
		if err := waits.add(r.Result, "service", seconds(meanWork(r.Profile))+database[len(database)/2]); err != nil {
			return err
		}
	}
	logged := time.Duration(0)
	for end, wait := range waits {
		logged = max(logged, end)
		c.Stalls.Lengths = append(c.Stalls.Lengths, wait)
	}
	c.logged += logged
	return nil
}

// confirmedShare is the share of the offered messages that is confirmed in time if publishing keeps up.
const confirmedShare = 0.95

// fellBehind reports whether clearly fewer messages were confirmed than offered.
func fellBehind(r *result.Result) bool {
	offered, confirmed := r.Rates.Offered, r.Rates.Confirmed
	return offered != nil && confirmed != nil && *confirmed < confirmedShare**offered
}

// atWork is the least share of the time in which servers are taken to do something: a wait can be longer than an interval.
const atWork = 0.1

// countStalls completes what all runs tell of stalls.
func (c *Calibration) countStalls() {
	n := time.Duration(len(c.Stalls.Lengths))
	if n == 0 {
		return
	}
	slices.Sort(c.Stalls.Lengths) // they come from maps, which have no order, and a plan can be repeated
	c.Stalls.Between = max(c.logged/n-c.Stalls.Lengths.Mean(), time.Duration(atWork*float64(c.logged))/n)
	usual := c.Database[len(c.Database)/2]
	if i := slices.IndexFunc(c.Database, func(d time.Duration) bool { return d > held*usual }); i > 0 {
		c.between = c.Database[:i]
	}
}

// longestWaits has the longest wait of each interval of a run's logs, by its end.
type longestWaits map[time.Duration]time.Duration

// add takes in the longest times of a log, less what is usual.
func (w longestWaits) add(r *result.Result, name string, usual time.Duration) error {
	f, err := os.Open(latencyLog(r, name))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // read only: nothing to lose
	_, err = latency.ReadIntervals(name, f, []float64{1}, func(end time.Duration, longest []time.Duration) {
		if len(longest) > 0 {
			w[end] = max(w[end], longest[0]-usual)
		}
	})
	return err
}

func latencyLog(r *result.Result, name string) string {
	return filepath.Join(r.Dir, result.DirLatency, name+".hlog")
}
