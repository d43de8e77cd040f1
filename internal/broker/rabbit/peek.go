package rabbit

import (
	"context"
	"errors"
	"fmt"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
)

var _ admin.Peeker = (*site)(nil)

const (
	peekPoll = 10 * time.Millisecond
	// peekWithin ends a look: somebody else may have taken what was counted.
	peekWithin = 2 * time.Second
)

// errCounted says why an old broker is not asked.
var errCounted = fmt.Errorf("%w before RabbitMQ 4.3: giving a message back counts as a failed delivery", errors.ErrUnsupported)

// Peek implements admin.Peeker.
func (s *site) Peek(ctx context.Context, queue string) ([]admin.Stored, error) {
	found, err := s.admin.peek(ctx, queue)
	if err != nil {
		return nil, fmt.Errorf("look into queue %q: %w", queue, err)
	}
	return found, nil
}

// peek holds as many messages as lie ready, and as one consumer may have, and returns them by basic.nack.
func (a *Admin) peek(ctx context.Context, queue string) ([]admin.Stored, error) {
	depth, err := a.Depth(ctx, queue)
	if err != nil || depth.Ready == 0 {
		return nil, err
	}
	conn, err := a.driver.dial(ctx, "spillway look")
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, conn.abort)()
	version, _ := conn.Properties["version"].(string)
	if !returnsFreely(version) {
		return nil, errors.Join(errCounted, conn.close(ctx))
	}
	q := &auditQueue{name: queue, waiting: true}
	r := &audit{admin: a, conn: conn, queues: []*auditQueue{q}}
	err = r.hold(ctx, min(depth.Ready, broker.MaxPrefetch))
	if err == nil {
		err = r.stopReaders()
	}
	if err == nil {
		err = r.giveBack()
	}
	err = errors.Join(err, conn.close(ctx))
	r.wait()
	if err == nil {
		back, cancel := context.WithTimeout(ctx, peekWithin)
		defer cancel()
		r.awaitReturn(back) // who asks next must not miss them
	}
	return q.stored, err
}

// hold reads until so many messages have come.
func (r *audit) hold(ctx context.Context, want int) error {
	if err := r.makeRoom(); err != nil {
		return err
	}
	for began := time.Now(); r.read.Load() < int64(want) && time.Since(began) < peekWithin; {
		if !broker.Wait(ctx, peekPoll) {
			return context.Cause(ctx)
		}
	}
	return nil
}

// returnsFreely reports whether a broker does not count a message as failed that comes back by basic.nack.
func returnsFreely(version string) bool {
	major, minor, known := MajorMinor(version)
	return known && (major > 4 || major == 4 && minor >= 3)
}
