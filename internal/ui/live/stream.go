package live

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"
)

const (
	// browsersAtOnce bounds the streams of one run: some people with some tabs each.
	browsersAtOnce = 32
	// writeTimeout is how long a browser may leave unread what it was sent before it is taken for gone. One that was merely
	// asleep connects again, and gets the whole run.
	writeTimeout = 10 * time.Second
	// reconnect is how long a browser waits before it connects again.
	reconnect = time.Second
)

// reader says what one browser has. The zero value has nothing.
type reader struct {
	changes int
	steps   cursor
}

// update is what a browser lacks, and the JSON of an event.
type update struct {
	State *state `json:"state,omitempty"` // as a whole; left out when the browser has the latest
	From  int    `json:"from"`            // the number of the first of Steps: what the browser has from there on is replaced
	Steps []Step `json:"steps,omitempty"`

	changed <-chan struct{} // closed when there is more
}

// since returns the news for a reader, and moves it on.
func (p *Page) since(r *reader) update {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := update{changed: p.changed}
	if r.changes != p.changes {
		latest := p.state // its slices are replaced, never written to
		n.State, r.changes = &latest, p.changes
	}
	n.From, n.Steps, r.steps = p.history.since(r.steps)
	return n
}

// stream serves the page's news to one browser until the run is over or the browser gone.
func (p *Page) stream(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/event-stream")
	control := http.NewResponseController(w)
	fmt.Fprintf(w, "retry: %d\n\n", reconnect.Milliseconds())
	var has reader
	for {
		n := p.since(&has)
		if err := n.send(w, control, p.unread); err != nil {
			return // a browser that is gone has no use for the reason
		}
		if n.State != nil && n.State.End != nil {
			return
		}
		select {
		case <-n.changed:
		case <-r.Context().Done():
			return
		}
	}
}

// send writes the news as one server-sent event (WHATWG HTML, 9.2), within a time. JSON has no line breaks, so one data line holds it.
func (n update) send(w http.ResponseWriter, control *http.ResponseController, within time.Duration) error {
	data, err := json.Marshal(n)
	if err != nil {
		return fmt.Errorf("event: %w", err)
	}
	if err := control.SetWriteDeadline(time.Now().Add(within)); err != nil {
		return err
	}
	if _, err := fmt.Fprintf(w, "data: %s\n\n", data); err != nil {
		return err
	}
	return control.Flush()
}
