// Package live shows a run in a browser while it goes on.
//
// A Page keeps what there is to see: the run's name, phase, faults and words, its steps, and at last its result. Whoever runs
// the experiment writes to it and never waits: each call holds a lock for some instructions. A Server serves it, and each
// browser takes from it what it lacks, at its own pace (see stream.go): one that connects late gets the whole run, one that
// is slow gets fewer and longer messages, and one that is gone is forgotten.
//
// Whoever has the address that is printed may see the page and stop the run: it holds a random token, new for each run. So
// there is no login, and the address works through an SSH tunnel. The price: there is no TLS, so a page that is served to other
// machines shows its token to the network between.
//
// The page measures nothing. Its figures are those that ledger, probe and latency recorders have anyway.
package live

import (
	"slices"
	"strings"
	"sync"
	"time"

	"spillway/internal/result"
)

// StepsPerSecond is how many steps a run adds: enough to look alive, and more than a person reads.
const StepsPerSecond = 2

const (
	// maxWords bounds the lines that are kept: what a run says, and a hundred lines of trouble. The oldest go first.
	maxWords = 200
	// maxLine bounds each of them, in bytes: a long error of a server.
	maxLine = 1000
)

// Run is what is known of a run when its load begins.
type Run struct {
	ID             string            `json:"id"`
	Name           string            `json:"name"`
	Labels         map[string]string `json:"labels"`
	StartSeconds   float64           `json:"start_seconds"`   // when the first message is due, on the run's clock
	PlannedSeconds float64           `json:"planned_seconds"` // warm-up and load
	DrainSeconds   float64           `json:"drain_seconds"`   // the longest that the drain may take
	Tiers          []string          `json:"tiers"`
}

// Fault is a window of a fault, on the run's clock.
type Fault struct {
	Kind         string   `json:"kind"`
	StartSeconds float64  `json:"start_seconds"`
	EndSeconds   *float64 `json:"end_seconds"` // null while it lasts
}

// End is what came of a run.
type End struct {
	Result   *result.Result `json:"result"`   // null when there is none
	Sentence string         `json:"sentence"` // the most important thing about it
	Error    string         `json:"error"`    // why there is none
	Folder   string         `json:"folder"`   // absolute, with the run's files
	Report   string         `json:"report"`   // the same, of the report; "" without one
}

// state is all but the steps: it changes rarely and is small, so a browser gets it as a whole.
type state struct {
	Run      *Run     `json:"run"` // null while the run gets ready
	Phase    string   `json:"phase"`
	Stopping bool     `json:"stopping"`
	Faults   []Fault  `json:"faults"`
	Words    []string `json:"words"`
	End      *End     `json:"end"` // null while it goes on

	Measures []result.Measure `json:"measures"` // the four that lead the page
}

// Page is one run as browsers see it. It is safe for concurrent use; call NewPage. A nil Page shows nothing, and takes
// everything that a run tells it.
type Page struct {
	unread time.Duration // how long a browser may leave what it was sent; never changed once the page is served

	mu      sync.Mutex // guards all below
	state   state
	changes int // of state
	history history
	changed chan struct{} // closed, and replaced, at each change
}

// NewPage returns the page of a run that gets ready.
func NewPage() *Page {
	return &Page{unread: writeTimeout, state: state{Faults: []Fault{}, Words: []string{}, Measures: result.Measures()}, changes: 1, changed: make(chan struct{})}
}

// Begin tells what is known of the run when its load begins.
func (p *Page) Begin(r Run) { p.change(func(s *state) { s.Run = &r }) }

// Enter tells the phase that begins.
func (p *Page) Enter(phase string) { p.change(func(s *state) { s.Phase = phase }) }

// Stopping tells that the run was asked to stop.
func (p *Page) Stopping() { p.change(func(s *state) { s.Stopping = true }) }

// Finish tells what came of the run; nothing follows.
func (p *Page) Finish(e End) { p.change(func(s *state) { s.End = &e }) }

// Fault tells that a fault has begun or is healed, at an offset in seconds on the run's clock.
func (p *Page) Fault(kind string, active bool, at float64) {
	p.change(func(s *state) {
		if active {
			s.Faults = append(slices.Clone(s.Faults), Fault{Kind: kind, StartSeconds: at})
			return
		}
		s.Faults = slices.Clone(s.Faults) // a browser may be getting the former
		for i := range s.Faults {
			if f := &s.Faults[i]; f.Kind == kind && f.EndSeconds == nil {
				f.EndSeconds = &at
				return
			}
		}
	})
}

// Write implements io.Writer for lines of words. It never fails.
func (p *Page) Write(words []byte) (int, error) {
	p.change(func(s *state) {
		lines := slices.Clone(s.Words)
		for line := range strings.Lines(string(words)) {
			line = strings.TrimSuffix(line, "\n")
			lines = append(lines, strings.ToValidUTF8(line[:min(len(line), maxLine)], ""))
		}
		s.Words = lines[max(0, len(lines)-maxWords):]
	})
	return len(words), nil
}

// Add takes the next step of the run.
func (p *Page) Add(s Step) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.history.add(s)
	p.tell()
}

func (p *Page) change(f func(*state)) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	f(&p.state)
	p.changes++
	p.tell()
}

// tell wakes everybody who waits for news; mu is held.
func (p *Page) tell() {
	close(p.changed)
	p.changed = make(chan struct{})
}
