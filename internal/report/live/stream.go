package live

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"spillway/internal/observe/livefeed"
	"spillway/internal/result"
)

const (
	// maxStreams limits the event streams of one run. It allows a few people with a few tabs each.
	maxStreams = 32
	// defaultWriteTimeout is how long a browser may stall a write before it is disconnected. One
	// that was only suspended reconnects and gets the full history.
	defaultWriteTimeout = 10 * time.Second
	// reconnectDelay is how long a browser waits before it reconnects.
	reconnectDelay = time.Second
)

// reader tracks what one browser has received. The zero value has received nothing.
type reader struct {
	stateVersion int // the Page.stateVersion that it has
	steps        cursor
	tabled       *result.Result // the Page.tabled that it has
}

// update is the JSON of one event: the changes that a browser has not received.
type update struct {
	State *state          `json:"state,omitempty"` // in full; omitted if unchanged
	From  int             `json:"from"`            // Steps replaces the browser's steps from this index
	Steps []livefeed.Step `json:"steps,omitempty"`

	Tables *tables `json:"tables,omitempty"` // omitted if unchanged; send makes them from tabled

	tabled  *result.Result  // nil if unchanged
	changed <-chan struct{} // closed at the next change
}

// updateFor returns what a reader has not received yet, and records it as received.
func (p *Page) updateFor(r *reader) update {
	p.mu.Lock()
	defer p.mu.Unlock()
	next := update{changed: p.changed}
	if r.stateVersion != p.stateVersion {
		latest := p.state // a shallow copy is enough: its slices are copy-on-write
		next.State = &latest
		r.stateVersion = p.stateVersion
	}
	if r.tabled != p.tabled {
		next.tabled = p.tabled
		r.tabled = p.tabled
	}
	next.From, next.Steps, r.steps = p.history.stepsSince(r.steps)
	return next
}

// streamEvents sends updates to one browser until the run ends or the browser disconnects.
func (p *Page) streamEvents(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/event-stream")
	control := http.NewResponseController(w)
	fmt.Fprintf(w, "retry: %d\n\n", reconnectDelay.Milliseconds())
	var received reader
	for {
		next := p.updateFor(&received)
		if err := next.send(w, control, p.writeTimeout); err != nil {
			return // the browser has disconnected
		}
		if next.State != nil && next.State.End != nil {
			return
		}
		select {
		case <-next.changed:
		case <-r.Context().Done():
			return
		}
	}
}

// send writes the update as one server-sent event (WHATWG HTML, 9.2). The JSON has no line breaks,
// so it fits on one data line.
func (u update) send(w http.ResponseWriter, control *http.ResponseController, timeout time.Duration) error {
	if u.tabled != nil {
		u.Tables = tablesOf(u.tabled) // here, where it delays neither the run nor another browser
	}
	data, err := json.Marshal(u)
	if err != nil {
		return fmt.Errorf("event: %w", err)
	}
	if err := control.SetWriteDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	if _, err := fmt.Fprintf(w, "data: %s\n\n", data); err != nil {
		return err
	}
	return control.Flush()
}
