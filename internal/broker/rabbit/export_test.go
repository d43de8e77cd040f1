package rabbit

import (
	"context"
	"errors"
)

// AddUser creates a user with permissions in one virtual host.
func (m *Management) AddUser(ctx context.Context, name, password, tags, vhost string, r Permissions) error {
	return errors.Join(m.put(ctx, "add a user", map[string]string{"password": password, "tags": tags}, "users", name),
		m.put(ctx, "give it rights", r, "permissions", vhost, name))
}

// LimitConnections sets the number of connections that a user may have.
func (m *Management) LimitConnections(ctx context.Context, user string, n int) error {
	return m.put(ctx, "limit a user", map[string]int{"value": n}, "user-limits", user, "max-connections")
}

// DeleteUser removes a user.
func (m *Management) DeleteUser(ctx context.Context, name string) error {
	return m.remove(ctx, "delete a user", "users", name)
}

// LoginError returns the error reported when a login fails with err in the library and with lost in
// the fastConn.
func LoginError(err, lost error) error { return loginError(endpoint{}, err, lost) }

// QueuesReached returns the queues that a publish is certain to reach.
func (m *Management) QueuesReached(ctx context.Context, vhost, exchange, key string) ([]string, error) {
	routes, err := m.listRoutes(ctx, vhost)
	return routes.certainQueues(exchange, key), err
}

// PutOperatorPolicy sets an operator policy for all queues.
func (m *Management) PutOperatorPolicy(ctx context.Context, vhost, name string, definition map[string]any) error {
	return m.put(ctx, "set an operator policy", map[string]any{"pattern": ".*", "apply-to": "queues", "definition": definition}, kindOperatorPolicies, vhost, name)
}
