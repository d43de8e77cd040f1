package result

import (
	"cmp"
	"fmt"
	"math"
	"slices"
)

// Sessions are the mean numbers of PostgreSQL sessions in each state. They are NaN if the wait events
// are unknown.
type Sessions struct {
	Busy    float64 // in a statement or a transaction
	RowLock float64 // waiting for a row lock
	AnyLock float64 // waiting for a lock of any kind
	Idle    float64 // in a transaction, waiting for their client
	Active  float64 // running, or waiting for the server's own I/O and internal locks

	otherLock string // the most frequent event of the locks that are not on rows
}

// Sessions sums the sessions by their wait events (PostgreSQL manual, "The Cumulative Statistics
// System", wait event types).
func (u *Utilization) Sessions() (s Sessions) {
	if nan := math.NaN(); u == nil || u.DatabaseWaits == nil {
		return Sessions{Busy: nan, RowLock: nan, AnyLock: nan, Idle: nan, Active: nan}
	}
	for _, w := range u.DatabaseWaits {
		s.Busy += w.Sessions
		switch {
		case w.Type == "Lock" && (w.Event == "transactionid" || w.Event == "tuple"):
			s.AnyLock += w.Sessions
			s.RowLock += w.Sessions
		case w.Type == "Lock":
			s.AnyLock += w.Sessions
			s.otherLock = cmp.Or(s.otherLock, w.Event)
		case w.Event == "ClientRead":
			s.Idle += w.Sessions
		case slices.Contains([]string{"CPU", "IO", "LWLock"}, w.Type):
			s.Active += w.Sessions
		}
	}
	return s
}

// LockContended reports whether a session nearly always waits for a lock, and most do that could: one
// of them holds it.
func (s Sessions) LockContended() bool {
	const nearlyAlways = 0.8
	return s.AnyLock >= nearlyAlways && s.AnyLock >= (s.Busy-1)/2
}

// Lock returns the bottleneck's name for the lock that most sessions wait for, and a clause on them.
func (s Sessions) Lock() (name, clause string) {
	name = BottleneckRowLock
	kind := "a row lock"
	if s.RowLock < s.AnyLock/2 {
		kinds := map[string]string{"advisory": "an advisory lock", "relation": "a table lock", "extend": "the lock that extends a table"}
		name = BottleneckLock
		kind = cmp.Or(kinds[s.otherLock], "a lock of type "+s.otherLock)
	}
	return name, fmt.Sprintf("%s of %s busy database sessions wait for %s", NumberText(s.AnyLock), NumberText(s.Busy), kind)
}

// DatabaseContended reports whether most sessions were active, and at least one per CPU. A remote
// server's number of CPUs is unknown, so a typical one is assumed.
func (r *Result) DatabaseContended() bool {
	const assumedCPUs = 8
	cpus := assumedCPUs
	s := r.Utilization.Sessions()
	if e := &r.Environment; e.Colocated {
		cpus = max(2, e.Host.CPUs)
	}
	return s.Active >= float64(cpus) && s.Active >= s.Busy/2
}
