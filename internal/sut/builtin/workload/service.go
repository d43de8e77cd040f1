package workload

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strconv"
	"sync"
	"time"

	"spillway/internal/envelope"
	"spillway/internal/observe/standin"
	"spillway/internal/profile"
	"spillway/internal/sys/sparse"
)

// keyHeader is the header that carries a call's idempotency key. Its value is compared verbatim,
// and each key has at most one effect.
const keyHeader = "Idempotency-Key"

// remoteService simulates an unreliable HTTP service: it is slow, rate-limits, is sometimes
// unavailable, and sometimes performs the effect but responds with an error. A caller therefore
// cannot always tell whether its call had an effect, but the service's own record is exact.
type remoteService struct {
	remote *standin.Remote
	server *standin.Server

	run string // id of the run

	mu           sync.Mutex                 // guards all below
	calls        int64                      // number of calls, whatever the response
	runEffects   sparse.Table[effectRecord] // effects of the run's messages, by sequence number
	appliedKeys  map[string]bool            // idempotency keys that had their effect, of calls not in runEffects
	otherEffects map[string]int64           // number of effects by message id, of calls not in runEffects
}

// effectRecord counts the effects of one of the run's messages. The idempotency key is the message id, so
// it need not be stored.
type effectRecord struct {
	effects uint32
	keyed   bool // one of the calls carried the key
}

// maxBodyBytes is above the largest body that a profile can ask for, 1 MiB.
const maxBodyBytes = 2 << 20

// startRemoteService starts a remoteService on a free loopback port.
func startRemoteService(s profile.Remote, run string) (r *remoteService, err error) {
	r = &remoteService{remote: standin.NewRemote(s, 0), run: run, appliedKeys: map[string]bool{}, otherEffects: map[string]int64{}}
	if r.server, err = standin.Serve(r); err != nil {
		return nil, err
	}
	return r, nil
}

// URL returns the URL to post to.
func (r *remoteService) URL() string { return r.server.URL + "/" }

// Close stops the server immediately.
func (r *remoteService) Close() error { return r.server.Close() }

// ServeHTTP implements http.Handler. It takes the configured time, then responds with a random
// outcome.
func (r *remoteService) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	id, err := messageID(req.Body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	status, hasEffect := r.remote.Process()
	r.record(id, req.Header.Get(keyHeader), hasEffect)
	w.WriteHeader(status)
}

var errNoID = errors.New("the order has no id")

func messageID(body io.Reader) (string, error) {
	var order struct {
		ID string `json:"id"`
	}
	if err := json.NewDecoder(io.LimitReader(body, maxBodyBytes)).Decode(&order); err != nil {
		return "", err
	}
	if order.ID == "" {
		return "", errNoID
	}
	return order.ID, nil
}

// record counts a call, and applies its effect if it has one.
func (r *remoteService) record(id, key string, hasEffect bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.calls++
	if hasEffect {
		r.apply(id, key)
	}
}

// apply performs the effect, unless a call with the same key already has. The run's own messages
// are stored compactly, by sequence number.
func (r *remoteService) apply(id, key string) {
	seq := envelope.Sequence(r.run, &envelope.Headers{Seq: envelope.NoSeq}, id) // from the id alone
	if seq != envelope.NoSeq && isImpliedKey(key, id) {
		rec := r.runEffects.At(seq)
		if key == "" || !rec.keyed {
			rec.effects++
		}
		rec.keyed = rec.keyed || key != ""
		r.runEffects.Set(seq, rec)
		return
	}
	if key == "" || !r.appliedKeys[key] {
		r.otherEffects[id]++
	}
	if key != "" {
		r.appliedKeys[key] = true
	}
}

// isImpliedKey reports whether key need not be stored, because it is absent or follows from id.
func isImpliedKey(key, id string) bool { return key == "" || key == strconv.Quote(id) }

// EachEffect calls the given function for every message that had effects, with their number. It returns
// how many HTTP calls the service received. The ids of the run's own messages are rebuilt without
// their timestamp.
func (r *remoteService) EachEffect(each func(messageID string, effects int64)) (calls int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for seq, rec := range r.runEffects.All() {
		each(envelope.Identity{Run: r.run, Seq: seq}.MessageID(time.Unix(0, 0)), int64(rec.effects))
	}
	for id, n := range r.otherEffects {
		each(id, n)
	}
	return r.calls
}
