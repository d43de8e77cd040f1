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

// getResource gets and decodes the resource at a path. op prefixes the error.
func getResource[T any](ctx context.Context, m *Management, op string, segments ...string) (result T, err error) {
	if err := m.do(ctx, http.MethodGet, apiPath(segments...), nil, &result); err != nil {
		return *new(T), fmt.Errorf("%s: %w", op, err)
	}
	return result, nil
}

// put creates or updates the resource at a path.
func (m *Management) put(ctx context.Context, op string, body any, segments ...string) error {
	if err := m.do(ctx, http.MethodPut, apiPath(segments...), body, nil); err != nil {
		return fmt.Errorf("%s: %w", op, err)
	}
	return nil
}

// remove deletes the resource at a path, if it exists.
func (m *Management) remove(ctx context.Context, op string, segments ...string) error {
	if err := m.do(ctx, http.MethodDelete, apiPath(segments...), nil, nil); err != nil && !errors.Is(err, admin.ErrNotFound) {
		return fmt.Errorf("%s: %w", op, err)
	}
	return nil
}

// names returns the sorted names of the resources at a path that start with prefix.
func (m *Management) names(ctx context.Context, op, prefix string, segments ...string) ([]string, error) {
	resources, err := getResource[[]struct {
		Name string `json:"name"`
	}](ctx, m, op, segments...)
	var names []string
	for _, resource := range resources {
		if strings.HasPrefix(resource.Name, prefix) {
			names = append(names, resource.Name)
		}
	}
	slices.Sort(names)
	return names, err
}

// CreateVhost creates a virtual host and grants the user all permissions in it.
func (m *Management) CreateVhost(ctx context.Context, vhost, user string) error {
	body := map[string]any{"description": "created by a spillway run; safe to delete when no run is in progress"}
	if err := m.put(ctx, fmt.Sprintf("create virtual host %q", vhost), body, "vhosts", vhost); err != nil {
		return err
	}
	return m.grant(ctx, vhost, user)
}

func (m *Management) grant(ctx context.Context, vhost, user string) error {
	return m.put(ctx, fmt.Sprintf("grant user %q permissions in virtual host %q", user, vhost), Permissions{".*", ".*", ".*"}, "permissions", vhost, user)
}

// DeleteVhost deletes a virtual host, if it exists, with its contents, and closes its connections.
func (m *Management) DeleteVhost(ctx context.Context, vhost string) error {
	return m.remove(ctx, fmt.Sprintf("delete virtual host %q", vhost), "vhosts", vhost)
}

// ListVhosts returns the sorted names of the virtual hosts that start with prefix.
func (m *Management) ListVhosts(ctx context.Context, prefix string) ([]string, error) {
	return m.names(ctx, "list virtual hosts", prefix, "vhosts")
}

// Definitions exports a virtual host in the format that Import accepts.
func (m *Management) Definitions(ctx context.Context, vhost string) ([]byte, error) {
	return getResource[json.RawMessage](ctx, m, fmt.Sprintf("export the definitions of virtual host %q", vhost), "definitions", vhost)
}

// Kinds of resource for ListNames and DeleteNamed, as they appear in API paths.
const (
	KindQueues    = "queues"
	KindExchanges = "exchanges"
	KindPolicies  = "policies"
)

// ListNames returns the sorted names of a virtual host's resources of one kind that start with
// prefix.
func (m *Management) ListNames(ctx context.Context, kind, vhost, prefix string) ([]string, error) {
	return m.names(ctx, fmt.Sprintf("list %s of virtual host %q", kind, vhost), prefix, kind, vhost)
}

// DeleteNamed deletes one resource, if it exists, with its contents.
func (m *Management) DeleteNamed(ctx context.Context, kind, vhost, name string) error {
	return m.remove(ctx, fmt.Sprintf("delete %q from the %s of virtual host %q", name, kind, vhost), kind, vhost, name)
}

// PutPolicy sets one policy.
func (m *Management) PutPolicy(ctx context.Context, vhost string, p topology.Policy) error {
	body := map[string]any{"pattern": p.Pattern, "apply-to": p.ApplyTo, "priority": p.Priority, "definition": p.Definition}
	return m.put(ctx, fmt.Sprintf("set policy %q", p.Name), body, KindPolicies, vhost, p.Name)
}

// DeletePolicy deletes one policy, if it exists.
func (m *Management) DeletePolicy(ctx context.Context, vhost, name string) error {
	return m.remove(ctx, fmt.Sprintf("delete policy %q", name), KindPolicies, vhost, name)
}

// Connections returns the number of connections to a virtual host that the API reports. A
// connection appears with its first statistics, up to 5 s after it was opened.
func (m *Management) Connections(ctx context.Context, vhost string) (int, error) {
	all, err := m.listConnections(ctx, vhost)
	return len(all), err
}

// listedConnection is a connection as the API lists it.
type listedConnection struct {
	Name         string `json:"name"`               // assigned by the broker
	ProvidedName string `json:"user_provided_name"` // set by the client
	User         string `json:"user"`
}

func (m *Management) listConnections(ctx context.Context, vhost string) ([]listedConnection, error) {
	return getResource[[]listedConnection](ctx, m, fmt.Sprintf("list the connections of virtual host %q", vhost), "vhosts", vhost, "connections")
}

// CloseConnections closes the connections that Connections counts, and returns how many it closed.
func (m *Management) CloseConnections(ctx context.Context, vhost string) (int, error) {
	return m.closeWhere(ctx, vhost, func(listedConnection) bool { return true })
}

