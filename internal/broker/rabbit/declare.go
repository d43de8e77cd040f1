package rabbit

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker"
)

const (
	// declarationGrace is how long declarations may go on after their context is cancelled.
	declarationGrace = 5 * time.Second
	// declarationAttempts is how often declarations are tried. RabbitMQ gives up on a quorum queue that has no
	// leader after 5 s, and deletes it (4.3.6), so one stall of the broker costs an attempt.
	declarationAttempts = 3
)

// declareWhole calls declare, which must be idempotent, and again if a stall may have caused its error.
//
// It lets declarations that have begun finish, since the caller deletes the queues next. If a quorum queue with
// at-least-once dead-lettering is deleted during its declaration, the node can declare no such queue until it
// is restarted (rabbitmq-server#16652, 4.3.6).
func declareWhole(ctx context.Context, declare func(context.Context) error) error {
	if ctx.Err() != nil {
		return declare(ctx) // fails before it has sent anything
	}
	late, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	defer cancel(nil)
	defer context.AfterFunc(ctx, func() {
		broker.Wait(late, declarationGrace)
		cancel(context.Cause(ctx))
	})()
	err := declare(late)
	for attempt := 1; attempt < declarationAttempts && mayBeStall(err) && ctx.Err() == nil; attempt++ {
		err = declare(late)
	}
	return err
}

// mayBeStall reports whether a declaration may have failed because a queue did not start in time. Over AMQP,
// that closes the connection, so concurrent declarations may see only the close. An import fails at the queue's
// bindings, if it has any.
func mayBeStall(err error) bool {
	if reply, ok := errors.AsType[*amqp.Error](err); ok {
		return reply.Code == amqp.InternalError
	}
	return errors.Is(err, broker.ErrClosed) || errors.Is(err, ErrManagement) || errors.Is(err, errNotImported)
}

var errNotImported = errors.New("the broker did not create a queue")

// Import imports definitions into a virtual host. They must not name a virtual host themselves.
// It fails if a quorum queue is missing afterwards, or another that is needed.
func (m *Management) Import(ctx context.Context, vhost string, definitions []byte, needed ...string) error {
	err := declareWhole(ctx, func(ctx context.Context) error {
		if err := m.do(ctx, http.MethodPost, apiPath("definitions", vhost), json.RawMessage(definitions), nil); err != nil {
			return err
		}
		return m.checkImported(ctx, vhost, definitions, needed)
	})
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errNotImported):
		return fmt.Errorf("import setup.definitions: %w; the broker is overloaded, or does not support a setting of that queue, "+
			"such as x-queue-master-locator: remove it from the file, or use an older broker (docs/reference/servers.md)", err)
	case errors.Is(err, ErrManagement):
		return fmt.Errorf("import setup.definitions: %w; correct or remove that part of the file, or, if it is valid, run with --uri on a broker that supports it, "+
			"or with --source host on an older one (docs/reference/servers.md)", err)
	default:
		return fmt.Errorf("import setup.definitions: %w", err)
	}
}

// checkImported checks that the quorum queues and the needed queues of definitions exist. An import succeeds
// even if a queue did not start or uses a deprecated feature, and skips names that start with "amq." (4.3.6).
func (m *Management) checkImported(ctx context.Context, vhost string, definitions []byte, needed []string) error {
	type queue struct {
		Name      string         `json:"name"`
		Arguments map[string]any `json:"arguments"`
	}
	var defined struct {
		Queues []queue `json:"queues"`
	}
	if err := json.Unmarshal(definitions, &defined); err != nil {
		return err
	}
	var existing []queue
	if err := m.do(ctx, http.MethodGet, apiPath(KindQueues, vhost)+"?disable_stats=true&columns=name", nil, &existing); err != nil {
		return err
	}
	exists := make(map[string]bool, len(existing))
	for _, q := range existing {
		exists[q.Name] = true
	}
	for _, q := range defined.Queues {
		quorum := q.Arguments[amqp.QueueTypeArg] == amqp.QueueTypeQuorum && !strings.HasPrefix(q.Name, "amq.")
		if !exists[q.Name] && (quorum || slices.Contains(needed, q.Name)) {
			return fmt.Errorf("%w: %q", errNotImported, q.Name)
		}
	}
	return nil
}
