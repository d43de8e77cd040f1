package rabbit

import (
	"context"
	"errors"
	"fmt"
	"sync"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

// Admin declares, inspects and deletes a topology over AMQP. It keeps one connection, opened when first needed and again
// after an error. It is safe for concurrent use; calls run one after another.
type Admin struct {
	driver *Driver

	mu      sync.Mutex
	conn    *connection   // nil when there is none; guarded by mu
	channel *amqp.Channel // guarded by mu
}

// NewAdmin makes an admin on the driver's virtual host. It dials nothing.
func NewAdmin(d *Driver) *Admin { return &Admin{driver: d} }

// Close ends the connection. The admin can be used again.
func (a *Admin) Close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.conn != nil {
		_ = a.conn.close(context.Background()) // bounded; nothing is in flight
	}
	a.conn, a.channel = nil, nil
}

// operation is one thing asked of the broker.
type operation struct {
	what string // for its error
	do   func(*amqp.Channel) error
}

// do runs one operation on the channel, bounded by ctx. A failed operation costs the channel, so the connection too: the
// next call starts afresh.
func (a *Admin) do(ctx context.Context, what string, do func(*amqp.Channel) error) error {
	return a.connected(ctx, what, func() error { return channelError(what, do(a.channel)) })
}

// doAll runs operations that do not depend on each other side by side, each on a channel of its own.
func (a *Admin) doAll(ctx context.Context, all []operation) error {
	if len(all) == 0 {
		return nil
	}
	return a.connected(ctx, all[0].what, func() error {
		return together(ctx, all, func(_ int, o operation) error {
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

// connected works on the connection, bounded by ctx; what begins the error of one that cannot be had, or not in time.
func (a *Admin) connected(ctx context.Context, what string, work func() error) error {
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
	_ = a.conn.close(context.Background()) // bounded; the error that matters is that of the work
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
		return fmt.Errorf("%w: %s closed the connection", broker.ErrUnreachable, conn.at)
	}
	a.conn, a.channel = conn, channel
	return nil
}

// Declare makes the plan's exchanges, queues and bindings. Policies are the management API's part. Declaring what exists
// with the same arguments changes nothing; with other arguments it fails.
func (a *Admin) Declare(ctx context.Context, p *topology.Plan) error {
	var ends, between []operation
	for _, e := range p.Exchanges {
		ends = append(ends, operation{fmt.Sprintf("declare exchange %q", e.Name), func(ch *amqp.Channel) error {
			return ch.ExchangeDeclare(e.Name, e.Kind, true, false, false, false, nil)
		}})
	}
	for _, q := range p.Queues {
		ends = append(ends, operation{fmt.Sprintf("declare queue %q", q.Name), func(ch *amqp.Channel) error {
			_, err := ch.QueueDeclare(q.Name, true, false, false, false, q.Arguments)
			return err
		}})
	}
	for _, b := range p.Bindings {
		between = append(between, binding(b))
	}
	if err := a.doAll(ctx, ends); err != nil {
		return err
	}
	return a.doAll(ctx, between)
}

func binding(b topology.Binding) operation {
	return operation{fmt.Sprintf("bind queue %q to exchange %q", b.Queue, b.Exchange), func(ch *amqp.Channel) error {
		return ch.QueueBind(b.Queue, b.Key, b.Exchange, false, nil)
	}}
}

// Bind makes one binding. One that exists is no error.
func (a *Admin) Bind(ctx context.Context, b topology.Binding) error {
	one := binding(b)
	return a.do(ctx, one.what, one.do)
}

// Unbind removes one binding. One that does not exist is no error.
func (a *Admin) Unbind(ctx context.Context, b topology.Binding) error {
	return a.do(ctx, fmt.Sprintf("unbind queue %q from exchange %q", b.Queue, b.Exchange), func(ch *amqp.Channel) error {
		return ch.QueueUnbind(b.Queue, b.Key, b.Exchange, nil)
	})
}

// VerifyPassive checks that every exchange and queue of the plan exists. Bindings cannot be seen over AMQP. The first
// missing one is returned, wrapping ErrNotFound.
func (a *Admin) VerifyPassive(ctx context.Context, p *topology.Plan) error {
	for _, e := range p.Exchanges {
		err := a.do(ctx, fmt.Sprintf("look for exchange %q", e.Name), func(ch *amqp.Channel) error {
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

// Missing returns the part of the plan's exchanges and queues that does not exist.
func (a *Admin) Missing(ctx context.Context, p *topology.Plan) (topology.Plan, error) {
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

// Delete removes the plan's queues and exchanges. What does not exist is no error.
func (a *Admin) Delete(ctx context.Context, p *topology.Plan) error {
	var all []operation
	for _, q := range p.Queues {
		all = append(all, operation{fmt.Sprintf("delete queue %q", q.Name), func(ch *amqp.Channel) error {
			_, err := ch.QueueDelete(q.Name, false, false, false)
			return err
		}})
	}
	for _, e := range p.Exchanges {
		all = append(all, operation{fmt.Sprintf("delete exchange %q", e.Name), func(ch *amqp.Channel) error {
			return ch.ExchangeDelete(e.Name, false, false)
		}})
	}
	return a.doAll(ctx, all)
}

// Depth returns the ready messages and consumers of a queue: what a passive declare tells is exact, at once. Unacked messages are not in it.
func (a *Admin) Depth(ctx context.Context, queue string) (admin.Depth, error) {
	var depth admin.Depth
	err := a.do(ctx, fmt.Sprintf("look at queue %q", queue), func(ch *amqp.Channel) error {
		q, err := ch.QueueDeclarePassive(queue, true, false, false, false, nil)
		depth = admin.Depth{Ready: q.Messages, Consumers: q.Consumers}
		return err
	})
	return depth, err
}
