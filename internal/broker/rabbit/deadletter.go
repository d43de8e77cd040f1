package rabbit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

// deadLetterCheckTimeout limits the management API requests of a deadLetterCheck. A firewall may drop
// them, and a redrive can go ahead without the check.
const deadLetterCheckTimeout = 10 * time.Second

// deadLetterCheck determines whether a message that a queue dead-letters reaches any queue, so that
// a redrive does not move a message to where it would be lost if it failed again. It queries the
// management API once and caches the result.
type deadLetterCheck struct {
	management   *Management // nil without the management API
	vhost, queue string

	loaded    bool
	loadErr   error
	exchange  string                   // the queue's dead-letter exchange; "" for none, or the default exchange
	key       *string                  // the queue's dead-letter-routing-key; nil for none
	dropsHead bool                     // the queue discards its oldest messages at its length limit
	maxLength int                      // length limit in messages; 0 if the limit is only in bytes
	ignored   []string                 // see topology.Effective
	exchanges map[string]exchangeRoute // existing exchanges reachable from the dead-letter exchange
}

// exchangeRoute is what decides where an exchange routes a message: its type, its alternate
// exchange and its bindings.
type exchangeRoute struct {
	kind      string
	alternate string
	bindings  []sourceBinding
}

type sourceBinding struct {
	Key         string `json:"routing_key"`
	Destination string `json:"destination"`
	Type        string `json:"destination_type"` // queue or exchange
}

// check returns an error that wraps broker.ErrUnsafeCopy if the broker would drop a dead letter
// with these routing keys. Any other error means that the check could not be made. A queue without
// a dead-letter exchange passes: its owner chose to discard every rejected message.
func (c *deadLetterCheck) check(ctx context.Context, keys []string) error {
	if !c.loaded {
		c.loaded, c.loadErr = true, c.load(ctx)
	}
	if c.loadErr != nil || c.exchange == "" {
		return c.loadErr
	}
	remedy := "bind the parking queue to that exchange with this key, set a dead-letter-routing-key on the queue, or give a bound key with --routing-key"
	if c.key != nil {
		keys, remedy = []string{*c.key}, "bind the parking queue to that exchange with this key, which is the queue's dead-letter-routing-key"
	}
	if c.reachesQueue(c.exchange, keys, map[string]bool{}) {
		return nil
	}
	return fmt.Errorf("%w: it would be lost if it failed again, since queue %q dead-letters to exchange %q, which routes key %q to no queue; %s",
		broker.ErrUnsafeCopy, c.queue, c.exchange, keys[0], remedy)
}

func (c *deadLetterCheck) load(ctx context.Context) error {
	if c.management == nil {
		return errNoManagement
	}
	ctx, cancel := context.WithTimeout(ctx, deadLetterCheckTimeout)
	defer cancel()
	q, err := c.readQueue(ctx)
	if errors.Is(err, admin.ErrNotFound) {
		return nil // the publish will report the missing queue
	}
	if err != nil {
		return err
	}

	e := q.effective("")
	c.key = e.DeadLetterKey
	c.ignored = e.Ignored
	if e.DeadLetterExchange != nil {
		c.exchange = *e.DeadLetterExchange
	}
	if e.MaxLength != nil {
		c.maxLength = int(e.MaxLength.Value)
	}
	isLimited := e.MaxLength != nil || e.MaxLengthBytes != nil
	c.dropsHead = isLimited && e.DropsHead && e.DeadLetterExchange == nil

	c.exchanges = map[string]exchangeRoute{}
	return c.loadExchange(ctx, c.exchange)
}

// readQueue returns the queue's arguments and policy. It asks without statistics first, because
// only then does RabbitMQ 4.3 report the policy of a classic queue immediately (totals must be
// disabled too). It then asks with them, because 3.10 reports the policy only in statistics, which
// a new queue lacks.
func (c *deadLetterCheck) readQueue(ctx context.Context) (e declared, err error) {
	for _, query := range []string{"?disable_stats=true", ""} {
		if err = c.management.do(ctx, http.MethodGet, apiPath(KindQueues, c.vhost, c.queue)+query, nil, &e); err != nil || e.Policy != nil {
			return e, err
		}
	}
	return e, fmt.Errorf("%w: the queue's policy is not reported yet", ErrManagement)
}

// loadExchange reads an exchange and, recursively, the exchanges that it routes to.
func (c *deadLetterCheck) loadExchange(ctx context.Context, name string) error {
	if _, known := c.exchanges[name]; known || name == "" {
		return nil
	}
	op := fmt.Sprintf("read exchange %q", name)
	e, err := getResource[struct {
		Type      string   `json:"type"`
		Arguments settings `json:"arguments"`
		Policy    string   `json:"policy"`
	}](ctx, c.management, op, KindExchanges, c.vhost, name)
	if errors.Is(err, admin.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	var policy struct {
		Definition settings `json:"definition"`
	}
	if e.Policy != "" {
		if err := c.management.do(ctx, http.MethodGet, apiPath(KindPolicies, c.vhost, e.Policy), nil, &policy); err != nil {
			return fmt.Errorf("%s: %w", op, err)
		}
	}
	route := exchangeRoute{kind: e.Type, alternate: cmp.Or(e.Arguments["alternate-exchange"], policy.Definition["alternate-exchange"])}
	if route.bindings, err = getResource[[]sourceBinding](ctx, c.management, op, KindExchanges, c.vhost, name, "bindings", "source"); err != nil {
		return err
	}
	c.exchanges[name] = route
	for _, b := range route.bindings {
		if b.Type == "exchange" {
			err = errors.Join(err, c.loadExchange(ctx, b.Destination))
		}
	}
	return errors.Join(err, c.loadExchange(ctx, route.alternate))
}

func (c *deadLetterCheck) reachesQueue(name string, keys []string, visited map[string]bool) bool {
	e, exists := c.exchanges[name]
	if !exists || visited[name] {
		return false
	}
	visited[name] = true
	matched := false
	for _, b := range e.bindings {
		if !slices.ContainsFunc(keys, func(key string) bool { return e.matches(b.Key, key) }) {
			continue
		}
		if matched = true; b.Type == "queue" || c.reachesQueue(b.Destination, keys, visited) {
			return true
		}
	}
	return !matched && c.reachesQueue(e.alternate, keys, visited)
}

// matches reports whether a binding matches a key. Exchange types other than direct and topic
// always match: they route by headers, which a redriven copy keeps, or by a plugin's rules.
func (e *exchangeRoute) matches(binding, key string) bool {
	switch e.kind {
	case "direct":
		return binding == key
	case "topic":
		plan := topology.Plan{Bindings: []topology.Binding{{Exchange: e.kind, Key: binding}}}
		return len(plan.Route(e.kind, key)) > 0
	default:
		return true
	}
}