func (m *Management) closeWhere(ctx context.Context, vhost string, wanted func(listedConnection) bool) (closed int, err error) {
	all, err := m.listConnections(ctx, vhost)
	for _, c := range all {
		if !wanted(c) {
			continue
		}
		err := m.do(ctx, http.MethodDelete, apiPath("connections", c.Name), nil, nil)
		if err != nil && !errors.Is(err, admin.ErrNotFound) {
			return closed, fmt.Errorf("close connection %q: %w", c.Name, err)
		}
		if err == nil {
			closed++
		}
	}
	return closed, err
}

// QueueDetails is a queue's statistics. Unlike a passive declare, they lag by up to
// quorum_tick_interval, 5 s by default.
type QueueDetails struct {
	Ready             int `json:"messages_ready"`
	Unacked           int `json:"messages_unacknowledged"`
	DeadLetterPending int `json:"messages_dlx"` // held by the broker until the dead-letter target confirms (at-least-once)
	Total             int `json:"messages"`     // all of the above, and those that wait for a delayed retry (4.3)
	Consumers         int `json:"consumers"`

	Leader  string   `json:"leader"`  // leader node of a quorum queue
	Members []string `json:"members"` // nodes with a replica
	Online  []string `json:"online"`  // members that the responding node sees as up
}

// Queue returns the statistics of one queue.
func (m *Management) Queue(ctx context.Context, vhost, queue string) (QueueDetails, error) {
	return getResource[QueueDetails](ctx, m, fmt.Sprintf("inspect queue %q", queue), KindQueues, vhost, queue)
}

// Unacked returns the number of a queue's messages that consumers hold.
func (m *Management) Unacked(ctx context.Context, vhost, queue string) (int, error) {
	q, err := m.Queue(ctx, vhost, queue)
	if err != nil || q.Unacked > 0 || q.Consumers == 0 {
		return q.Unacked, err
	}

	var totals QueueDetails // the statistics may not show a recent delivery yet
	if err := m.do(ctx, http.MethodGet, apiPath(KindQueues, vhost, queue)+queueTotalsQuery, nil, &totals); err != nil {
		return 0, fmt.Errorf("inspect queue %q: %w", queue, err)
	}
	return totals.Unacked, nil
}

// queueTotalsQuery requests a queue's own message totals instead of the API's statistics, because
// they are fresher. The queue updates its totals every 5 s and the statistics collect them every 5
// s, so a new delivery takes up to 10 s to appear in the statistics, but only 5 s in the totals
// (rabbit_mgmt_metrics_collector and rabbit_quorum_queue, 4.3). The totals are 0 for a queue led by
// another node.
const queueTotalsQuery = "?disable_stats=true&enable_queue_totals=true"

// Bound reports whether a binding exists. The API responds from the broker's metadata, so the
// result is current.
func (m *Management) Bound(ctx context.Context, vhost string, b topology.Binding) (bool, error) {
	type binding struct {
		Key string `json:"routing_key"`
	}
	all, err := getResource[[]binding](ctx, m, fmt.Sprintf("check the binding of queue %q to exchange %q", b.Queue, b.Exchange),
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

// Nodes returns the cluster's nodes. It needs the monitoring tag.
func (m *Management) Nodes(ctx context.Context) ([]Node, error) {
	return getResource[[]Node](ctx, m, "list nodes", "nodes")
}

// NodesDownRange asks each configured node how many nodes of the cluster are down, and returns the
// lowest and highest answer. For a node that does not respond, the answer is taken to be all of
// them.
func (m *Management) NodesDownRange(ctx context.Context) (lowest, highest int) {
	running := make([]int, len(m.nodes))
	clusterSize := 0
	for i, n := range m.nodes {
		var nodes []Node
		if m.send(ctx, n.base, http.MethodGet, apiPath("nodes"), nil, &nodes) != nil {
			continue
		}
		clusterSize = max(clusterSize, len(nodes))
		for _, node := range nodes {
			if node.Running {
				running[i]++
			}
		}
	}
	return clusterSize - slices.Max(running), clusterSize - slices.Min(running)
}

// FeatureFlag is one feature flag; State is "enabled", "disabled" or "unavailable".
type FeatureFlag struct {
	Name  string `json:"name"`
	State string `json:"state"`
}

// FeatureFlags returns the cluster's feature flags. It needs the administrator tag on some
// versions.
func (m *Management) FeatureFlags(ctx context.Context) ([]FeatureFlag, error) {
	return getResource[[]FeatureFlag](ctx, m, "list feature flags", "feature-flags")
}

// Overview is the broker's product and version, as the API reports them.
type Overview struct {
	Product string `json:"product_name"`
	Version string `json:"rabbitmq_version"`
}

// Overview returns the broker's product and version.
func (m *Management) Overview(ctx context.Context) (Overview, error) {
	return getResource[Overview](ctx, m, "read the overview", "overview")
}

// Tags returns the tags of the user that the client logs in as.
func (m *Management) Tags(ctx context.Context) ([]string, error) {
	who, err := getResource[struct {
		Tags []string `json:"tags"`
	}](ctx, m, "read the user's tags", "whoami")
	return who.Tags, err
}

// Permissions are the patterns of what a user may configure, write and read in a virtual host.
type Permissions struct {
	Configure string `json:"configure"`
	Write     string `json:"write"`
	Read      string `json:"read"`
}

// Permissions returns a user's permissions. admin.ErrNotFound means that the user has none. It
// needs the administrator tag.
func (m *Management) Permissions(ctx context.Context, vhost, user string) (Permissions, error) {
	return getResource[Permissions](ctx, m, fmt.Sprintf("read the permissions of user %q in virtual host %q", user, vhost), "permissions", vhost, user)
}
