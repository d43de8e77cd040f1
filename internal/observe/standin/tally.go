// Package standin has the servers that stand in for what a user's service calls: an HTTP [Dependency] and
// a [Mail] server. Each counts the effects of the run's messages in a [Tally].
//
// Invariant: a stand-in listens on loopback, opens no connection, and keeps only hashes of what it receives.
package standin

import (
	"hash/maphash"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/validate/effects"
)

// MaxBytes is how much of a request body or a mail is read. The rest is discarded.
const MaxBytes = 10 << 20

// maxRemembered is the number of effects of one message with which a further one is compared.
const maxRemembered = 256

// Tally counts effects by message. It is safe for concurrent use.
type Tally struct {
	seed maphash.Seed
	find atomic.Pointer[Finder]

	mu       sync.Mutex // guards all below
	messages map[int64]*record
	keys     map[uint64]int64 // the first message of each idempotency key
	arrivals []Arrival
	totals   Totals
	most     int // the highest number of effects of a message
}

// Finder returns the messages that a text names; see attribution.Names.FindEncoded.
type Finder func(text string) (seqs []int64, tooLarge bool)

// Arrival is one effect of a message.
type Arrival struct {
	Seq int64
	At  time.Time
}

// Totals counts requests or mails.
type Totals struct {
	Named    int64 // those that name a message of the run
	Unnamed  int64
	Absorbed int64 // those of Named that were no further effect
	TooLarge int64 // those, named or not, that exceed MaxBytes
	Reads    int64 // requests with a safe method, such as GET; no other count has them
}

// HasOnlyReads reports whether the service uses the stand-in, but not for effects.
func (t Totals) HasOnlyReads() bool { return t.Reads > 0 && t.Named+t.Unnamed == 0 }

type record struct {
	effects.Count
	effects []effect
}

// effect has the hashes of a request or a mail.
type effect struct {
	content  uint64
	identity uint64 // equal for requests that a real receiver would perform only once; 0 if it could not tell
	key      uint64 // the idempotency key, if a call is ignored when another message has used that key; otherwise 0
	keyed    bool   // it has an idempotency key or a Message-ID
}

func newTally() *Tally {
	return &Tally{seed: maphash.MakeSeed(), messages: map[int64]*record{}, keys: map[uint64]int64{}}
}

// Watch starts to count. What came earlier is part of the service's start-up.
func (t *Tally) Watch(find Finder) { t.find.Store(&find) }

// hash never returns 0, which an effect uses for "none".
func (t *Tally) hash(text string) uint64 { return maphash.String(t.seed, text) | 1 }

// add counts an effect for each message that text names, and returns these. If another message has used
// its key, it counts none, and returns that message.
func (t *Tally) add(text string, e effect, tooLarge bool) []int64 {
	find := t.find.Load()
	if find == nil {
		return nil
	}
	seqs, expandsBeyond := (*find)(text)
	t.mu.Lock()
	defer t.mu.Unlock()
	if tooLarge || expandsBeyond {
		t.totals.TooLarge++
	}
	if len(seqs) == 0 {
		t.totals.Unnamed++
		return nil
	}
	t.totals.Named++
	first, used := t.keys[e.key]
	if !used && e.key != 0 {
		t.keys[e.key] = seqs[0]
	}
	taken := used && !slices.Contains(seqs, first)
	before := len(t.arrivals)
	for _, seq := range seqs {
		if t.messages[seq] == nil {
			t.messages[seq] = &record{}
		}
		if taken {
			t.messages[seq].KeyTaken = true
		} else if t.messages[seq].add(e) {
			t.arrivals = append(t.arrivals, Arrival{seq, time.Now()})
			t.most = max(t.most, t.messages[seq].Effects)
		}
	}
	if len(t.arrivals) == before {
		t.totals.Absorbed++
	}
	if taken {
		return []int64{first}
	}
	return seqs
}

// addRead counts a request that has no effect, unless it is part of the service's start-up.
func (t *Tally) addRead() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.find.Load() != nil {
		t.totals.Reads++
	}
}

// add reports whether e is a further effect.
func (r *record) add(e effect) bool {
	if e.identity != 0 && slices.ContainsFunc(r.effects, func(other effect) bool { return other.identity == e.identity }) {
		return false
	}
	r.Effects++
	if r.Repeats == 0 {
		r.Keyed = e.keyed
	}
	if slices.ContainsFunc(r.effects, func(other effect) bool { return other.content == e.content }) {
		r.Repeats++
	}
	if len(r.effects) < maxRemembered {
		r.effects = append(r.effects, e)
	}
	return true
}

// Count returns the effects of a message.
func (t *Tally) Count(seq int64) effects.Count {
	t.mu.Lock()
	defer t.mu.Unlock()
	if r := t.messages[seq]; r != nil {
		return r.Count
	}
	return effects.Count{}
}

func (t *Tally) mostEffects() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.most
}

// Take returns the effects since the last call.
func (t *Tally) Take() (arrivals []Arrival) {
	t.mu.Lock()
	defer t.mu.Unlock()
	arrivals = t.arrivals
	t.arrivals = nil
	return arrivals
}

// Totals returns what has arrived so far.
func (t *Tally) Totals() Totals {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.totals
}

func listen() (net.Listener, error) {
	return net.Listen("tcp", "127.0.0.1:0") //nolint:noctx // it does not wait
}

// readStart reads r to its end, and returns the first MaxBytes.
func readStart(r io.Reader) (data []byte, tooLarge bool, err error) {
	if data, err = io.ReadAll(io.LimitReader(r, MaxBytes)); err != nil {
		return nil, false, err
	}
	rest, err := io.Copy(io.Discard, r)
	return data, rest > 0, err
}
