//go:build all

package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"spillway/internal/envelope"
	"spillway/internal/testutil/must"
)

// logLine matches what the framework examples print about a message: see examples/README.md.
var logLine = regexp.MustCompile(`(?m)^(\d{4}-\S+) (delivered|applied|duplicate|failed|parked) ([0-9a-f-]{36})`)

// serviceLog is a run as the service's own log has it. It uses nothing that spillway observed.
type serviceLog struct {
	deliveries int64
	returns    []time.Duration // deliveries after a message's first, on the run's clock
	applied    int64           // messages that took effect
	parked     int64           // messages that were parked, and never applied
	oldest     time.Duration   // the longest time from due to applied or parked
}

// loadStart is the time of the first message on a run's clock.
const loadStart = 500 * time.Millisecond

func readServiceLog(t *testing.T, dir string) (log serviceLog) {
	t.Helper()
	text := must.Get(os.ReadFile(filepath.Join(dir, "service-1.log")))(t)
	delivered, outcome := map[string]bool{}, map[string]string{}
	var zero time.Time
	var returns []time.Time
	for _, line := range logLine.FindAllStringSubmatch(string(text), -1) {
		at, event, id := must.Get(time.Parse(time.RFC3339Nano, line[1]))(t), line[2], line[3]
		if _, seq, _ := envelope.ParseMessageID(id); seq == 0 {
			zero = dueTime(t, id).Add(-loadStart)
		}
		switch {
		case event == "delivered":
			log.deliveries++
			if delivered[id] {
				returns = append(returns, at)
			}
			delivered[id] = true
		case event != "failed" && outcome[id] == "": // "duplicate" is first if the process was killed between commit and log
			outcome[id] = event
			log.oldest = max(log.oldest, at.Sub(dueTime(t, id)))
		}
	}
	for _, at := range returns {
		log.returns = append(log.returns, at.Sub(zero))
	}
	for _, event := range outcome {
		if event == "parked" {
			log.parked++
		} else {
			log.applied++
		}
	}
	return log
}

// dueTime returns the time in a message id, a UUID of version 7.
func dueTime(t *testing.T, id string) time.Time {
	t.Helper()
	return time.UnixMilli(must.Get(strconv.ParseInt(strings.ReplaceAll(id[:13], "-", ""), 16, 64))(t))
}

// peakReturns returns the highest rate of returns in one bin. A positive margin widens each bin on
// both sides, and a negative one narrows it.
func (l serviceLog) peakReturns(bin, margin time.Duration) float64 {
	peak, end := 0, time.Duration(0)
	for _, at := range l.returns {
		end = max(end, at)
	}
	for from := time.Duration(0); from <= end; from += bin {
		n := 0
		for _, at := range l.returns {
			if at >= from-margin && at < from+bin+margin {
				n++
			}
		}
		peak = max(peak, n)
	}
	return float64(peak) / bin.Seconds()
}
