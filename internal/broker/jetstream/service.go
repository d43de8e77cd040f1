package jetstream

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// service is what a run has seen of a user's service. It is safe for concurrent use.
type service struct {
	client *adminClient // for the subscriptions only, since a denied one ends its connection
	run    *scope

	mu      sync.Mutex  // guards all below
	conn    *connection // has the subscriptions; nil before the first watch
	refusal string      // the server's last error for a stream or consumer that the service asked for
	// acked has a bit for each stream sequence, by stream and consumer. The server reports only the
	// number of acks above a consumer's ack floor, and a stream with limits keeps acked messages.
	acked      map[[2]string]map[uint64]uint64
	givenUp    map[streamMessage]bool
	missedAcks bool                      // the connection was lost, and with it acked
	consumers  []*jetstream.ConsumerInfo // the last known consumers of the run's messages
}

// streamMessage is how an advisory names a message, such as one that has reached MaxDeliver.
type streamMessage struct {
	Stream   string `json:"stream"`
	Consumer string `json:"consumer"`
	Seq      uint64 `json:"stream_seq"`
}

// watch subscribes unless it has already. On a shared server, scope is the run's, and only refusals
// that name it count. On the service's own it is "", and watch also records acks.
func (s *service) watch(ctx context.Context, scope string) error {
	c, _, err := s.client.open(ctx)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if c == s.conn {
		return nil
	}
	s.conn, s.missedAcks, s.acked = c, s.conn != nil, map[[2]string]map[uint64]uint64{}
	s.givenUp = map[streamMessage]bool{}
	_, err = c.Subscribe("$JS.EVENT.ADVISORY.API", func(m *nats.Msg) { s.onAPICall(m.Data, scope) })
	if err == nil {
		_, err = c.Subscribe(maxDeliveriesSubject+">", func(m *nats.Msg) { s.onGivenUp(m.Data, scope) })
	}
	if err == nil {
		_, err = c.Subscribe(terminatedSubject, func(m *nats.Msg) { s.run.terminations.Load().advised(m.Data) })
	}
	if err == nil && scope == "" {
		_, err = c.Subscribe("$JS.ACK.>", s.onAck)
	}
	if err == nil {
		err = c.FlushTimeout(c.closeTimeout)
	}
	return apiError(c, "watch the service", err)
}

func (s *service) onAPICall(advisory []byte, scope string) {
	var call struct{ Subject, Request, Response string }
	var response struct{ Error *jetstream.APIError }
	if json.Unmarshal(advisory, &call) != nil || json.Unmarshal([]byte(call.Response), &response) != nil || response.Error == nil {
		return
	}
	creates := strings.Contains(call.Subject, ".CREATE.") || strings.Contains(call.Subject, ".UPDATE.")
	if creates && strings.Contains(call.Subject+call.Request, scope) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.refusal = fmt.Sprintf("the server refused the service's request %q with %q", call.Subject, response.Error.Description)
	}
}

func (s *service) onGivenUp(advisory []byte, scope string) {
	var m streamMessage
	if json.Unmarshal(advisory, &m) == nil && strings.HasPrefix(m.Stream, scope) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.givenUp[m] = true
	}
}

// hasGivenUp reports whether an advisory has named a message. s may be nil.
func (s *service) hasGivenUp(info *jetstream.ConsumerInfo, seq uint64) bool {
	if s == nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.givenUp[streamMessage{info.Stream, info.Name, seq}]
}

func (s *service) onAck(m *nats.Msg) {
	meta, err := (&nats.Msg{Reply: m.Subject, Sub: m.Sub}).Metadata()
	settles := len(m.Data) == 0 || slices.ContainsFunc([]string{"+ACK", "+OK", "+NXT", "+TERM"}, func(kind string) bool { return bytes.HasPrefix(m.Data, []byte(kind)) })
	if err != nil || !settles {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	key, seq := [2]string{meta.Stream, meta.Consumer}, meta.Sequence.Stream
	if s.acked[key] == nil {
		s.acked[key] = map[uint64]uint64{}
	}
	s.acked[key][seq/64] |= 1 << (seq % 64)
}

// awaitAcks returns once the acks that the server has had so far are recorded.
func (s *service) awaitAcks(ctx context.Context) error {
	if err := s.watch(ctx, ""); err != nil {
		return err
	}
	c, _, err := s.client.open(ctx)
	if err != nil {
		return err
	}
	recorded := make(chan struct{})
	if err = c.FlushTimeout(c.closeTimeout); err == nil {
		err = c.Barrier(func() { close(recorded) })
	}
	if err != nil {
		return apiError(c, "wait for the service's acks", err)
	}
	select {
	case <-recorded:
	case <-c.closed:
	case <-ctx.Done():
	}
	return ctx.Err()
}

func (s *service) refused() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.refusal
}

