package rabbit

import (
	"context"
	"fmt"
	"net/url"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/rabbit/frame"
	"spillway/internal/broker/topology"
)

// Driver implements admin.Site.
func (s *site) Driver(heartbeat time.Duration) broker.Driver {
	return s.driver.WithHeartbeat(heartbeat)
}

// Scope implements admin.Site: the virtual host.
func (s *site) Scope() string { return s.driver.Vhost() }

// Address implements admin.Addressed.
func (s *site) Address() (*url.URL, admin.TLS) { return s.driver.URL(), s.driver.TLS() }

// Where implements admin.Site.
func (s *site) Where() string {
	switch s.broker.options.Isolation {
	case topology.IsolationVhost:
		return fmt.Sprintf("virtual host %q", s.Scope())
	case topology.IsolationPrefix:
		return fmt.Sprintf("the names that start with %q in virtual host %q", s.broker.options.Prefix+".", s.Scope())
	default:
		return "the queues as they were declared"
	}
}

// Depth implements admin.Site. A passive declare is exact at once, where the management API's statistics are seconds old.
func (s *site) Depth(ctx context.Context, queue string) (admin.Depth, error) {
	return s.admin.Depth(ctx, queue)
}

// DiedAt implements admin.Site.
func (s *site) DiedAt(d *broker.Delivery) time.Time { return frame.FirstDeath(d.Baggage) }

// Header implements admin.Site.
func (s *site) Header(d *broker.Delivery, name string) string { return frame.TextOf(d.Baggage, name) }

// Made implements admin.Site. Queues come first: their policies hold messages back.
func (s *site) Made() (all []admin.Resource) {
	for _, q := range s.made.Queues {
		all = append(all, admin.Resource{Scope: s.Scope(), Kind: KindQueues, Name: q.Name})
	}
	for _, e := range s.made.Exchanges {
		all = append(all, admin.Resource{Scope: s.Scope(), Kind: KindExchanges, Name: e.Name})
	}
	for _, p := range s.made.Policies {
		all = append(all, admin.Resource{Scope: s.Scope(), Kind: KindPolicies, Name: p.Name})
	}
	return all
}

const (
	// statisticsAge bounds how old the statistics of a queue are: they move on a tick of 5 s by default.
	statisticsAge = 6 * time.Second
	// maxLooks bounds how often they are asked: within a minute the broker has given up every connection that is silent.
	maxLooks = 12
)

// statistics is a look at the queues' statistics during a Read. Some messages may be where nobody can read them: the broker keeps them until a
// delay of its own is over or a dead-letter target takes them, or it does not know yet that a worker is gone. The statistics count them.
type statistics struct {
	*site
	queues []string
	looks  int
	total  int // messages in all queues; 0 before anybody asked
	held   int // of these, given out, to us or to others
}

// Still implements admin.Mover.
func (s *site) Still(since time.Time) { s.still = since }

// Read implements admin.Site.
func (s *site) Read(ctx context.Context, queues []string, missing func(found map[string][]admin.Stored) bool) (admin.Contents, error) {
	seen := &statistics{site: s, queues: queues}
	r := &audit{admin: s.admin, more: func(found map[string][]admin.Stored) bool { return seen.goOn(ctx, found, missing) }}
	if !s.still.IsZero() {
		r.arrived = s.still.Add(auditQuiet * auditPoll)
		r.complete = func(found map[string][]admin.Stored) bool { return !missing(found) }
	}
	found, err := r.all(ctx, queues)
	// Nobody takes any out meanwhile, so it does not matter when a message became readable.
	return admin.Contents{Found: found, Kept: int64(max(0, seen.total-count(found)))}, err
}

// goOn waits for statistics that are younger than what was found, while messages are missing, and says whether to read on then. The last look
// comes after the last statistics.
func (s *statistics) goOn(ctx context.Context, found map[string][]admin.Stored, missing func(map[string][]admin.Stored) bool) bool {
	heldByOthers := s.held > count(found)
	if s.Management == nil || s.looks == maxLooks || s.looks > 0 && !heldByOthers {
		return false
	}
	if !missing(found) || !broker.Wait(ctx, statisticsAge) {
		return false
	}
	s.looks++
	s.total, s.held = 0, 0
	for _, name := range s.queues {
		if q, err := s.Queue(ctx, s.Scope(), name); err == nil {
			s.total += q.Total
			s.held += q.Unacked
		}
	}
	return true
}

func count(found map[string][]admin.Stored) (n int) {
	for _, messages := range found {
		n += len(messages)
	}
	return n
}

// Traffic implements admin.Site.
func (s *site) Traffic(ctx context.Context, queue string) (admin.Traffic, error) {
	if s.Management == nil {
		return admin.Traffic{}, errNoManagement
	}
	return s.Management.Traffic(ctx, s.Scope(), queue)
}
