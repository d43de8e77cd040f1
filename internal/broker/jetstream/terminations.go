package jetstream

import (
	"encoding/json"
	"slices"
	"sync"

	"spillway/internal/broker/admin"
)

var _ admin.Terminating = (*namespace)(nil)

// terminatedSubject has an advisory for each message that a consumer has given up with +TERM.
const terminatedSubject = "$JS.EVENT.ADVISORY.CONSUMER.MSG_TERMINATED.>"

// serverReasons are the reasons with which the server itself terminates a delivery, when its stream drops the message
// (nats-server, consumer.go).
var serverReasons = []string{"Message deleted by stream limits", "Unacknowledged message was deleted"}

// place is where a stream has stored a message. A PubAck has this form.
type place struct {
	Stream string `json:"stream"`
	Seq    uint64 `json:"seq"`
}

// terminations tells which messages a service has terminated. An advisory names only a place, so the publishers record
// the places of the watched messages. It is safe for concurrent use.
type terminations struct {
	watch func(messageID string) (seq int64, isWatched bool)

	mu         sync.Mutex        // guards all below
	awaited    map[string]int64  // the watched messages without a PubAck, by reply subject
	places     map[int64][]place // of each watched message; several if it was published again
	terminated map[place]bool
}

// WatchTerminations implements admin.Terminating.
func (ns *namespace) WatchTerminations(watch func(messageID string) (seq int64, isWatched bool)) (wasTerminated func(seq int64) bool) {
	t := &terminations{watch: watch, awaited: map[string]int64{}, places: map[int64][]place{}, terminated: map[place]bool{}}
	ns.driver.scope.terminations.Store(t)
	return t.wasTerminated
}

// publishing notes a publish whose PubAck will come on a reply subject. t may be nil.
func (t *terminations) publishing(messageID, reply string) {
	if t == nil {
		return
	}
	if seq, isWatched := t.watch(messageID); isWatched {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.awaited[reply] = seq
	}
}

// replied notes the reply to a publish. t may be nil.
func (t *terminations) replied(reply string, pubAck []byte) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	seq, isWatched := t.awaited[reply]
	delete(t.awaited, reply)
	var stored place
	if isWatched && json.Unmarshal(pubAck, &stored) == nil {
		t.places[seq] = append(t.places[seq], stored)
	}
}

// advised notes an advisory of terminatedSubject. t may be nil.
func (t *terminations) advised(advisory []byte) {
	var a struct {
		streamMessage
		Reason string `json:"reason"`
	}
	if t == nil || json.Unmarshal(advisory, &a) != nil || slices.Contains(serverReasons, a.Reason) {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.terminated[place{a.Stream, a.Seq}] = true
}

func (t *terminations) wasTerminated(seq int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.ContainsFunc(t.places[seq], func(p place) bool { return t.terminated[p] })
}
