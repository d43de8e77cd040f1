package rabbit

import (
	"context"
	"errors"
)

// AddUser makes a user with rights in one virtual host.
func (m *Management) AddUser(ctx context.Context, name, password, tags, vhost string, r Permissions) error {
	return errors.Join(m.put(ctx, "add a user", map[string]string{"password": password, "tags": tags}, "users", name),
		m.put(ctx, "give it rights", r, "permissions", vhost, name))
}

// DeleteUser removes one.
func (m *Management) DeleteUser(ctx context.Context, name string) error {
	return m.remove(ctx, "delete a user", "users", name)
}

// LoginError returns what is said when the library ends a login with err, and the fastConn with lost.
func LoginError(err, lost error) error { return loginError(endpoint{}, err, lost) }
