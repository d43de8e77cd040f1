package jetstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

// layout is where the queues of a plan are.
type layout struct {
	plan   *topology.Plan
	queues map[string]*queue // by name
}

// queue is one queue of a plan.
type queue struct {
	topology.Queue

	stream   string
	subject  string        // that of a message has its key behind it
	consumer string        // that all workers share
	exchange string        // that leads to it; "" for none
	delay    time.Duration // of a retry tier

	consumers, held atomic.Int64 // of this process: consumers, and deliveries that they have not settled
	unparked        sync.Map     // the messages that this process could not park, and that come again; by their number in the stream
}

func newLayout(scope string, plan *topology.Plan) *layout {
	l := &layout{plan: plan, queues: make(map[string]*queue, len(plan.Queues))}
	for _, q := range plan.Queues {
		token := strings.ReplaceAll(q.Name, ".", "-")
		l.queues[q.Name] = &queue{Queue: q, stream: scope + streamSeparator + token, subject: scope + "." + token, consumer: token}
	}
	for _, name := range plan.WorkQueues() {
		l.queues[name].stream = scope
	}
	for _, tier := range plan.TierQueues() {
		q := l.queues[tier.Queue]
		q.stream, q.delay = scope, tier.Delay
	}
	for _, b := range plan.Bindings {
		l.queues[b.Queue].exchange = b.Exchange
	}
	return l
}

// streamSeparator stands between a scope and the name of a queue with a stream of its own. No scope has it.
const streamSeparator = "_"

// route returns the queue that a message reaches, and its subject there; nil for none.
func (l *layout) route(exchange, key string) (q *queue, subject string) {
	for _, name := range l.plan.Route(exchange, key) {
		if q := l.queues[name]; q != nil {
			return q, q.subject + "." + written(key)
		}
	}
	return nil, ""
}

// written returns a routing key as a part of a subject, in which some characters have a meaning and no word may be empty.
func written(key string) string {
	if !strings.ContainsAny(key, " \t\r\n*>%") && !slices.Contains(strings.Split(key, "."), "") {
		return key
	}
	words := strings.Split(key, ".")
	for i, word := range words {
		words[i] = cmp.Or(url.PathEscape(word), emptyWord)
	}
	return strings.Join(words, ".")
}

const emptyWord = "%"

// unwritten is the reverse of written.
func unwritten(part string) string {
	if !strings.Contains(part, "%") {
		return part
	}
	words := strings.Split(part, ".")
	for i, word := range words {
		if plain, err := url.PathUnescape(word); err == nil {
			words[i] = plain
		} else if word == emptyWord {
			words[i] = ""
		}
	}
	return strings.Join(words, ".")
}

// pullSubject returns the subject that takes pull requests.
func (q *queue) pullSubject() string {
	return jetstream.DefaultAPIPrefix + "CONSUMER.MSG.NEXT." + q.stream + "." + q.consumer
}

// origin returns how a message was routed to the queue.
func (q *queue) origin(subject string) (exchange, key string) {
	key = unwritten(strings.TrimPrefix(subject, q.subject+"."))
	if key == q.Name { // straight to it, as through RabbitMQ's default exchange
		return "", key
	}
	return q.exchange, key
}

// scope is what a driver knows of one run.
type scope struct {
	name string

	mu     sync.Mutex
	layout *layout // nil until it is known; guarded by mu
}

// metadataPlan is the key of the plan in the metadata of the run's first stream.
const metadataPlan = "spillway-plan"

// of returns the run's layout, and reads it from the broker where it is not known yet.
func (s *scope) of(ctx context.Context, c *connection) (*layout, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.layout != nil {
		return s.layout, nil
	}
	if s.name == "" {
		return nil, fmt.Errorf("%w: no run was named; on NATS JetStream each has queues of its own", admin.ErrNotFound)
	}
	api, err := jetstream.New(c.Conn)
	if err != nil {
		return nil, err
	}
	stream, err := openStream(ctx, c, api, s.name)
	if err != nil {
		return nil, apiError(c, fmt.Sprintf("look for stream %q", s.name), err)
	}
	plan, err := admin.ReadPlan([]byte(stream.CachedInfo().Config.Metadata[metadataPlan]))
	if err != nil {
		return nil, fmt.Errorf("stream %q: %w", s.name, err)
	}
	s.layout = newLayout(s.name, plan)
	return s.layout, nil
}

// queue returns one of the run's queues. The error wraps admin.ErrNotFound where there is none.
func (s *scope) queue(ctx context.Context, c *connection, name string) (*layout, *queue, error) {
	l, err := s.of(ctx, c)
	if err != nil {
		return nil, nil, err
	}
	q := l.queues[name]
	if q == nil {
		return nil, nil, fmt.Errorf("queue %q of %s: %w", name, s.name, admin.ErrNotFound)
	}
	return l, q, nil
}

// errOff is returned for a server without JetStream.
var errOff = errors.New(`JetStream is off at this server: start it with "jetstream {}" in its configuration`)
