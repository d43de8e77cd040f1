package jetstream

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
)

// site is what one run has on a server. It implements admin.Site.
type site struct {
	admin.Lacks // only the server's own account may end connections, and the delay of a message is in the message

	client *client
	driver *Driver
}

var _ admin.Site = (*site)(nil)

// Driver implements admin.Site.
func (s *site) Driver(heartbeat time.Duration) broker.Driver {
	return s.driver.WithHeartbeat(heartbeat)
}

// Scope implements admin.Site: what the names of streams and subjects begin with.
func (s *site) Scope() string { return s.driver.scope.name }

// Where implements admin.Site.
func (s *site) Where() string { return fmt.Sprintf("the streams whose names begin with %q", s.Scope()) }

// Depth implements admin.Site. The server counts what is held with what was returned, so all is ready that this process does not hold: what a
// dead consumer had, for one, or what waits until it comes again.
func (s *site) Depth(ctx context.Context, name string) (admin.Depth, error) {
	c, api, err := s.client.open(ctx)
	if err != nil {
		return admin.Depth{}, err
	}
	_, q, err := s.driver.scope.queue(ctx, c, name)
	if err != nil {
		return admin.Depth{}, err
	}
	info, err := q.look(ctx, c, api)
	if err != nil {
		return admin.Depth{}, err
	}
	returned := max(0, info.NumAckPending-int(q.held.Load()))
	return admin.Depth{Ready: int(info.NumPending) + returned, Consumers: max(int(q.consumers.Load()), info.NumWaiting)}, nil
}

// Remove implements admin.Site.
func (s *site) Remove(ctx context.Context) error {
	c, api, err := s.client.open(ctx)
	if err != nil {
		return err
	}
	streams, err := streamNames(ctx, c, api, jetstream.WithStreamListSubject(s.Scope()+".>"))
	return errors.Join(err, s.delete(ctx, streams))
}

// delete removes streams with all that is in them. It goes on after an error and joins what went wrong.
func (s *site) delete(ctx context.Context, streams []string) (problems error) {
	for _, name := range streams {
		c, api, err := s.client.open(ctx)
		if err == nil {
			_, err = retryInCluster(ctx, c, func(ctx context.Context) (string, error) { return name, api.DeleteStream(ctx, name) })
			err = apiError(c, fmt.Sprintf("delete stream %q", name), err)
		}
		if !errors.Is(err, admin.ErrNotFound) {
			problems = errors.Join(problems, err)
		}
	}
	return problems
}
