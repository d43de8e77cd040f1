package topology

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// ErrLosingCycle is returned for a topology with a dead-letter cycle that contains no rejection or
// republish. RabbitMQ (3.10 to 4.3) detects such a cycle: at-most-once dead-lettering drops the
// message in the first round, and at-least-once holds it forever.
var ErrLosingCycle = errors.New("the dead-letter cycle loses messages")

// edge is an automatic move between two queues, caused by expiry or the delivery limit. A
// consumer's rejection follows the same route but is not an edge, because the broker does not count
// such a loop as a cycle.
type edge struct{ to, reason string }

// checkCycles returns an error if the automatic moves form a cycle.
func checkCycles(p *Plan) error {
	edges := automaticMoves(p)
	for _, q := range p.Queues {
		if path := findCycle(edges, q.Name, nil); path != nil {
			return fmt.Errorf("%w: %s; set topology.delivery_limit_to to parking", ErrLosingCycle, strings.Join(path, " "))
		}
	}
	return nil
}

// automaticMoves returns the edges that leave each queue, by queue name. It finds them by routing
// the queue's dead letters through the bindings.
func automaticMoves(p *Plan) map[string][]edge {
	edges := make(map[string][]edge, len(p.Queues))
	for _, q := range p.Queues {
		exchange, ok := q.Intended[keyDeadLetterExchange].(string)
		if !ok {
			continue // without a dead-letter exchange, expired messages are dropped by design
		}
		key, _ := q.Intended[keyDeadLetterKey].(string)
		for _, reason := range automaticReasons(q.Intended) {
			for _, target := range p.Route(exchange, key) {
				edges[q.Name] = append(edges[q.Name], edge{target, reason})
			}
		}
	}
	return edges
}

func automaticReasons(settings map[string]any) []string {
	var reasons []string
	if _, ok := settings[keyMessageTTL]; ok {
		reasons = append(reasons, "expiry")
	}
	if limit, ok := settings[keyDeliveryLimit].(int64); ok && limit >= 0 {
		reasons = append(reasons, "delivery limit")
	}
	return reasons
}

// Route returns the queues of the plan that a message reaches from an exchange.
func (p *Plan) Route(exchange, key string) []string {
	if exchange == "" {
		return []string{key}
	}
	var queues []string
	for _, b := range p.Bindings {
		if b.Exchange == exchange && keyMatches(b.Key, key) {
			queues = append(queues, b.Queue)
		}
	}
	return queues
}

// keyMatches reports whether a key matches a topic pattern. A direct key is a pattern without
// wildcards.
func keyMatches(pattern, key string) bool {
	return pattern == key || wordsMatch(strings.Split(pattern, "."), strings.Split(key, "."))
}

// wordsMatch reports whether words match a pattern, in which * is one word and # is zero or more.
func wordsMatch(pattern, words []string) bool {
	switch {
	case len(pattern) == 0:
		return len(words) == 0
	case pattern[0] == "#":
		return wordsMatch(pattern[1:], words) || (len(words) > 0 && wordsMatch(pattern, words[1:]))
	case len(words) == 0:
		return false
	default:
		return (pattern[0] == "*" || pattern[0] == words[0]) && wordsMatch(pattern[1:], words[1:])
	}
}

// findCycle follows the edges from queue, which was reached through path, until a queue repeats. It
// returns the whole path as alternating queue names and reasons, or nil if there is no cycle.
func findCycle(edges map[string][]edge, queue string, path []string) []string {
	if slices.Contains(path, queue) {
		return append(path, queue)
	}
	for _, e := range edges[queue] {
		next := append(slices.Clone(path), queue, "-("+e.reason+")->")
		if found := findCycle(edges, e.to, next); found != nil {
			return found
		}
	}
	return nil
}
