package jetstream

import (
	"context"
	"net"
	"net/url"

	"spillway/internal/broker/admin"
)

var (
	_ admin.Hosting = (*site)(nil)
	_ admin.Peeker  = (*site)(nil)
)

// Address implements admin.Addressed. It has the first server; a client learns the others of a cluster from that.
func (s *site) Address() (*url.URL, admin.TLS) {
	e := s.driver.endpoints[0]
	at := &url.URL{Scheme: e.scheme, Host: net.JoinHostPort(e.host, e.port)}
	switch {
	case e.token != "":
		at.User = url.User(e.token)
	case e.username != "":
		at.User = url.UserPassword(e.username, e.password)
	}
	return at, s.driver.config.TLS
}

// ClientNames implements admin.Hosting. A work queue stream allows one consumer for a subject, so the service must use that of the run, or update it.
func (s *site) ClientNames() map[string]string {
	l := s.driver.scope.layout
	work, parking := l.queues[l.plan.Work], l.queues[l.plan.Parking]
	return map[string]string{
		"stream": work.stream, "consumer": work.consumer, "queue": work.subject + ".>", "parking": parking.subject + "." + l.plan.ParkingKey,
		"credentials": s.driver.config.Credentials,
	}
}

// Peek implements admin.Peeker: reading a stream is no delivery.
func (s *site) Peek(ctx context.Context, queue string) ([]admin.Stored, error) {
	contents, err := s.Read(ctx, []string{queue}, nil)
	return contents.Found[queue], err
}
