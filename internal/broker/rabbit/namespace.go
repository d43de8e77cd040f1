package rabbit

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/rabbit/frame"
	"spillway/internal/broker/topology"
)

// Driver implements admin.Namespace.
func (ns *namespace) Driver(heartbeat time.Duration) broker.Driver {
	d := *ns.driver
	d.config.Heartbeat = cmp.Or(heartbeat, d.config.Heartbeat)
	d.ignoresReturns = ns.plan != nil && ns.plan.Transient
	return &d
}

// Scope implements admin.Namespace. It returns the virtual host.
func (ns *namespace) Scope() string { return ns.driver.Vhost() }

// Address returns the URL, with its password, and the TLS settings for an external client. It
// implements admin.Addressable.
func (ns *namespace) Address() (*url.URL, admin.TLS) {
	address := ns.driver.URL()
	if ns.broker.options.usesDefaultVhost() { // not every client decodes %2F
		address.Path, address.RawPath = "", ""
	}
	return address, ns.driver.TLS()
}

// Location describes, for users, where the run's queues are. It implements admin.Namespace.
func (ns *namespace) Location() string {
	switch ns.broker.options.Isolation {
	case topology.IsolationVhost:
		return fmt.Sprintf("virtual host %q", ns.Scope())
	case topology.IsolationPrefix:
		return fmt.Sprintf("the names that start with %q in virtual host %q", ns.broker.options.Prefix+".", ns.Scope())
	default:
		return "the predeclared queues"
	}
}

// Depth implements admin.Namespace. It uses a passive declare, which is current, whereas the
// management API's statistics are seconds old.
func (ns *namespace) Depth(ctx context.Context, queue string) (admin.Depth, error) {
	if _, exclusive := ns.exclusive.Load(queue); exclusive {
		return ns.exclusiveDepth(ctx, queue)
	}
	return ns.admin.Depth(ctx, queue)
}

// Depths implements admin.DepthsReader.
func (ns *namespace) Depths(ctx context.Context, queues []string) ([]admin.Depth, error) {
	isExclusive := func(queue string) bool {
		_, exclusive := ns.exclusive.Load(queue)
		return exclusive
	}
	if !slices.ContainsFunc(queues, isExclusive) {
		return ns.admin.Depths(ctx, queues)
	}

	depths := make([]admin.Depth, len(queues))
	err := concurrently(ctx, queues, func(i int, queue string) (err error) {
		depths[i], err = ns.Depth(ctx, queue)
		return err
	})
	return depths, err
}

// DiedAt returns when the broker first dead-lettered the message, or the zero time. It implements
// admin.Namespace.
func (ns *namespace) DiedAt(d *broker.Delivery) time.Time { return frame.FirstDeath(d.Baggage) }

// Header implements admin.Namespace.
func (ns *namespace) Header(d *broker.Delivery, name string) string {
	return frame.TextOf(d.Baggage, name)
}

// Created lists what the run created in a shared virtual host, in the order of deletion. Queues
// come first, so that none is left without the policy that says what happens to its messages. It
// implements admin.Namespace.
func (ns *namespace) Created() (all []admin.Resource) {
	for _, q := range ns.created.Queues {
		all = append(all, admin.Resource{Scope: ns.Scope(), Kind: KindQueues, Name: q.Name})
	}
	for _, e := range ns.created.Exchanges {
		all = append(all, admin.Resource{Scope: ns.Scope(), Kind: KindExchanges, Name: e.Name})
	}
	for _, p := range ns.created.Policies {
		all = append(all, admin.Resource{Scope: ns.Scope(), Kind: KindPolicies, Name: p.Name})
	}
	return all
}

const (
	// statisticsAge is the maximum age of a queue's statistics, which are updated every 5 s by
	// default.
	statisticsAge = 6 * time.Second
	// maxStatisticsPolls limits how many times a Read polls the statistics, statisticsAge apart.
	// That outlasts the minute within which the broker drops the connection of a dead worker and
	// requeues its messages.
	maxStatisticsPolls = 12
)

// statistics samples the queues' statistics during a Read, because they also count messages that
// cannot be read: those waiting for a delayed retry or a dead-letter target, and those held by a
// dead worker that the broker has not detected yet.
type statistics struct {
	*namespace
	queues  []string
	polls   int
	total   int // messages in all queues; 0 before the first poll
	unacked int // subset of total that is unacked by any consumer, including the audit
}

// MarkQuiescent declares that no message has left one queue for another since that time, so that
// Read can finish sooner. It implements admin.Quiescer.
func (ns *namespace) MarkQuiescent(since time.Time) { ns.quiescentSince = since }

// Read returns every message in the queues without removing any, and counts those that the broker
// holds but does not deliver. anyMissing reports whether the caller expects more than were found.
// It implements admin.Namespace.
func (ns *namespace) Read(ctx context.Context, queues []string, anyMissing func(found map[string][]admin.Stored) bool) (admin.Contents, error) {
	stats := &statistics{namespace: ns, queues: queues}
	r := &audit{admin: ns.admin, keepReading: func(found map[string][]admin.Stored) bool { return stats.keepReading(ctx, found, anyMissing) }}
	if !ns.quiescentSince.IsZero() {
		r.arrivedBy = ns.quiescentSince.Add(auditQuietPolls * auditPoll)
		r.allFound = func(found map[string][]admin.Stored) bool { return !anyMissing(found) }
	}
	found, err := r.readAll(ctx, queues)
	// The statistics are older than found. That does no harm: no message is removed during a Read,
	// so their total still holds, even if a message became readable after they were taken.
	return admin.Contents{Found: found, Unreadable: int64(max(0, stats.total-countMessages(found)))}, err
}

// keepReading reports whether the audit should continue. If messages are missing, it waits for
// statistics that are newer than found, polls them and returns true, so the queues are always read
// once more after the last poll. It polls again only while another consumer holds messages unacked.
func (s *statistics) keepReading(ctx context.Context, found map[string][]admin.Stored, anyMissing func(map[string][]admin.Stored) bool) bool {
	heldByOthers := s.unacked > countMessages(found)
	isDonePolling := s.polls == maxStatisticsPolls || (s.polls > 0 && !heldByOthers)
	if s.Management == nil || isDonePolling {
		return false
	}
	if !anyMissing(found) || !broker.Wait(ctx, statisticsAge) {
		return false
	}
	s.polls++
	s.total, s.unacked = 0, 0
	for _, q := range s.detailsOf(ctx, s.queues) {
		s.total += q.Total
		s.unacked += q.Unacked
	}
	return true
}

func countMessages(found map[string][]admin.Stored) (n int) {
	for _, messages := range found {
		n += len(messages)
	}
	return n
}

// Unacked implements admin.Namespace.
func (ns *namespace) Unacked(ctx context.Context, queue string) (int, error) {
	if ns.Management == nil {
		return 0, errNoManagement
	}
	return ns.Management.Unacked(ctx, ns.Scope(), queue)
}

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
	var connections []connection
	if err := ns.do(ctx, http.MethodGet, apiPath("vhosts", ns.Scope(), "connections")+"?columns=user_provided_name,state", nil, &connections); err != nil {
		return false, false, fmt.Errorf("list the connections of virtual host %q: %w", ns.Scope(), err)
	}
	for _, c := range connections {
		for _, prefix := range prefixes {
			if c.State != "" && strings.HasPrefix(c.Name, prefix) {
				throttled, known = throttled || c.State == "flow", true
			}
		}
	}
	return throttled, known, nil
}
