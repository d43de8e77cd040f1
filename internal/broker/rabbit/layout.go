package rabbit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

var _ admin.Lister = (*namespace)(nil)

// listedQueue is a queue in the management API's list.
type listedQueue struct {
	declared

	Name      string `json:"name"`
	Exclusive bool   `json:"exclusive"`

	brokerVersion string // decides the defaults; "" if it is unknown
}

// delayedExchange is the exchange type of the plugin rabbitmq_delayed_message_exchange.
const delayedExchange = "x-delayed-message"

// Layout lists all queues of the virtual host and the routes to them. It implements admin.Lister.
func (ns *namespace) Layout(ctx context.Context) (admin.Layout, error) {
	if ns.Management == nil {
		return admin.Layout{}, errNoManagement
	}
	queues, err := ns.listQueues(ctx, ns.Scope())
	if err != nil {
		return admin.Layout{}, err
	}
	routes, err := ns.listRoutes(ctx, ns.Scope())
	if err != nil {
		return admin.Layout{}, err
	}
	version, err := ns.brokerVersion(ctx)
	if err != nil {
		return admin.Layout{}, err
	}
	layout := admin.Layout{Route: routes.certainQueues, MayRoute: routes.possibleQueues}
	for _, q := range queues {
		q.brokerVersion = version
		layout.Queues = append(layout.Queues, routes.describe(&q))
	}
	for _, name := range slices.Sorted(maps.Keys(routes)) {
		if routes[name].kind == delayedExchange {
			layout.DelayedExchanges = append(layout.DelayedExchanges, name)
		}
	}
	return layout, nil
}

// brokerVersion returns the version of the broker, for which it asks only once.
func (ns *namespace) brokerVersion(ctx context.Context) (string, error) {
	if known := ns.version.Load(); known != nil {
		return *known, nil
	}
	overview, err := ns.Overview(ctx)
	if err == nil {
		ns.version.Store(&overview.Version)
	}
	return overview.Version, err
}

// A request for a queue's total is retried, because RabbitMQ 4.3 responds with status 500 while it
// deletes an exclusive queue, and with 404 only after that.
const (
	totalRetries    = 10
	totalRetryPause = 200 * time.Millisecond
)

// Total returns the number of ready and unacked messages in a queue. It implements admin.Lister.
func (ns *namespace) Total(ctx context.Context, queue string) (int, error) {
	if ns.Management == nil {
		return 0, errNoManagement
	}
	q, err := ns.totals(ctx, ns.Scope(), queue)
	return q.Total, err
}

func (m *Management) totals(ctx context.Context, vhost, queue string) (QueueDetails, error) {
	var q QueueDetails
	get := func() error {
		return m.do(ctx, http.MethodGet, apiPath(KindQueues, vhost, queue)+queueTotalsQuery, nil, &q)
	}
	err := get()
	for retries := 0; errors.Is(err, ErrManagement) && retries < totalRetries && broker.Wait(ctx, totalRetryPause); retries++ {
		err = get()
	}
	if err != nil {
		return QueueDetails{}, fmt.Errorf("count the messages of queue %q: %w", queue, err)
	}
	return q, nil
}

// listQueues returns the queues of a virtual host with their settings. It queries without
// statistics first, since a new queue has none for some seconds. If a policy is missing, it queries
// again with them, since RabbitMQ 3.10 reports policies only in statistics.
func (m *Management) listQueues(ctx context.Context, vhost string) (queues []listedQueue, err error) {
	const columns = "columns=name,type,exclusive,auto_delete,arguments,effective_policy_definition"
	for _, query := range []string{"?disable_stats=true&" + columns, "?" + columns} {
		queues = nil
		if err := m.do(ctx, http.MethodGet, apiPath(KindQueues, vhost)+query, nil, &queues); err != nil {
			return nil, fmt.Errorf("list the queues of virtual host %q: %w", vhost, err)
		}
		if !slices.ContainsFunc(queues, func(q listedQueue) bool { return q.Policy == nil && !q.Exclusive }) {
			break
		}
	}
	return queues, nil
}

// routeTable is the exchanges of a virtual host, by name.
type routeTable map[string]exchangeRoute

