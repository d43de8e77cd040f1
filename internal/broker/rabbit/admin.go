package rabbit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	amqp "github.com/rabbitmq/amqp091-go"
	"golang.org/x/sync/errgroup"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
)

// Admin declares, inspects and deletes a topology over AMQP. It keeps one connection, which it
// opens on first use and reopens after an error. It is safe for concurrent use; calls are
// serialised.
type Admin struct {
	driver   *Driver
	identify func(*envelope.Content) string // see admin.Identifier; may be nil

	mu      sync.Mutex
	conn    *connection   // nil while disconnected; guarded by mu
	channel *amqp.Channel // guarded by mu

	depthChannels [maxDepthChannels]*amqp.Channel // opened on first use, the first being channel; guarded by mu
}

// NewAdmin returns an Admin for the driver's virtual host. It opens no connection.
func NewAdmin(d *Driver) *Admin { return &Admin{driver: d} }

// Close closes the connection. The next call of another method reopens it.
func (a *Admin) Close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.conn != nil {
		_ = a.conn.close(context.Background()) // close has its own timeout, and nothing is in flight
	}
	a.conn, a.channel = nil, nil
}

// operation is one request to the broker.
type operation struct {
	what string // description, which prefixes the operation's error
	do   func(*amqp.Channel) error
}

// do runs one operation on the shared channel, within ctx. A failed operation closes the channel,
// so the connection is closed too and the next call reconnects.
func (a *Admin) do(ctx context.Context, what string, do func(*amqp.Channel) error) error {
	return a.withConnection(ctx, what, func() error { return channelError(what, do(a.channel)) })
}

// doAll runs independent operations concurrently, each on its own channel.
func (a *Admin) doAll(ctx context.Context, operations []operation) error {
	if len(operations) == 0 {
		return nil
	}
	return a.withConnection(ctx, operations[0].what, func() error {
		return concurrently(ctx, operations, func(_ int, o operation) error {
			channel, err := a.conn.Channel()
			if err == nil {
				err = o.do(channel)
			}
			if err == nil {
				err = channel.Close()
			}
			return channelError(o.what, err)
		})
	})
}

// withConnection runs work with the connection open, and aborts the connection if ctx is cancelled.
// what prefixes connection and cancellation errors.
func (a *Admin) withConnection(ctx context.Context, what string, work func() error) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err := a.open(ctx); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	stop := context.AfterFunc(ctx, a.conn.abort)
	err := work()
	aborted := !stop()
	if err == nil && !aborted {
		return nil
	}
	_ = a.conn.close(context.Background()) // close has its own timeout; the error of work matters more
	a.conn, a.channel = nil, nil
	if aborted {
		return fmt.Errorf("%s: %w", what, context.Cause(ctx))
	}
	return err
}

func (a *Admin) open(ctx context.Context) error {
	if a.conn != nil && !a.conn.IsClosed() && !a.channel.IsClosed() {
		return nil
	}
	if a.conn != nil {
		a.conn.abort()
		a.conn = nil
	}
	conn, err := a.driver.dial(ctx, "spillway admin")
	if err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, conn.abort)
	channel, err := conn.Channel()
	if err != nil || !stop() {
		conn.abort()
		return fmt.Errorf("%w: %s closed the connection", broker.ErrUnreachable, conn.endpoint)
	}
	a.conn, a.channel = conn, channel
	a.depthChannels = [maxDepthChannels]*amqp.Channel{channel}
	return nil
}

// Declare declares the plan's exchanges, queues and bindings. Policies are set through the
// management API instead. Redeclaring with the same arguments changes nothing; with different
// arguments it fails.
func (a *Admin) Declare(ctx context.Context, p *topology.Plan) error {
	var objects, bindings []operation
	for _, e := range p.Exchanges {
		objects = append(objects, operation{fmt.Sprintf("declare exchange %q", e.Name), func(ch *amqp.Channel) error {
			return ch.ExchangeDeclare(e.Name, e.Kind, true, false, false, false, nil)
		}})
	}
	for _, q := range p.Queues {
		objects = append(objects, operation{fmt.Sprintf("declare queue %q", q.Name), func(ch *amqp.Channel) error {
			if ctx.Err() != nil { // declareWhole waits only for the declarations that have begun
				return nil //nolint:nilerr // an error would end that wait early, and the next step fails anyway
			}
			_, err := ch.QueueDeclare(q.Name, true, false, false, false, q.Arguments)
			return err
		}})
	}
	for _, b := range p.Bindings {
		bindings = append(bindings, bindOperation(b))
	}
	if err := declareWhole(ctx, func(ctx context.Context) error { return a.doAll(ctx, objects) }); err != nil {
		return err
	}
	if ctx.Err() != nil {
		return fmt.Errorf("declare the queues: %w", context.Cause(ctx))
	}
	return a.doAll(ctx, bindings)
}

func bindOperation(b topology.Binding) operation {
	return operation{fmt.Sprintf("bind queue %q to exchange %q", b.Queue, b.Exchange), func(ch *amqp.Channel) error {
		return ch.QueueBind(b.Queue, b.Key, b.Exchange, false, nil)
	}}
}

