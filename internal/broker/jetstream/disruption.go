package jetstream

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/nats-io/nats.go/jetstream"

	"spillway/internal/broker/admin"
)

var errNotWhole = errors.New("the stream is not as it was made")

// Unbind implements admin.Breakable: the queues' subjects are taken from their streams, and come back to them.
func (s *site) Unbind(target admin.Target) admin.Disruption {
	bound := func(yes bool) func(context.Context) error {
		return func(ctx context.Context) error {
			return s.change(ctx, target, func(c *jetstream.StreamConfig, subject string) {
				c.Subjects = slices.DeleteFunc(c.Subjects, func(one string) bool { return one == subject || one == s.nowhere(c.Name) })
				if yes {
					c.Subjects = append(c.Subjects, subject)
				}
				if len(c.Subjects) == 0 { // the server would take the stream's name for its subject
					c.Subjects = []string{s.nowhere(c.Name)}
				}
			})
		}
	}
	return admin.Disruption{Hold: admin.Hold(bound(false), bound(true)), Ping: s.whole(target, func(c *jetstream.StreamConfig, subject string) bool {
		return slices.Contains(c.Subjects, subject)
	})}
}

// nowhere returns a subject that nobody publishes to.
func (s *site) nowhere(stream string) string { return s.Scope() + ".nowhere." + stream }

// FillParking implements admin.Breakable: a stream that may hold one byte refuses every message, and keeps what it has.
func (s *site) FillParking() admin.Disruption {
	size := int64(-1) // before the fault
	fill := func(ctx context.Context) error {
		return s.change(ctx, admin.Parking, func(c *jetstream.StreamConfig, _ string) {
			if c.MaxBytes != 1 {
				size = c.MaxBytes
			}
			c.MaxBytes, c.Discard = 1, jetstream.DiscardNew
		})
	}
	restore := func(ctx context.Context) error {
		return s.change(ctx, admin.Parking, func(c *jetstream.StreamConfig, _ string) { c.MaxBytes = size })
	}
	return admin.Disruption{
		Hold: admin.Hold(fill, restore),
		Ping: s.whole(admin.Parking, func(c *jetstream.StreamConfig, _ string) bool { return c.MaxBytes != 1 }),
	}
}

// change changes the streams of the queues that are meant.
func (s *site) change(ctx context.Context, target admin.Target, how func(c *jetstream.StreamConfig, subject string)) error {
	return s.each(ctx, target, func(api jetstream.JetStream, c jetstream.StreamConfig, subject string) error {
		how(&c, subject)
		_, err := api.UpdateStream(ctx, c)
		return err
	})
}

// whole looks whether the streams of the queues that are meant are as they should be.
func (s *site) whole(target admin.Target, is func(c *jetstream.StreamConfig, subject string) bool) func(context.Context) error {
	return func(ctx context.Context) error {
		return s.each(ctx, target, func(_ jetstream.JetStream, c jetstream.StreamConfig, subject string) error {
			if !is(&c, subject) {
				return errNotWhole
			}
			return nil
		})
	}
}

// each does something for every queue that is meant, with its stream and its subject, up to the first error.
func (s *site) each(ctx context.Context, target admin.Target, do func(jetstream.JetStream, jetstream.StreamConfig, string) error) error {
	c, api, err := s.client.open(ctx)
	if err != nil {
		return err
	}
	l, err := s.driver.scope.of(ctx, c)
	if err != nil {
		return err
	}
	for _, name := range target.Queues(l.plan) {
		q := l.queues[name]
		_, err := retryInCluster(ctx, c, func(ctx context.Context) (jetstream.Stream, error) {
			stream, err := api.Stream(ctx, q.stream)
			if err == nil {
				err = do(api, stream.CachedInfo().Config, q.subject+".>")
			}
			return stream, err
		})
		if err != nil {
			return apiError(c, fmt.Sprintf("stream %q", q.stream), err)
		}
	}
	return nil
}

// Stuck implements admin.Breakable. Consumers park by themselves, so only those of this process are known.
func (s *site) Stuck(ctx context.Context) (n int64) {
	c, _, err := s.client.open(ctx)
	if err != nil {
		return 0
	}
	l, err := s.driver.scope.of(ctx, c)
	if err != nil {
		return 0
	}
	for _, name := range l.plan.WorkQueues() {
		l.queues[name].unparked.Range(func(any, any) bool {
			n++
			return true
		})
	}
	return n
}
