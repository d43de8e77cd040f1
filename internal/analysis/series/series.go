// Package series has what the commands with several runs share: their progress, the estimate of the
// time that is left, and the command that they suggest next. Each of search, sweep, compare and
// drill chooses its own runs.
package series

import (
	"slices"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// Next is a command to run after an answer, and the reason. The zero value is none.
type Next struct {
	Why     string `json:"why"`
	Command string `json:"command"` // quoted for a POSIX shell
}

// Reused counts the runs of an answer that an earlier command has made. The zero value is none.
type Reused struct {
	Runs    int    `json:"runs"`
	Unknown string `json:"unknown,omitempty"` // "code" or "servers", if spillway could not tell whether that is the same
}

// Text returns the words that follow "Reused", or "".
func (r Reused) Text() string {
	if r.Runs == 0 {
		return ""
	}
	text := result.RunsText(r.Runs) + " of an earlier command"
	if r.Unknown != "" {
		text += ", whose " + r.Unknown + " may differ"
	}
	return text
}

// Reporter receives the progress of a series. Its zero value discards it.
type Reporter struct {
	// Progress is called before each run. done and total count runs, and left is the estimate for
	// this run and all later ones.
	Progress func(step string, done, total int, left time.Duration)
	// Log is called for other events.
	Log func(format string, args ...any)
}

// Announce calls Progress, if it is set.
func (r Reporter) Announce(step string, done, total int, left time.Duration) {
	if r.Progress != nil {
		r.Progress(step, done, total, left)
	}
}

// Logf calls Log, if it is set.
func (r Reporter) Logf(format string, args ...any) {
	if r.Log != nil {
		r.Log(format, args...)
	}
}

// LoadTime returns how long a profile offers load, including its warm-up.
func LoadTime(p *profile.Profile) time.Duration { return p.Load.Warmup + p.Load.Duration }

// DefaultOverhead is the usual time for provisioning, draining an empty queue and the audit.
const DefaultOverhead = 5 * time.Second

// Overheads holds the time that each finished run took beyond its load. A later run is expected to
// take its own load plus such an overhead.
type Overheads []time.Duration

// Add records a run.
func (o *Overheads) Add(load, took time.Duration) { *o = append(*o, max(0, took-load)) }

// Mean returns the mean overhead, or assumed before the first run. It suits runs of one kind.
func (o Overheads) Mean(assumed time.Duration) time.Duration {
	if len(o) == 0 {
		return assumed
	}
	var sum time.Duration
	for _, overhead := range o {
		sum += overhead
	}
	return sum / time.Duration(len(o))
}

// Median returns the lower median, or assumed before the first run. It suits runs that differ, where
// the long drain of one says nothing about the others.
func (o Overheads) Median(assumed time.Duration) time.Duration {
	if len(o) == 0 {
		return assumed
	}
	return slices.Sorted(slices.Values(o))[(len(o)-1)/2]
}

// Damped returns an estimate that does not jump. It starts at assumed, and after each run moves towards the Median
// so far by at most a factor of 1.5. From 4 s, a median of 20 s gives 6 s, 9 s, 13.5 s and then 20 s.
func (o Overheads) Damped(assumed time.Duration) time.Duration {
	damped := assumed
	for i := range o {
		damped = min(max(o[:i+1].Median(assumed), damped*2/3), damped*3/2)
	}
	return damped
}

// Max returns the longest overhead, or assumed before the first run.
func (o Overheads) Max(assumed time.Duration) time.Duration {
	if len(o) == 0 {
		return assumed
	}
	return slices.Max(o)
}