// reset forgets a start that has failed.
func (s *service) reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refusal, s.consumers = "", nil
}

// follow returns those of the existing consumers that the service uses. An ephemeral one outlives a
// killed process, so it counts only until another has a client. If there are none, as after a client has
// deleted its consumer, follow returns the last known ones, or else all.
func (s *service) follow(existing []*jetstream.ConsumerInfo) []*jetstream.ConsumerInfo {
	s.mu.Lock()
	defer s.mu.Unlock()
	anyAttached := slices.ContainsFunc(existing, attached)
	used := slices.DeleteFunc(slices.Clone(existing), func(info *jetstream.ConsumerInfo) bool {
		known := slices.ContainsFunc(s.consumers, func(old *jetstream.ConsumerInfo) bool { return old.Name == info.Name })
		wasUsed := known || info.Delivered.Consumer > 0
		isSuperseded := info.Config.Durable == "" && anyAttached
		inUse := wasUsed && !isSuperseded
		return !attached(info) && !inUse
	})
	switch {
	case len(used) > 0:
		s.consumers = nil
		for _, info := range used {
			gone := *info
			gone.NumWaiting, gone.PushBound = 0, false
			s.consumers = append(s.consumers, &gone)
		}
		return used
	case len(s.consumers) > 0:
		return s.consumers
	default:
		return existing
	}
}

// settled reports whether a consumer is done with a message that its stream still has. The ack floor
// also passes a message that has reached MaxDeliver, so it then counts only if nothing else tells.
func (s *service) settled(info *jetstream.ConsumerInfo, retention jetstream.RetentionPolicy, seq uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	limitsDeliveries := info.Config.MaxDeliver > 0 && info.Config.AckPolicy == jetstream.AckExplicitPolicy
	seesEveryAck := !s.missedAcks && info.Config.DeliverPolicy == jetstream.DeliverAllPolicy
	mayBeExhausted := limitsDeliveries && (retention != jetstream.LimitsPolicy || seesEveryAck)
	return (seq <= info.AckFloor.Stream && !mayBeExhausted) || s.sawAck(info, seq)
}

// sawAck reports whether a consumer was seen to settle a message. The caller holds mu.
func (s *service) sawAck(info *jetstream.ConsumerInfo, seq uint64) bool {
	return s.acked[[2]string{info.Stream, info.Name}][seq/64]&(1<<(seq%64)) != 0
}

// countUnacked counts the messages below a sequence, and the further ones, that a consumer was not seen to settle.
func (s *service) countUnacked(info *jetstream.ConsumerInfo, below uint64, further []uint64) (n int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	count := func(seq uint64) {
		if !s.sawAck(info, seq) {
			n++
		}
	}
	for seq := uint64(1); seq < below; seq++ {
		count(seq)
	}
	for _, seq := range further {
		count(seq)
	}
	return n
}

func (s *service) hasMissedAcks() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.missedAcks
}

// attached reports whether a client is waiting for a consumer's messages.
func attached(info *jetstream.ConsumerInfo) bool { return info.NumWaiting > 0 || info.PushBound }

// filtersOf returns a consumer's subjects, which are all if it has no filter.
func filtersOf(info *jetstream.ConsumerInfo, all ...string) []string {
	switch {
	case info.Config.FilterSubject != "":
		return []string{info.Config.FilterSubject}
	case len(info.Config.FilterSubjects) > 0:
		return info.Config.FilterSubjects
	default:
		return all
	}
}

// receives reports whether a consumer's filter has a subject.
func receives(info *jetstream.ConsumerInfo, subject string) bool {
	return slices.ContainsFunc(filtersOf(info, ">"), func(filter string) bool { return matches(filter, subject) })
}

// matches reports whether a subject matches a filter, in which * is one token and > is all the rest.
func matches(filter, subject string) bool {
	want, filter, moreWanted := strings.Cut(filter, ".")
	token, subject, more := strings.Cut(subject, ".")
	if want == ">" {
		return true
	}

	tokenMatches := want == "*" || want == token
	if !tokenMatches || more != moreWanted {
		return false
	}
	return !more || matches(filter, subject)
}
