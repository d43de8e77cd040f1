package rabbit

import (
	"context"
	"fmt"
	"strings"
)

// InFlow reports whether RabbitMQ's flow control throttles any connection whose name has one of the
// prefixes. known is false without the management API, and until the API has the state of such a
// connection, which it collects every 5 s by default.
func (ns *namespace) InFlow(ctx context.Context, prefixes ...string) (throttled, known bool, err error) {
	if ns.Management == nil {
		return false, false, nil
	}
	type connection struct {
		Name  string `json:"user_provided_name"`
		State string `json:"state"`
	}
	connections, err := getResource[[]connection](ctx, ns.Management, fmt.Sprintf("list the connections of virtual host %q", ns.Scope()), "vhosts", ns.Scope(), "connections")
	for _, c := range connections {
		for _, prefix := range prefixes {
			if c.State != "" && strings.HasPrefix(c.Name, prefix) {
				throttled, known = throttled || c.State == "flow", true
			}
		}
	}
	return throttled, known, err
}
