package rabbit

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

// read asks for what lies at a path; doing begins its error.
func read[T any](ctx context.Context, m *Management, doing string, segments ...string) (answer T, err error) {
	if err := m.do(ctx, http.MethodGet, path(segments...), nil, &answer); err != nil {
		return *new(T), fmt.Errorf("%s: %w", doing, err)
	}
	return answer, nil
}

// put makes or changes what lies at a path.
func (m *Management) put(ctx context.Context, doing string, body any, segments ...string) error {
	if err := m.do(ctx, http.MethodPut, path(segments...), body, nil); err != nil {
		return fmt.Errorf("%s: %w", doing, err)
	}
	return nil
}

// remove deletes what lies at a path. That it does not exist is no error.
func (m *Management) remove(ctx context.Context, doing string, segments ...string) error {
	if err := m.do(ctx, http.MethodDelete, path(segments...), nil, nil); err != nil && !errors.Is(err, admin.ErrNotFound) {
		return fmt.Errorf("%s: %w", doing, err)
	}
	return nil
}

// names lists those that start with prefix, sorted.
func (m *Management) names(ctx context.Context, doing, prefix string, segments ...string) ([]string, error) {
	all, err := read[[]struct {
		Name string `json:"name"`
	}](ctx, m, doing, segments...)
	var names []string
	for _, one := range all {
		if strings.HasPrefix(one.Name, prefix) {
			names = append(names, one.Name)
		}
	}
	slices.Sort(names)
	return names, err
}

// CreateVhost makes a virtual host and gives the user every right in it.
func (m *Management) CreateVhost(ctx context.Context, vhost, user string) error {
	body := map[string]any{"description": "a run of spillway; safe to delete when no run is going on"}
	if err := m.put(ctx, fmt.Sprintf("create virtual host %q", vhost), body, "vhosts", vhost); err != nil {
		return err
	}
	return m.put(ctx, fmt.Sprintf("give user %q rights in virtual host %q", user, vhost), Rights{".*", ".*", ".*"}, "permissions", vhost, user)
}

// DeleteVhost removes a virtual host with all that is in it, and closes its connections. One that does not exist is no
// error.
func (m *Management) DeleteVhost(ctx context.Context, vhost string) error {
	return m.remove(ctx, fmt.Sprintf("delete virtual host %q", vhost), "vhosts", vhost)
}

// ListVhosts returns the virtual hosts whose names start with prefix, sorted: the leftovers of earlier runs.
func (m *Management) ListVhosts(ctx context.Context, prefix string) ([]string, error) {
	return m.names(ctx, "list virtual hosts", prefix, "vhosts")
}

// Definitions returns what a virtual host has, in the format that Import takes.
func (m *Management) Definitions(ctx context.Context, vhost string) ([]byte, error) {
	return read[json.RawMessage](ctx, m, fmt.Sprintf("export the definitions of virtual host %q", vhost), "definitions", vhost)
}

// Import makes what definitions say, in a virtual host. They name none themselves.
func (m *Management) Import(ctx context.Context, vhost string, definitions []byte) error {
	if err := m.do(ctx, http.MethodPost, path("definitions", vhost), json.RawMessage(definitions), nil); err != nil {
		if errors.Is(err, ErrManagement) {
			return fmt.Errorf("import setup.definitions: %w; remove that part from the file, or run with --uri on a broker that supports it", err)
		}
		return fmt.Errorf("import setup.definitions: %w", err)
	}
	return nil
}

// Kinds of what Named lists and DeleteNamed deletes, as the API's paths have them.
const (
	KindQueues    = "queues"
	KindExchanges = "exchanges"
	KindPolicies  = "policies"
)

// Named returns the names of one kind in a virtual host that start with prefix, sorted: what runs by prefix have left.
func (m *Management) Named(ctx context.Context, kind, vhost, prefix string) ([]string, error) {
	return m.names(ctx, fmt.Sprintf("list %s of virtual host %q", kind, vhost), prefix, kind, vhost)
}

