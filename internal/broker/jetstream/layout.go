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

// layout maps the queues of a plan to streams, subjects and consumers.
type layout struct {
	plan   *topology.Plan
	queues map[string]*queue // by their name in the plan
}

// queue is one queue of a plan.
type queue struct {
	topology.Queue

	stream   string
	subject  string        // prefix; a message's subject appends its routing key
	exact    bool          // with a literal plan: messages have no prefix in their subject
	filters  []string      // the subjects that the stream stores for the queue
	consumer string        // durable name, shared by all workers
	exchange string        // the exchange that the queue is bound to, or ""
	delay    time.Duration // delay of a retry tier; 0 for other queues

	consumers, held atomic.Int64 // consumers and unsettled deliveries in this process
	parkFailed      sync.Map     // stream sequences of the messages that this process failed to park
}

func newLayout(scope string, plan *topology.Plan) *layout {
	l := &layout{plan: plan, queues: make(map[string]*queue, len(plan.Queues))}
	for _, q := range plan.Queues {
		token := strings.ReplaceAll(q.Name, ".", "-")
		l.queues[q.Name] = &queue{Queue: q, stream: scope + streamSeparator + token, subject: scope + "." + token, filters: []string{scope + "." + token + ".>"}, consumer: token}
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
	if plan.Literal != nil {
		l.useLiteralNames()
	}
	return l
}

// streamSeparator separates scope and queue name in a stream name. A scope never contains it.
const streamSeparator = "_"

// route returns the queue and subject that a message is routed to, or nil.
func (l *layout) route(exchange, key string) (q *queue, subject string) {
	for _, name := range l.plan.Route(exchange, key) {
		if q := l.queues[name]; q != nil {
			subject = q.subjectOf(key)
			return q, subject
		}
	}
	return nil, ""
}

func (q *queue) subjectOf(key string) string {
	if q.exact {
		return escapeKey(key)
	}
	return q.subject + "." + escapeKey(key)
}

// escapeKey encodes a routing key as subject tokens, which must not be empty or contain wildcards
// or whitespace.
func escapeKey(key string) string {
	if !strings.ContainsAny(key, " \t\r\n*>%") && !slices.Contains(strings.Split(key, "."), "") {
		return key
	}
	words := strings.Split(key, ".")
	for i, word := range words {
		words[i] = cmp.Or(url.PathEscape(word), emptyWord)
	}
	return strings.Join(words, ".")
}

// emptyWord stands for an empty word of a routing key. Escaping never produces a lone %.
const emptyWord = "%"

// unescapeKey is the inverse of escapeKey.
func unescapeKey(part string) string {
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

// pullSubject returns the subject for pull requests.
func (q *queue) pullSubject() string {
	return jetstream.DefaultAPIPrefix + "CONSUMER.MSG.NEXT." + q.stream + "." + q.consumer
}

// origin returns the exchange and routing key of a delivery.
func (q *queue) origin(subject string) (exchange, key string) {
	key = unescapeKey(strings.TrimPrefix(subject, q.subject+"."))
	if key == q.Name { // sent directly, as through RabbitMQ's default exchange
		return "", key
	}
	return q.exchange, key
}

// scope caches the layout of one run. Its name is the prefix of the run's streams and subjects.
type scope struct {
	name         string
	terminations atomic.Pointer[terminations] // nil unless they are watched

	mu     sync.Mutex
	layout *layout // nil until loaded; guarded by mu
}

// planMetadataKey is the key of the plan in the metadata of the run's work stream.
const planMetadataKey = "spillway-plan"

// load returns the run's layout, reading the plan from the server on first use.
func (s *scope) load(ctx context.Context, c *connection) (*layout, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.layout != nil {
		return s.layout, nil
	}
	if s.name == "" {
		return nil, fmt.Errorf("%w: no run specified; on NATS JetStream each run has its own queues", admin.ErrNotFound)
	}
	api, err := jetstream.New(c.Conn)
	if err != nil {
		return nil, err
	}
	stream, err := openStream(ctx, c, api, s.name)
	if err != nil {
		return nil, apiError(c, fmt.Sprintf("get info of stream %q", s.name), err)
	}
	plan, err := admin.ReadPlan([]byte(stream.CachedInfo().Config.Metadata[planMetadataKey]))
	if err != nil {
		return nil, fmt.Errorf("stream %q: %w", s.name, err)
	}
	s.layout = newLayout(s.name, plan)
	return s.layout, nil
}

// queue returns one of the run's queues. The error wraps admin.ErrNotFound if it does not exist.
func (s *scope) queue(ctx context.Context, c *connection, name string) (*layout, *queue, error) {
	l, err := s.load(ctx, c)
	if err != nil {
		return nil, nil, err
	}
	q := l.queues[name]
	if q == nil {
		return nil, nil, fmt.Errorf("queue %q of %s: %w", name, s.name, admin.ErrNotFound)
	}
	return l, q, nil
}

// errDisabled is returned for a server without JetStream.
var errDisabled = errors.New(`JetStream is not enabled on this server: add "jetstream {}" to its configuration`)