func (m *Management) listRoutes(ctx context.Context, vhost string) (routeTable, error) {
	var exchanges []struct {
		Name      string   `json:"name"`
		Type      string   `json:"type"`
		Arguments settings `json:"arguments"`
		Policy    string   `json:"policy"`
	}
	if err := m.do(ctx, http.MethodGet, apiPath(KindExchanges, vhost)+"?disable_stats=true", nil, &exchanges); err != nil {
		return nil, fmt.Errorf("list the exchanges of virtual host %q: %w", vhost, err)
	}
	bindings, err := getResource[[]struct {
		sourceBinding

		Source string `json:"source"`
	}](ctx, m, fmt.Sprintf("list the bindings of virtual host %q", vhost), "bindings", vhost)
	if err != nil {
		return nil, err
	}
	routes := routeTable{}
	var byPolicy map[string]string
	for _, e := range exchanges {
		if e.Policy != "" && byPolicy == nil {
			if byPolicy, err = m.alternateExchanges(ctx, vhost); err != nil {
				return nil, err
			}
		}
		routes[e.Name] = exchangeRoute{kind: e.Type, alternate: cmp.Or(e.Arguments["alternate-exchange"], byPolicy[e.Policy])}
	}
	for _, b := range bindings {
		e := routes[b.Source]
		e.bindings = append(e.bindings, b.sourceBinding)
		routes[b.Source] = e
	}
	return routes, nil
}

// alternateExchanges returns the alternate exchange that each policy sets, by the policy's name. The
// map is empty for a user without the policymaker tag, which observing a service does not require.
func (m *Management) alternateExchanges(ctx context.Context, vhost string) (map[string]string, error) {
	policies, err := getResource[[]struct {
		Name       string   `json:"name"`
		Definition settings `json:"definition"`
	}](ctx, m, fmt.Sprintf("list the policies of virtual host %q", vhost), KindPolicies, vhost)
	if err != nil && !errors.Is(err, broker.ErrLoginRefused) && !errors.Is(err, broker.ErrPermissionDenied) {
		return nil, err
	}
	alternates := map[string]string{}
	for _, p := range policies {
		alternates[p.Name] = p.Definition["alternate-exchange"]
	}
	return alternates, nil
}

func (t routeTable) describe(q *listedQueue) admin.Queue {
	e := q.effective(q.brokerVersion)
	withoutPolicy := declared{Type: q.Type, Arguments: q.Arguments}
	exchange, key := e.DeadLetterExchange, e.DeadLetterKey
	out := admin.Queue{
		Name: q.Name, Stream: q.Type == topology.Stream, Exclusive: q.Exclusive, AutoDelete: q.AutoDelete,
		TTL: e.MessageTTL.Duration(), DeclaredTTL: withoutPolicy.effective("").MessageTTL.Duration(), DeadLetters: exchange != nil, DeadLetterKey: key,
		ConsumerTimeout: e.ConsumerTimeout, NoConsumerTimeout: e.NoConsumerTimeout, DeliveryLimit: e.DeliveryLimit,
		MaxLength: e.MaxLength.Number(), MaxLengthBytes: e.MaxLengthBytes.Number(), Ignored: e.Ignored,
	}

	switch {
	case exchange == nil:
	case *exchange != "":
		_, exists := t[*exchange]
		out.DeadLetterExchange, out.DeadLetterExchangeMissing = *exchange, !exists
		out.DeadLettersTo = t.reachableQueues(*exchange, func(e *exchangeRoute, binding string) bool {
			return key == nil || topology.BindingMatches(e.kind, binding, *key)
		})
	case key != nil:
		out.DeadLettersTo = []string{*key}
	default:
		out.DeadLettersByKey = true
	}
	return out
}

// certainQueues returns the queues that a publish is certain to reach: those behind exchanges that
// route by the key alone.
func (t routeTable) certainQueues(exchange, key string) []string {
	if exchange == "" {
		return []string{key}
	}
	return t.reachableQueues(exchange, func(e *exchangeRoute, binding string) bool {
		return slices.Contains([]string{"direct", "topic", "fanout"}, e.kind) && topology.BindingMatches(e.kind, binding, key)
	})
}

// possibleQueues returns the queues that a publish may reach, whatever its headers.
func (t routeTable) possibleQueues(exchange, key string) []string {
	if exchange == "" {
		return []string{key}
	}
	return t.reachableQueues(exchange, func(e *exchangeRoute, binding string) bool { return topology.BindingMatches(e.kind, binding, key) })
}

// reachableQueues returns the queues reachable through the bindings that matches accepts, following
// exchange-to-exchange bindings and alternate exchanges.
func (t routeTable) reachableQueues(exchange string, matches func(e *exchangeRoute, binding string) bool) (queues []string) {
	visited := map[string]bool{"": true}
	for next := []string{exchange}; len(next) > 0; next = next[1:] {
		if visited[next[0]] {
			continue
		}
		visited[next[0]] = true
		e, matched := t[next[0]], false
		for _, b := range e.bindings {
			if !matches(&e, b.Key) {
				continue
			}
			matched = true
			if b.Type == "queue" {
				queues = append(queues, b.Destination)
			} else {
				next = append(next, b.Destination)
			}
		}
		if !matched {
			next = append(next, e.alternate)
		}
	}
	slices.Sort(queues)
	return slices.Compact(queues)
}