// DeleteNamed removes one thing of a kind, with all that is in it. One that does not exist is no error.
func (m *Management) DeleteNamed(ctx context.Context, kind, vhost, name string) error {
	return m.remove(ctx, fmt.Sprintf("delete %q of the %s in virtual host %q", name, kind, vhost), kind, vhost, name)
}

// PutPolicy sets one policy.
func (m *Management) PutPolicy(ctx context.Context, vhost string, p topology.Policy) error {
	body := map[string]any{"pattern": p.Pattern, "apply-to": p.ApplyTo, "priority": p.Priority, "definition": p.Definition}
	return m.put(ctx, fmt.Sprintf("set policy %q", p.Name), body, KindPolicies, vhost, p.Name)
}

// DeletePolicy removes one policy. One that does not exist is no error.
func (m *Management) DeletePolicy(ctx context.Context, vhost, name string) error {
	return m.remove(ctx, fmt.Sprintf("delete policy %q", name), KindPolicies, vhost, name)
}

// Connections returns how many connections to a virtual host the API knows of. A connection becomes known with its first
// statistics, up to 5 s after it was opened.
func (m *Management) Connections(ctx context.Context, vhost string) (int, error) {
	all, err := m.clients(ctx, vhost)
	return len(all), err
}

// client is a connection as the API knows it.
type client struct {
	Name string `json:"name"`               // the API's own
	Own  string `json:"user_provided_name"` // the client's
	User string `json:"user"`
}

func (m *Management) clients(ctx context.Context, vhost string) ([]client, error) {
	return read[[]client](ctx, m, fmt.Sprintf("list the connections of virtual host %q", vhost), "vhosts", vhost, "connections")
}

// CloseConnections closes the connections that Connections counts, and returns how many it closed.
func (m *Management) CloseConnections(ctx context.Context, vhost string) (int, error) {
	return m.closeWhere(ctx, vhost, func(client) bool { return true })
}

func (m *Management) closeWhere(ctx context.Context, vhost string, wanted func(client) bool) (closed int, err error) {
	all, err := m.clients(ctx, vhost)
	for _, c := range all {
		if !wanted(c) {
			continue
		}
		err := m.do(ctx, http.MethodDelete, path("connections", c.Name), nil, nil)
		if err != nil && !errors.Is(err, admin.ErrNotFound) {
			return closed, fmt.Errorf("close connection %q: %w", c.Name, err)
		}
		if err == nil {
			closed++
		}
	}
	return closed, err
}

// QueueDetails is what the broker's statistics say of a queue. They are behind by up to quorum_tick_interval, 5 s by
// default; a passive declare is not.
type QueueDetails struct {
	Ready             int `json:"messages_ready"`
	Unacked           int `json:"messages_unacknowledged"`
	DeadLetterPending int `json:"messages_dlx"` // held by the broker until the dead-letter target confirms (at-least-once)
	Total             int `json:"messages"`     // all of the above, and those that wait for a delayed retry (4.3)
	Consumers         int `json:"consumers"`

	Leader  string   `json:"leader"`  // node of a quorum queue that decides
	Members []string `json:"members"` // nodes that hold it
	Online  []string `json:"online"`  // those of them that are up, as the node sees it that was asked
}

// Queue returns the statistics of one queue.
func (m *Management) Queue(ctx context.Context, vhost, queue string) (QueueDetails, error) {
	return read[QueueDetails](ctx, m, fmt.Sprintf("look at queue %q", queue), KindQueues, vhost, queue)
}

// Traffic returns what went through a queue.
func (m *Management) Traffic(ctx context.Context, vhost, queue string) (admin.Traffic, error) {
	doing := fmt.Sprintf("look at queue %q", queue)
	q, err := read[struct {
		QueueDetails
		Stats struct {
			Published   int64 `json:"publish"`
			Delivered   int64 `json:"deliver_get"`
			Redelivered int64 `json:"redeliver"`
			Acked       int64 `json:"ack"`
			Unasked     int64 `json:"deliver_no_ack"`
		} `json:"message_stats"`
	}](ctx, m, doing, KindQueues, vhost, queue)
	if err == nil && q.Unacked == 0 && q.Consumers > 0 {
		var now QueueDetails
		if err = m.do(ctx, http.MethodGet, path(KindQueues, vhost, queue)+asTheQueueSays, nil, &now); err != nil {
			err = fmt.Errorf("%s: %w", doing, err)
		}
		q.Unacked = now.Unacked
	}
	s := &q.Stats
	return admin.Traffic{Published: s.Published, Delivered: s.Delivered, Redelivered: s.Redelivered, Acked: s.Acked + s.Unasked, Unacked: q.Unacked}, err
}