// Bind creates a binding. It is not an error if the binding exists.
func (a *Admin) Bind(ctx context.Context, b topology.Binding) error {
	bind := bindOperation(b)
	return a.do(ctx, bind.what, bind.do)
}

// Unbind removes a binding. It is not an error if the binding does not exist.
func (a *Admin) Unbind(ctx context.Context, b topology.Binding) error {
	return a.do(ctx, fmt.Sprintf("unbind queue %q from exchange %q", b.Queue, b.Exchange), func(ch *amqp.Channel) error {
		return ch.QueueUnbind(b.Queue, b.Key, b.Exchange, nil)
	})
}

// VerifyPassive checks, with passive declares, that every exchange and queue of the plan exists. It
// does not check bindings, which AMQP cannot list. The error names the first missing exchange or
// queue and wraps admin.ErrNotFound.
func (a *Admin) VerifyPassive(ctx context.Context, p *topology.Plan) error {
	for _, e := range p.Exchanges {
		err := a.do(ctx, fmt.Sprintf("check exchange %q", e.Name), func(ch *amqp.Channel) error {
			return ch.ExchangeDeclarePassive(e.Name, e.Kind, true, false, false, false, nil)
		})
		if err != nil {
			return err
		}
	}
	for _, q := range p.Queues {
		if _, err := a.Depth(ctx, q.Name); err != nil {
			return err
		}
	}
	return nil
}

// Undeclared returns the plan's exchanges and queues that do not exist.
func (a *Admin) Undeclared(ctx context.Context, p *topology.Plan) (topology.Plan, error) {
	var missing topology.Plan
	for _, e := range p.Exchanges {
		err := a.VerifyPassive(ctx, &topology.Plan{Exchanges: []topology.Exchange{e}})
		if errors.Is(err, admin.ErrNotFound) {
			missing.Exchanges = append(missing.Exchanges, e)
		} else if err != nil {
			return topology.Plan{}, err
		}
	}
	for _, q := range p.Queues {
		_, err := a.Depth(ctx, q.Name)
		if errors.Is(err, admin.ErrNotFound) {
			missing.Queues = append(missing.Queues, q)
		} else if err != nil {
			return topology.Plan{}, err
		}
	}
	return missing, nil
}

// Delete removes the plan's queues and exchanges, ignoring those that do not exist.
func (a *Admin) Delete(ctx context.Context, p *topology.Plan) error {
	var operations []operation
	for _, q := range p.Queues {
		operations = append(operations, operation{fmt.Sprintf("delete queue %q", q.Name), func(ch *amqp.Channel) error {
			_, err := ch.QueueDelete(q.Name, false, false, false)
			return err
		}})
	}
	for _, e := range p.Exchanges {
		operations = append(operations, operation{fmt.Sprintf("delete exchange %q", e.Name), func(ch *amqp.Channel) error {
			return ch.ExchangeDelete(e.Name, false, false)
		}})
	}
	return a.doAll(ctx, operations)
}

// Depth returns the number of ready messages and consumers of a queue. It uses a passive declare,
// which is exact and current, but does not count unacked messages.
func (a *Admin) Depth(ctx context.Context, queue string) (admin.Depth, error) {
	depths, err := a.Depths(ctx, []string{queue})
	if err != nil {
		return admin.Depth{}, err
	}
	return depths[0], nil
}

// A passive declare is synchronous, so a channel takes a round trip for each queue. A managed broker
// limits channels, so a few queues get no further one, and 1,000 queues take 63 round trips.
const (
	queuesPerDepthChannel = 16
	maxDepthChannels      = 16
)

// Depths is Depth for several queues, which it asks in parallel. Other calls take turns with it.
func (a *Admin) Depths(ctx context.Context, queues []string) ([]admin.Depth, error) {
	channels := min(1+len(queues)/queuesPerDepthChannel, maxDepthChannels)
	depths := make([]admin.Depth, 0, len(queues))
	for round := range slices.Chunk(queues, channels) {
		found := make([]admin.Depth, len(round))
		err := a.withConnection(ctx, inspecting(round[0]), func() error {
			var group errgroup.Group
			for i, queue := range round {
				group.Go(func() (err error) {
					found[i], err = a.depthOn(i, queue)
					return channelError(inspecting(queue), err)
				})
			}
			return group.Wait()
		})
		if err != nil {
			return nil, err
		}
		depths = append(depths, found...)
	}
	return depths, nil
}

func inspecting(queue string) string { return fmt.Sprintf("inspect queue %q", queue) }

// depthOn asks for a depth on the i-th channel. The caller holds the lock.
func (a *Admin) depthOn(i int, queue string) (_ admin.Depth, err error) {
	if a.depthChannels[i] == nil {
		if a.depthChannels[i], err = a.conn.Channel(); err != nil {
			return admin.Depth{}, err
		}
	}
	q, err := a.depthChannels[i].QueueDeclarePassive(queue, true, false, false, false, nil)
	return admin.Depth{Ready: q.Messages, Consumers: q.Consumers}, err
}
