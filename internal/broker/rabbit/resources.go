package rabbit

import (
	"context"
	"net/http"

	"spillway/internal/broker/admin"
)

var _ admin.Metered = (*Broker)(nil)

// nodeFiles is a node as the API lists it, with figures that are up to 5 s old. One that is down has none.
type nodeFiles struct {
	Name  string `json:"name"`
	Limit int    `json:"fd_total"`
	Used  int    `json:"fd_used"`
}

// nodeFiles needs the monitoring tag.
func (b *Broker) nodeFiles(ctx context.Context) (nodes []nodeFiles) {
	if b.management != nil {
		_ = b.management.do(ctx, http.MethodGet, apiPath("nodes")+"?columns=name,fd_total,fd_used", nil, &nodes) // none after an error
	}
	return nodes
}

// Files implements admin.Metered.
func (b *Broker) Files(ctx context.Context) (free, limit int) {
	for _, n := range b.nodeFiles(ctx) {
		if n.Limit > 0 && (limit == 0 || n.Limit-n.Used < free) {
			free = n.Limit - n.Used
			limit = n.Limit
		}
	}
	return free, limit
}

// Memory implements admin.Metered. It returns what the Erlang runtime uses now. The resident size would also count what
// an earlier run has freed. A node with 200 queues takes 80 ms to answer (RabbitMQ 4.3.6).
func (b *Broker) Memory(ctx context.Context) (bytes int64) {
	type breakdown struct {
		Memory struct {
			Total struct {
				Erlang int64 `json:"erlang"`
			} `json:"total"`
		} `json:"memory"`
	}
	for _, n := range b.nodeFiles(ctx) {
		used, _ := getResource[breakdown](ctx, b.management, "read a node's memory", "nodes", n.Name, "memory") // zero after an error
		bytes = max(bytes, used.Memory.Total.Erlang)
	}
	return bytes
}
