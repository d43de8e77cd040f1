package inventory

import (
	"encoding/json"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"

	"spillway/internal/envelope"
	"spillway/internal/measure/sparse"
	"spillway/internal/profile"
)

// keyHeader names the header of a call's idempotency key, whose value is taken as it is. A key that had its effect has no other.
const keyHeader = "Idempotency-Key"

// service is one on the other side of an HTTP call, as bad as real ones: it takes its time, has too many requests, is down, and now and then
// does what it was asked to and says that it failed. It keeps a record of every effect it had, which is the truth about them: whoever
// called it may not know.
type service struct {
	settings profile.Remote
	server   *http.Server
	address  string

	run string // whose messages it is called for

	mu      sync.Mutex           // guards all below
	calls   int64                // with every answer
	own     sparse.Table[record] // of the run's messages, by sequence
	keys    map[string]bool      // of other calls, that had their effect
	effects map[string]int64     // of other messages, by their ids
}

// record is what the service knows of a message of the run. Its idempotency key is its id.
type record struct {
	effects uint32
	keyed   bool // one of them came with the key
}

const (
	// bodyBytes is above what any profile can ask for, a MiB of body.
	bodyBytes     = 2 << 20
	headerTimeout = 10 * time.Second
)

// startService starts a service on a free port of the loopback interface.
func startService(s profile.Remote, run string) (*service, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0") //nolint:noctx // it does not wait
	if err != nil {
		return nil, err
	}
	r := &service{settings: s, run: run, address: listener.Addr().String(), keys: map[string]bool{}, effects: map[string]int64{}}
	r.server = &http.Server{Handler: r, ReadHeaderTimeout: headerTimeout}
	go func() { _ = r.server.Serve(listener) }() // until Close
	return r, nil
}

// URL returns where to post.
func (r *service) URL() string { return "http://" + r.address + "/" }

// Close ends the service at once.
func (r *service) Close() error { return r.server.Close() }

// ServeHTTP implements http.Handler.
func (r *service) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	id, err := messageID(q.Body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	work := time.NewTimer(r.settings.Time) // it goes on when its caller has given up, as a real one would
	<-work.C
	w.WriteHeader(r.take(id, q.Header.Get(keyHeader), rand.Float64()))
}

var errNoID = errors.New("the order has no id")

func messageID(body io.Reader) (string, error) {
	var order struct {
		ID string `json:"id"`
	}
	if err := json.NewDecoder(io.LimitReader(body, bodyBytes)).Decode(&order); err != nil {
		return "", err
	}
	if order.ID == "" {
		return "", errNoID
	}
	return order.ID, nil
}

// take has the effect, unless the draw, uniform in [0, 1), says otherwise, and returns the status of the answer.
func (r *service) take(id, key string, draw float64) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.calls++
	s := &r.settings
	switch {
	case draw < s.Busy:
		return http.StatusTooManyRequests
	case draw < s.Busy+s.Down:
		return http.StatusServiceUnavailable
	}
	r.have(id, key)
	if draw < s.Busy+s.Down+s.Unclear {
		return http.StatusInternalServerError
	}
	return http.StatusOK
}

// have has the effect, unless a call with the same key had it. What it keeps of the run's own messages hardly grows with their number.
func (r *service) have(id, key string) {
	if seq := envelope.Sequence(r.run, &envelope.Headers{Seq: envelope.NoSeq}, id); seq != envelope.NoSeq && (key == "" || key == strconv.Quote(id)) {
		known := r.own.At(seq)
		if key == "" || !known.keyed {
			known.effects++
		}
		known.keyed = known.keyed || key != ""
		r.own.Set(seq, known)
		return
	}
	if key == "" || !r.keys[key] {
		r.effects[id]++
	}
	if key != "" {
		r.keys[key] = true
	}
}

// Record returns how many calls came, and calls each for every message that had an effect, with how many. Of the ids of the run's own messages it knows all
// but their time.
func (r *service) Record(each func(messageID string, effects int64)) (calls int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for seq, known := range r.own.All() {
		each(envelope.Identity{Run: r.run, Seq: seq}.MessageID(time.Unix(0, 0)), int64(known.effects))
	}
	for id, n := range r.effects {
		each(id, n)
	}
	return r.calls
}