// asTheQueueSays ends the path of a queue for an answer without statistics. Those gather every 5 s what the queue tells every 5 s, so that what a consumer
// has just got shows after up to 10 s; here it does after 5 s (rabbit_mgmt_metrics_collector and rabbit_quorum_queue, 4.3). Of a queue that another node
// leads, this one says 0.
const asTheQueueSays = "?disable_stats=true&enable_queue_totals=true"

// Bound reports whether a binding exists. The API answers from the broker's metadata, so it knows at once.
func (m *Management) Bound(ctx context.Context, vhost string, b topology.Binding) (bool, error) {
	type binding struct {
		Key string `json:"routing_key"`
	}
	all, err := read[[]binding](ctx, m, fmt.Sprintf("look for the binding of queue %q to exchange %q", b.Queue, b.Exchange),
		"bindings", vhost, "e", b.Exchange, "q", b.Queue)
	return slices.Contains(all, binding{b.Key}), err
}

// Node is one node of the cluster.
type Node struct {
	Name        string   `json:"name"`
	Running     bool     `json:"running"`
	MemoryAlarm bool     `json:"mem_alarm"`
	DiskAlarm   bool     `json:"disk_free_alarm"`
	Plugins     []string `json:"enabled_plugins"`
}

// Nodes returns the cluster's nodes. It needs the tag monitoring.
func (m *Management) Nodes(ctx context.Context) ([]Node, error) {
	return read[[]Node](ctx, m, "list nodes", "nodes")
}

// Missing returns how many nodes of the cluster the best and the worst informed of those nodes do not see running that this client
// has addresses of. A node that does not answer sees none.
func (m *Management) Missing(ctx context.Context) (least, most int) {
	running := make([]int, len(m.nodes))
	all := 0
	for i, n := range m.nodes {
		var nodes []Node
		if m.ask(ctx, n.base, http.MethodGet, path("nodes"), nil, &nodes) != nil {
			continue
		}
		all = max(all, len(nodes))
		for _, one := range nodes {
			if one.Running {
				running[i]++
			}
		}
	}
	return all - slices.Max(running), all - slices.Min(running)
}

// FeatureFlag is one feature flag; State is "enabled", "disabled" or "unavailable".
type FeatureFlag struct {
	Name  string `json:"name"`
	State string `json:"state"`
}

// FeatureFlags returns the cluster's feature flags. It needs the tag administrator on some versions.
func (m *Management) FeatureFlags(ctx context.Context) ([]FeatureFlag, error) {
	return read[[]FeatureFlag](ctx, m, "list feature flags", "feature-flags")
}

// Overview is what the API says of the broker.
type Overview struct {
	Product string `json:"product_name"`
	Version string `json:"rabbitmq_version"`
}

// Overview returns the broker's product and version.
func (m *Management) Overview(ctx context.Context) (Overview, error) {
	return read[Overview](ctx, m, "read the overview", "overview")
}

// Tags returns the tags of the user that the client logs in as.
func (m *Management) Tags(ctx context.Context) ([]string, error) {
	who, err := read[struct {
		Tags []string `json:"tags"`
	}](ctx, m, "ask for the user's tags", "whoami")
	return who.Tags, err
}

// Rights are the patterns of what a user may configure, write and read in a virtual host.
type Rights struct {
	Configure string `json:"configure"`
	Write     string `json:"write"`
	Read      string `json:"read"`
}

// Rights returns a user's rights. ErrNotFound means that the user has none. It needs the tag administrator.
func (m *Management) Rights(ctx context.Context, vhost, user string) (Rights, error) {
	return read[Rights](ctx, m, fmt.Sprintf("ask for the rights of user %q in virtual host %q", user, vhost), "permissions", vhost, user)
}
