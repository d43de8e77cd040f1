package rabbit

import (
	"context"
	"fmt"
	"net/http"

	"spillway/internal/broker/admin"
)

var _ admin.Metered = (*Broker)(nil)

// Resources implements admin.Metered. It needs the monitoring tag. The figures are up to 5 s old.
func (b *Broker) Resources(ctx context.Context) (r admin.Resources, err error) {
	if b.management == nil {
		return r, errNoManagement
	}
	var nodes []struct {
		Memory    int64 `json:"mem_used"`
		FileLimit int   `json:"fd_total"`
		FilesUsed int   `json:"fd_used"`
	}
	if err := b.management.do(ctx, http.MethodGet, apiPath("nodes")+"?columns=mem_used,fd_total,fd_used", nil, &nodes); err != nil {
		return r, fmt.Errorf("list nodes: %w", err)
	}
	for _, n := range nodes {
		r.MemoryBytes = max(r.MemoryBytes, n.Memory)
		if free := n.FileLimit - n.FilesUsed; n.FileLimit > 0 && (r.FileLimit == 0 || free < r.FreeFiles) {
			r.FileLimit = n.FileLimit
			r.FreeFiles = free
		}
	}
	return r, nil
}
