package rabbit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

// defaultExchange is the management API's name of the exchange "".
const defaultExchange = "amq.default"

// deadLetterCheck determines whether a message that a queue dead-letters reaches any queue, so that
// a redrive does not move a message to where it would be lost if it failed again or expired.
type deadLetterCheck struct {
	management   *Management
	vhost, queue string

	loadErr   error                    // why the routes are unknown
	exchange  string                   // the queue's dead-letter exchange; "" for none
	key       *string                  // the queue's dead-letter-routing-key; nil for none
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

// load reads the routes of the queue's dead letters.
func (c *deadLetterCheck) load(ctx context.Context, e *topology.Effective) {
	c.key = e.DeadLetterKey
	c.exchanges = map[string]exchangeRoute{}
	if e.DeadLetterExchange != nil {
		c.exchange = *e.DeadLetterExchange
	}
	if e.DeadLetterExchange != nil && e.MessageTTL != nil { // only then read the default exchange, which has a binding for each queue
		c.exchange = cmp.Or(c.exchange, defaultExchange)
	}
	c.loadErr = c.loadExchange(ctx, c.exchange)
}

// keepsExpired reports whether an expired message with these routing keys reaches another queue. The
// broker drops one that would return to its own, as a cycle.
func (c *deadLetterCheck) keepsExpired(keys []string) bool {
	if c.key != nil {
		keys = []string{*c.key}
	}
	return c.reachesQueue(c.exchange, keys, c.queue, map[string]bool{})
}

// check returns an error that wraps broker.ErrUnsafeCopy if the broker would drop a dead letter
// with these routing keys. A queue without a dead-letter exchange passes: its owner chose to discard
// every rejected message.
func (c *deadLetterCheck) check(keys []string) error {
	if c.exchange == "" || c.exchange == defaultExchange {
		return nil
	}
	remedy := "bind the parking queue to that exchange with this key, set a dead-letter-routing-key on the queue, or give a bound key with --routing-key"
	if c.key != nil {
		keys, remedy = []string{*c.key}, "bind the parking queue to that exchange with this key, which is the queue's dead-letter-routing-key"
	}
	if c.reachesQueue(c.exchange, keys, "", map[string]bool{}) {
		return nil
	}
	return fmt.Errorf("%w: it would be lost if it failed again, since queue %q dead-letters to exchange %q, which routes key %q to no queue; %s",
		broker.ErrUnsafeCopy, c.queue, c.exchange, keys[0], remedy)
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

// reachesQueue reports whether an exchange routes one of the keys to a queue other than except.
func (c *deadLetterCheck) reachesQueue(name string, keys []string, except string, visited map[string]bool) bool {
	e, exists := c.exchanges[name]
	if !exists || visited[name] {
		return false
	}
	visited[name] = true
	matched := false
	for _, b := range e.bindings {
		if !slices.ContainsFunc(keys, func(key string) bool { return topology.BindingMatches(e.kind, b.Key, key) }) {
			continue
		}
		matched = true
		if b.Type == "queue" && b.Destination != except {
			return true
		}
		if b.Type == "exchange" && c.reachesQueue(b.Destination, keys, except, visited) {
			return true
		}
	}
	return !matched && c.reachesQueue(e.alternate, keys, except, visited)
}
