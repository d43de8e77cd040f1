package kafka

import (
	"context"
	"fmt"
	"net/url"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"spillway/internal/broker/admin"
)

var (
	_ admin.Hosting = (*namespace)(nil)
	_ admin.Grouped = (*namespace)(nil)
)

// adaptToService adapts the groups to a user's service.
//
// Spring Kafka reads a retry or dead-letter topic in a group of its own, named by adding the
// topic's suffix to the main group; here that equals the topic name. Other frameworks read retries
// in the work queue's group. So a retry tier counts the commits of both groups.
//
// spillway reads the parking queue in a group that the service does not use, so that a dead letter
// stays parked even if a handler of the service has logged and committed it.
func (l *layout) adaptToService() {
	for _, tier := range l.plan.TierQueues() {
		q := l.queues[tier.Queue]
		q.retryGroup = q.topic
	}
	l.queues[l.plan.Parking].group += ".redrive"
}

// groups returns the run's groups for the queue.
func (q *queue) groups() []string {
	if q.retryGroup == "" {
		return []string{q.group}
	}
	return []string{q.group, q.retryGroup}
}

// Address returns the first bootstrap server, with the login, and the TLS settings. It implements
// admin.Addressable.
func (ns *namespace) Address() (*url.URL, admin.TLS) {
	e, login := ns.driver.endpoints[0], ns.driver.login
	u := &url.URL{Scheme: e.scheme, Host: e.address()}
	if login.username != "" {
		u.User = url.UserPassword(login.username, login.password)
	}
	return u, ns.driver.config.TLS
}

// ClientNames returns the connection settings and the topic and group names that a user's service
// needs, by service.env placeholder. It implements admin.Hosting.
func (ns *namespace) ClientNames() map[string]string {
	d, l := ns.driver, ns.driver.scope.layout
	var servers, retry []string
	for _, e := range d.endpoints {
		servers = append(servers, e.address())
	}
	for _, tier := range l.plan.TierQueues() {
		retry = append(retry, l.queues[tier.Queue].topic)
	}
	protocol := "PLAINTEXT"
	if d.tlsConfig != nil {
		protocol = "SSL"
	}
	if d.login.username != "" {
		protocol = "SASL_" + protocol
	}
	return map[string]string{
		"bootstrap_servers": strings.Join(servers, ","), "security_protocol": protocol, "sasl_mechanism": strings.ToUpper(d.login.saslName),
		"queue": l.work().topic, "group": l.work().group, "retry": strings.Join(retry, ","), "parking": l.queues[l.plan.Parking].topic,
	}
}

// commitStart commits offset 0 for the service's groups, so that they behave like groups that have
// been running. With Kafka's default auto.offset.reset, a new group would skip the records that
// arrive before its partitions are assigned.
func (ns *namespace) commitStart(ctx context.Context) error {
	l := ns.driver.scope.layout
	return ns.client.retry(ctx, func(c *adminConn) error {
		for _, q := range l.queues {
			if !q.partitioned {
				continue
			}
			partitions, err := c.bounds(ctx, q.topic)
			if err != nil {
				return err
			}
			var start kadm.Offsets
			for _, p := range partitions {
				start.AddOffset(q.topic, p.partition, 0, -1)
			}
			for _, group := range q.groups() {
				if err := c.admin.CommitAllOffsets(ctx, group, start); err != nil {
					return apiError(fmt.Sprintf("commit initial offsets of group %q", group), err)
				}
			}
		}
		return nil
	})
}

// RemoveMembers implements admin.Grouped.
func (ns *namespace) RemoveMembers(ctx context.Context) error {
	return ns.client.retry(ctx, func(c *adminConn) error {
		for _, q := range ns.driver.scope.layout.queues {
			groups, err := c.groupsOf(ctx, q)
			if err != nil {
				return err
			}
			for _, group := range groups {
				if _, err := c.removeMembers(ctx, group, nil); err != nil {
					return err
				}
			}
		}
		return nil
	})
}
