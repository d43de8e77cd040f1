package rabbit

import (
	"context"
	"fmt"
	"slices"

	"spillway/internal/broker/admin"
)

// What a new RabbitMQ has, and what clients use unless they are told otherwise.
const (
	defaultVhost = "/"
	defaultLogin = "guest" // user and password
)

var _ admin.Owner = (*namespace)(nil)

// usesDefaultVhost reports whether a run works in the virtual host "/" of a dedicated broker.
func (o *Options) usesDefaultVhost() bool { return o.Dedicated && !o.NamedVhost }

// reset makes a dedicated broker like a new one. A run does this before it starts, and not when it
// ends, because the reference runs of a drill start before the drill has ended.
func (ns *namespace) reset(ctx context.Context) error {
	vhosts, err := ns.ListVhosts(ctx, "")
	if err != nil {
		return err
	}
	if err := concurrently(ctx, vhosts, func(_ int, vhost string) error { return ns.DeleteVhost(ctx, vhost) }); err != nil {
		return err
	}
	if err := ns.CreateVhost(ctx, defaultVhost, ns.driver.Username()); err != nil {
		return err
	}
	if err := ns.resetUsers(ctx); err != nil {
		return err
	}
	return ns.grant(ctx, defaultVhost, defaultLogin)
}

// resetUsers leaves the run's own user and the default one.
func (ns *namespace) resetUsers(ctx context.Context) error {
	users, err := ns.names(ctx, "list users", "", "users")
	if err != nil {
		return err
	}
	for _, user := range users {
		if user == ns.driver.Username() || user == defaultLogin {
			continue
		}
		if err := ns.remove(ctx, fmt.Sprintf("delete user %q", user), "users", user); err != nil {
			return err
		}
	}
	return ns.put(ctx, "create the default user", map[string]string{"password": defaultLogin, "tags": "administrator"}, "users", defaultLogin)
}

// OtherScopes implements admin.Owner. It grants the run's user access to each virtual host.
func (ns *namespace) OtherScopes(ctx context.Context) ([]string, error) {
	if !ns.broker.options.Dedicated {
		return nil, nil
	}
	vhosts, err := ns.ListVhosts(ctx, "")
	if err != nil {
		return nil, err
	}
	vhosts = slices.DeleteFunc(vhosts, func(vhost string) bool { return vhost == ns.Scope() })
	return vhosts, concurrently(ctx, vhosts, func(_ int, vhost string) error { return ns.grant(ctx, vhost, ns.driver.Username()) })
}

// ConsumersElsewhere implements admin.Owner. On a shared broker it looks only at the run's own user in
// the default virtual host, which is where a client goes that ignores the one in its address.
func (ns *namespace) ConsumersElsewhere(ctx context.Context, queue string) (map[string]string, error) {
	if ns.Management == nil {
		return nil, errNoManagement
	}
	dedicated, path := ns.broker.options.Dedicated, []string{"consumers"}
	if !dedicated {
		path = append(path, defaultVhost)
	}
	consumers, err := getResource[[]struct {
		Tag     string                       `json:"consumer_tag"`
		Queue   struct{ Name, Vhost string } `json:"queue"`
		Channel struct{ Name, User string }  `json:"channel_details"`
	}](ctx, ns.Management, "list consumers", path...)
	scopes := map[string]string{}
	for _, c := range consumers {
		isElsewhere := c.Queue.Name == queue && c.Queue.Vhost != ns.Scope()
		if isElsewhere && (dedicated || c.Channel.User == ns.driver.Username()) {
			scopes[c.Channel.Name+" "+c.Tag] = c.Queue.Vhost
		}
	}
	return scopes, err
}
