package delays

import (
	"slices"

	"spillway/internal/broker/admin"
)

// graph follows messages through the queues of a virtual host. It does no I/O.
type graph struct {
	layout     admin.Layout
	queues     map[string]*admin.Queue
	work       map[string]bool // queues that have or had a consumer
	neverDelay map[string]bool // other queues that are never delay queues
}

func newGraph(layout admin.Layout, work, neverDelay map[string]bool) *graph {
	g := &graph{layout: layout, queues: map[string]*admin.Queue{}, work: work, neverDelay: neverDelay}
	for i := range layout.Queues {
		g.queues[layout.Queues[i].Name] = &layout.Queues[i]
	}
	return g
}

// route is what becomes of a publish or a dead letter.
type route struct {
	delays     []string // the delay queues that it passes on its way to a work queue
	timed      bool     // one of them has a TTL
	onlyDelays bool     // it enters no other queue, so its expiration is a delay and nothing else
	toWork     bool     // it enters a work queue directly
	unroutable bool
}

// route follows a message from an exchange.
func (g *graph) route(exchange, key string) route {
	entered := slices.DeleteFunc(g.layout.MayRoute(exchange, key), func(name string) bool { return g.queues[name] == nil })
	r := route{unroutable: len(entered) == 0, onlyDelays: len(entered) > 0}
	for _, name := range entered {
		delays := g.delaysFrom(name, key, map[string]bool{})
		r.delays = append(r.delays, delays...)
		r.onlyDelays = r.onlyDelays && len(delays) > 0
		r.toWork = r.toWork || g.work[name]
	}
	r.timed = slices.ContainsFunc(r.delays, func(name string) bool { return g.queues[name].TTL > 0 })
	return r
}

// rejected follows a message that is rejected from a work queue, which it has entered with key.
func (g *graph) rejected(queue, key string) route {
	q := g.queues[queue]
	if q == nil || !q.DeadLetters {
		return route{}
	}
	return g.route(q.DeadLetterExchange, deadLetterKey(q, key))
}

// delaysFrom returns the delay queues through which a message is dead-lettered from queue to a work queue, including
// queue itself. It returns nil if the message never reaches a work queue. visited guards against cycles.
func (g *graph) delaysFrom(queue, key string, visited map[string]bool) (delays []string) {
	q := g.queues[queue]
	isDelayQueue := q != nil && q.DeadLetters && g.mayDelay(queue)
	if !isDelayQueue || visited[queue] {
		return nil
	}
	visited[queue] = true
	key = deadLetterKey(q, key)
	reachesWork := false
	for _, next := range g.layout.MayRoute(q.DeadLetterExchange, key) {
		later := g.delaysFrom(next, key, visited)
		delays = append(delays, later...)
		reachesWork = reachesWork || g.work[next] || len(later) > 0
	}
	if !reachesWork {
		return nil
	}
	return append(delays, queue)
}

func (g *graph) mayDelay(queue string) bool { return !g.work[queue] && !g.neverDelay[queue] }

// deadLetterKey returns the routing key with which a message leaves q, after it has entered with key.
func deadLetterKey(q *admin.Queue, key string) string {
	if q.DeadLetterKey != nil {
		return *q.DeadLetterKey
	}
	return key
}
