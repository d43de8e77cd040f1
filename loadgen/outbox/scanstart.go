package outbox

import (
	"sync"
	"time"
)

const (
	// minSweepInterval is the shortest interval between sweeps. A sweep is a claim that scans the table's
	// unsent rows from the beginning, rather than from the scan start.
	minSweepInterval = 250 * time.Millisecond
	// sweepWaitFactor limits the cost of sweeps: the interval after one is at least this multiple of its
	// duration.
	sweepWaitFactor = 20
	// maxSweepInterval caps that interval, and so the delay in finding a row that became visible
	// behind the scan start.
	maxSweepInterval = 10 * time.Second
	// scanSlack is the least time by which the scan start trails the current time. Rows are
	// timestamped at their insert but become visible at their commit, which nearly always follows
	// within this time.
	scanSlack = 200 * time.Millisecond
)

// scanStart is the due time from which claims scan, so that they skip the dead part of the index.
// Until the next vacuum, rows marked as sent leave entries at the index's oldest end, and a claim
// from the beginning visits all of them and their rows: 0.5 s for 200,000 entries, against 0.4 ms
// from the scan start (measured on PostgreSQL 18.6). So claims start at the oldest row of the
// previous claim, and a periodic sweep starts at the beginning.
//
// It is not a cursor on the last published row. A late commit or a crashed relay leaves rows behind
// the scan start, and the next sweep finds them: rows may be delayed, but never skipped. It is safe
// for concurrent use.
type scanStart struct {
	mu        sync.Mutex
	at        time.Time // the scan start, by the server's clock
	nextSweep time.Time // next sweep, by our clock; the zero time means immediately
}

// forClaim returns where to start claiming. If sweep is true, that is the beginning of the table.
func (s *scanStart) forClaim(now time.Time) (from time.Time, sweep bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Before(s.nextSweep) {
		return s.at, false
	}
	s.nextSweep = now.Add(minSweepInterval) // keeps other lanes from sweeping concurrently
	return time.Time{}, true
}

// update moves the scan start to the oldest row of a claim, or to scanSlack before now if that is
// earlier. now is when the claim started, by the server's clock. A sweep may move the scan start in
// either direction; other claims only advance it.
func (s *scanStart) update(sweep bool, rows []row, now time.Time) {
	at := now.Add(-scanSlack)
	for i := range rows {
		if rows[i].due.Before(at) {
			at = rows[i].due
		}
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	if sweep || at.After(s.at) {
		s.at = at
	}
}

// swept schedules the next sweep, given how long the last one took.
func (s *scanStart) swept(now time.Time, took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.nextSweep = now.Add(min(max(minSweepInterval, sweepWaitFactor*took), maxSweepInterval))
}
