package wiretap

import (
	"io"
	"slices"
	"sync"

	"spillway/internal/broker/rabbit/frame"
)

// responses is a stage between the relay and the service's socket, on a connection with a Shortener. It matches
// the broker's responses to the declares and binds of the service, and removes those that only the proxy asked for.
type responses struct {
	dst io.Writer

	buffer []byte // the start of a frame
	opaque bool   // the rest cannot be parsed

	mu      sync.Mutex           // guards all below
	awaited map[uint16][]request // by channel, in order
	failed  map[uint16]bool      // channels that the broker has closed; it discards their frames
	ended   bool                 // no more responses will be seen
}

// request is a declare or bind that awaits its response.
type request struct {
	done   func() // may be nil
	hidden bool   // the service expects no response
}

func newResponses(dst io.Writer) *responses {
	return &responses{dst: dst, awaited: map[uint16][]request{}, failed: map[uint16]bool{}}
}

// await is given each declare and bind before it is forwarded. Unless done is nil, it makes the broker respond
// despite no-wait, and calls done once the broker has responded or never will.
func (r *responses) await(f *frame.Frame, m *frame.Method, done func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch q := (request{done: done, hidden: m.NoWait}); {
	case r.ended || r.failed[f.Channel]:
		q.finish()
	case done != nil || !m.NoWait:
		f.ClearNoWait()
		r.awaited[f.Channel] = append(r.awaited[f.Channel], q)
	}
}

func (q request) finish() {
	if q.done != nil {
		q.done()
	}
}

// opening is given each channel.open before it is forwarded.
func (r *responses) opening(channel uint16) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.failed, channel)
	r.abandon(channel)
}

// Write passes on the complete frames, and keeps the rest for the next call.
func (r *responses) Write(p []byte) (int, error) {
	r.buffer = append(r.buffer, p...)
	ready := r.scan()
	if ready == 0 {
		return len(p), nil
	}
	_, err := r.dst.Write(r.buffer[:ready])
	r.buffer = r.buffer[:copy(r.buffer, r.buffer[ready:])]
	return len(p), err
}

// scan removes the hidden responses from the buffer, and returns how many of its bytes may be passed on.
func (r *responses) scan() (ready int) {
	for !r.opaque && ready < len(r.buffer) {
		var f frame.Frame
		complete, err := split(&f, r.buffer[ready:])
		switch {
		case err != nil || r.buffer[ready] > frame.TypeHeartbeat: // TLS and protocol headers start with higher bytes
			r.opaque = true
			r.end()
		case !complete:
			return ready
		case f.Type == frame.TypeMethod && r.method(&f):
			r.buffer = slices.Delete(r.buffer, ready, ready+f.Size)
		default:
			ready += f.Size
		}
	}
	return len(r.buffer)
}

// method finishes the requests that a method of the broker settles, and reports whether it is to be removed.
func (r *responses) method(f *frame.Frame) (hidden bool) {
	var m frame.Method
	_ = m.Read(f) // only the ID is needed
	switch m.ID {
	case frame.QueueDeclareOk, frame.QueueBindOk, frame.ExchangeBindOk:
		return r.responded(f.Channel)
	case frame.ChannelClose:
		r.fail(f.Channel)
	case frame.ConnectionClose:
		r.end()
	}
	return false
}

func (r *responses) responded(channel uint16) (hidden bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	awaited := r.awaited[channel]
	if len(awaited) == 0 {
		return false
	}
	r.awaited[channel] = awaited[1:]
	awaited[0].finish()
	return awaited[0].hidden
}

func (r *responses) fail(channel uint16) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failed[channel] = true
	r.abandon(channel)
}

// end finishes all requests, also later ones.
func (r *responses) end() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ended = true
	for channel := range r.awaited {
		r.abandon(channel)
	}
}

func (r *responses) abandon(channel uint16) {
	for _, q := range r.awaited[channel] {
		q.finish()
	}
	delete(r.awaited, channel)
}
