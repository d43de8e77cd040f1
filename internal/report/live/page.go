// Package live shows a run in a browser while it is in progress.
//
// A Page holds the run's name, phase, faults, log lines and steps (samples over time), and finally
// its result. The run writes to it without blocking, apart from a briefly held mutex. A Server
// serves it, and each browser receives updates at its own pace (see stream.go): a late one gets the
// full history, a slow one gets fewer and larger events, and a disconnected one is dropped.
//
// The printed URL contains a random token, new for each run, which allows viewing the page and
// stopping the run. So there is no login, and the URL works through an SSH tunnel. There is no TLS
// either: serving the page to other machines exposes the token to the network.
//
// The page measures nothing. Its numbers come from the run's ledger, probe and latency recorders.
package live

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"

	"spillway/internal/observe/livefeed"
	"spillway/internal/result"
)

const (
	// maxLogLines fits a run's normal output and a hundred errors. The oldest lines are dropped
	// first.
	maxLogLines = 200
	// maxLineBytes fits a long server error.
	maxLineBytes = 1000
)

// Fault is the period in which a fault was active, in seconds since the start of the run.
type Fault struct {
	Kind         string   `json:"kind"`
	Name         string   `json:"name"` // see result.FaultName
	StartSeconds float64  `json:"start_seconds"`
	EndSeconds   *float64 `json:"end_seconds"` // null while the fault is active
}

// End is the outcome of a run.
type End struct {
	Result *result.Result `json:"result"` // null if the run has no result
	Lead   Lead           `json:"lead"`   // what the page says of Result; Finish sets it
	Error  string         `json:"error"`  // why there is no result
	Dir    string         `json:"folder"` // absolute path of the run's directory
	Report string         `json:"report"` // absolute path of the report; "" if there is no report
}

// state is everything but the steps. It is small and rarely changes, so it is sent in full.
type state struct {
	Run      *livefeed.Run `json:"run"` // null during setup
	Phase    string        `json:"phase"`
	Stopping bool          `json:"stopping"`
	Faults   []Fault       `json:"faults"`
	Log      []string      `json:"words"`
	End      *End          `json:"end"` // null until the run ends

	Measures []result.Measure `json:"measures"` // the four headline measures
}

// Page is one run as browsers see it. Create it with NewPage. It is safe for concurrent use, and a
// nil Page discards all updates.
type Page struct {
	writeTimeout time.Duration // write timeout per event; constant once the page is served

	mu           sync.Mutex // guards all below
	state        state
	stateVersion int // counts the changes to state, from 1, so that a new reader is behind
	history      history
	tabled       *result.Result // what the tables show: the latest interim result, or the final one; may be nil
	changed      chan struct{}  // closed, and replaced, at each change
}

// NewPage returns the page of a run that has not started.
func NewPage() *Page {
	return &Page{
		writeTimeout: defaultWriteTimeout,
		state:        state{Faults: []Fault{}, Log: []string{}, Measures: result.Measures()},
		stateVersion: 1,
		changed:      make(chan struct{}),
	}
}

// Begin records the start of the load.
func (p *Page) Begin(r livefeed.Run) { p.updateState(func(s *state) { s.Run = &r }) }

// SetPhase records the start of a phase.
func (p *Page) SetPhase(phase string) { p.updateState(func(s *state) { s.Phase = phase }) }

// SetStopping records that the run was asked to stop.
func (p *Page) SetStopping() { p.updateState(func(s *state) { s.Stopping = true }) }

// Finish records the outcome of the run. It is the last update.
func (p *Page) Finish(e End) {
	measures := result.Measures()
	if r := e.Result; r != nil {
		e.Lead = leadOf(r)
		measures = result.Measures(r)
		for i, m := range measures {
			measures[i].Statistic += m.InProduction(r)
		}
	}
	p.updateState(func(s *state) {
		s.End = &e
		s.Measures = measures
		p.tabled = cmp.Or(e.Result, p.tabled)
	})
}

// SetInterim records the classes, queues and thresholds so far.
func (p *Page) SetInterim(r *result.Result) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.tabled = r
	p.wakeStreams()
}

// Fault records the start (if active) or the end of a fault. atSeconds counts from the start of the
// run.
func (p *Page) Fault(kind, class string, active bool, atSeconds float64) {
	name := result.FaultName(kind, class)
	p.updateState(func(s *state) {
		if active {
			s.Faults = append(slices.Clone(s.Faults), Fault{Kind: kind, Name: name, StartSeconds: atSeconds})
			return
		}
		s.Faults = slices.Clone(s.Faults) // a stream may still be encoding the old slice
		for i := range s.Faults {
			if f := &s.Faults[i]; f.Name == name && f.EndSeconds == nil {
				f.EndSeconds = &atSeconds
				return
			}
		}
	})
}

// Write appends log lines. It implements io.Writer and never fails.
func (p *Page) Write(data []byte) (int, error) {
	p.updateState(func(s *state) {
		lines := slices.Clone(s.Log)
		for line := range strings.Lines(string(data)) {
			line = strings.TrimSuffix(line, "\n")
			lines = append(lines, strings.ToValidUTF8(line[:min(len(line), maxLineBytes)], ""))
		}
		s.Log = lines[max(0, len(lines)-maxLogLines):]
	})
	return len(data), nil
}

// Add appends the next step of the run.
func (p *Page) Add(s livefeed.Step) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.history.add(s)
	p.wakeStreams()
}

func (p *Page) updateState(f func(*state)) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	f(&p.state)
	p.stateVersion++
	p.wakeStreams()
}

// wakeStreams wakes all streams. The caller holds mu.
func (p *Page) wakeStreams() {
	close(p.changed)
	p.changed = make(chan struct{})
}
