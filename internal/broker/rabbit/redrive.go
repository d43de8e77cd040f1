package rabbit

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/rabbit/frame"
	"spillway/internal/envelope"
)

// RedrivePrefix starts the name of the exchange that a redrive declares for its duration.
const RedrivePrefix = "spillway.redrive."

// originalKeyHeaders are the headers in which consumers that republish a failed message record its
// routing key. The second is Spring AMQP's.
var originalKeyHeaders = []string{"x-original-routing-key", "x-original-routingKey"}

// redriveRoute sends copies of parked messages back to one queue. It implements admin.Route.
//
// Without a dead-letter-routing-key, a queue dead-letters a message under the key that it arrived
// with, so a copy must keep the original key. The default exchange would replace that with the
// queue's name, and the original exchange would deliver to every other subscriber again. So copies
// go through a fanout exchange that is bound to the queue alone. A fanout exchange also ignores the
// extra routing keys in the header CC, so a copy can keep that header.
type redriveRoute struct {
	ns       *namespace
	options  admin.RouteOptions
	exchange string // the fanout exchange
	declared bool   // the exchange may exist, so Close deletes it

	frameMax    int // in bytes; 0 until readLimits has run
	major       int // the broker's major version; 0 if unknown
	destination destination
	checked     map[string]error // cached results of the method once, by check name
}

var _ admin.Redriver = (*namespace)(nil)

// RedriveRoute implements admin.Redriver.
func (ns *namespace) RedriveRoute(o admin.RouteOptions) admin.Route {
	if o.Warn == nil {
		o.Warn = func(string) {}
	}
	return &redriveRoute{
		ns: ns, options: o, exchange: RedrivePrefix + strings.ToLower(rand.Text()), checked: map[string]error{},
	}
}

// Prepare sets the exchange and routing key of m, the copy of d, and checks that the broker will
// accept m, keep it, and can dead-letter it again. It implements admin.Route.
func (r *redriveRoute) Prepare(ctx context.Context, d *broker.Delivery, m *broker.Message) error {
	if err := r.once("limits", func() error { return r.readLimits(ctx) }); err != nil {
		return err
	}
	content, err := frame.SplitContent(d.Baggage)
	if err != nil {
		return fmt.Errorf("%w: %w", broker.ErrUnsafeCopy, err)
	}
	key, knownSafe := r.routingKey(d, &content)
	keys := []string{key}
	if m.Verbatim {
		r.editContent(&content)
		m.Baggage = content.String()
		keys = slices.Concat(keys, content.TextsOf("CC"), content.TextsOf("BCC"))
	}
	m.Exchange, m.RoutingKey = "", key
	if len(keys) > 1 || key != r.options.To {
		m.Exchange = r.exchange
	}
	size := headerFrameSize(m)
	if size > r.frameMax {
		return fmt.Errorf("%w: its properties and headers need a frame of %d bytes, and frame_max is %d", broker.ErrTooLarge, size, r.frameMax)
	}
	if m.Verbatim || key != r.options.To {
		if err := r.checkDeadLettering(keys, knownSafe); err != nil {
			return err
		}
	}
	if err := r.checkKept(keys, size, len(m.Body)); err != nil {
		return err
	}
	return r.checkPermissions(ctx, m, &content)
}

// once runs a check the first time its name is seen, and returns the cached result.
func (r *redriveRoute) once(name string, check func() error) error {
	err, done := r.checked[name]
	if !done {
		err = check()
		r.checked[name] = err
	}
	return err
}

// readLimits reads the limits of the broker and of the destination queue.
func (r *redriveRoute) readLimits(ctx context.Context) error {
	version, frameMax, err := r.ns.admin.serverLimits(ctx)
	if err != nil {
		return err
	}
	r.frameMax = frameMax
	r.major, _, _ = MajorMinor(version)
	return r.readDestination(ctx, version)
}

// serverLimits returns the broker's version, and its largest frame in bytes.
func (a *Admin) serverLimits(ctx context.Context) (version string, frameMax int, err error) {
	err = a.withConnection(ctx, "read the broker's limits", func() error {
		version, _ = a.conn.Properties["version"].(string)
		frameMax = a.conn.Config.FrameSize
		return nil
	})
	return version, frameMax, err
}

// routingKey returns the routing key for the copy of d. knownSafe means that dead-lettering is
// known to work with that key, normally because the destination queue has dead-lettered the message
// under it before.
func (r *redriveRoute) routingKey(d *broker.Delivery, content *frame.Content) (key string, knownSafe bool) {
	switch {
	case r.options.RoutingKey != "":
		return r.options.RoutingKey, false
	case d.Headers.Republished(): // parked by spillway's workers, whose queues have a dead-letter-routing-key, so any key is safe
		return r.options.To, true
	}
	deaths := slices.DeleteFunc(content.Deaths(), func(death frame.Death) bool { return len(death.RoutingKeys) == 0 })
	for _, death := range slices.Backward(deaths) {
		if death.Queue == r.options.To {
			return death.RoutingKeys[0], true
		}
	}
	for _, name := range originalKeyHeaders {
		if key := frame.TextOf(d.Baggage, name); key != "" && len(key) <= maxRoutingKey {
			return key, false
		}
	}
	switch {
	case len(deaths) > 0:
		return deaths[len(deaths)-1].RoutingKeys[0], false
	case d.Exchange == "": // the key is only the name of the parking queue
		return r.options.To, false
	default:
		return d.RoutingKey, false
	}
}

// maxRoutingKey is the length of an AMQP short string, in bytes.
const maxRoutingKey = 255

// editContent drops user_id if the options ask for it. Before RabbitMQ 4.0, it also renames an x-death
// header that names other queues. Those versions trust a publisher's x-death when they detect
// dead-letter cycles, and drop a message that expires on its way to a queue named there.
func (r *redriveRoute) editContent(content *frame.Content) {
	if r.options.DropUserID {
		content.DropUserID()
	}
	if r.major >= 4 || !slices.ContainsFunc(content.Deaths(), func(death frame.Death) bool { return death.Queue != r.options.To }) {
		return
	}
	content.EditHeaders(func(key string) (string, bool) {
		if key == "x-death" {
			return renamedDeathHeader, true
		}
		return key, key != renamedDeathHeader
	}, func(*frame.Fields) {})
}

// renamedDeathHeader is the name under which a copy keeps its x-death header (see editContent).
const renamedDeathHeader = "x-redriven-death"

// checkDeadLettering returns an error if the destination queue could lose a copy with these routing
// keys. If that cannot be checked, it warns once, unless the key is known to be safe.
func (r *redriveRoute) checkDeadLettering(keys []string, knownSafe bool) error {
	unknown := r.destination.deadLetters.loadErr
	if unknown == nil {
		return r.destination.deadLetters.check(keys)
	}
	if knownSafe {
		return nil
	}
	return r.once("warning", func() error {
		r.options.Warn(fmt.Sprintf("could not check whether queue %q can dead-letter routing key %q: %v", r.options.To, keys[0], unknown))
		return nil
	})
}

// checkPermissions checks that the user may publish m. It declares the fanout exchange when the
// first copy needs it.
func (r *redriveRoute) checkPermissions(ctx context.Context, m *broker.Message, content *frame.Content) error {
	if r.options.DryRun {
		return nil
	}
	if m.Exchange != "" {
		if err := r.once("exchange", func() error { return r.declare(ctx) }); err != nil {
			return err
		}
	}
	user, present := content.UserID()
	if !m.Verbatim || !present || user == r.ns.driver.Username() {
		return nil
	}
	// The broker allows either every user_id other than the login's own, or none, so one probe is
	// enough.
	if err := r.once("user_id", func() error { return r.probe(ctx, "", cmp.Or(user, "-")) }); !isPreconditionFailed(err) {
		return err
	}
	return fmt.Errorf("%w: its user_id is %q, which RabbitMQ does not accept from user %q; log in as that user or as one with the impersonator tag, "+
		"or give --drop-user-id", broker.ErrUnsafeCopy, user, r.ns.driver.Username())
}

func isPreconditionFailed(err error) bool {
	reply, ok := errors.AsType[*amqp.Error](err)
	return ok && reply.Code == amqp.PreconditionFailed
}

// declare creates the fanout exchange and its binding. In between it probes whether the user may
// publish to the exchange: without the binding, the probe reaches no queue.
func (r *redriveRoute) declare(ctx context.Context) error {
	a := r.ns.admin
	err := a.do(ctx, "declare an exchange", func(ch *amqp.Channel) error {
		return ch.ExchangeDeclare(r.exchange, amqp.ExchangeFanout, false, true, false, false, nil)
	})
	r.declared = !errors.Is(err, broker.ErrPermissionDenied)
	if err == nil {
		err = r.probe(ctx, r.exchange, "")
	}
	if err == nil {
		err = a.do(ctx, fmt.Sprintf("bind queue %q", r.options.To), func(ch *amqp.Channel) error { return ch.QueueBind(r.options.To, "", r.exchange, false, nil) })
	}
	if errors.Is(err, broker.ErrPermissionDenied) {
		return fmt.Errorf("%w: it needs a temporary exchange to keep its routing keys and reach only queue %q (%w); give the user configure, write and read "+
			"permission on %s* and write permission on the queue, or replace the key with --routing-key %[2]q", broker.ErrUnsafeCopy, r.options.To, err, RedrivePrefix)
	}
	return err
}

// probe tests whether the user may publish to an exchange with a user_id ("" for none). It
// publishes an empty message that no queue receives, and returns the error with which the broker
// closes the channel, or nil.
func (r *redriveRoute) probe(ctx context.Context, exchange, user string) error {
	return r.ns.admin.doAll(ctx, []operation{{"publish a probe", func(ch *amqp.Channel) error {
		closed := ch.NotifyClose(make(chan *amqp.Error, 1))
		if err := ch.Confirm(false); err != nil {
			return err
		}
		confirm, err := ch.PublishWithDeferredConfirm(exchange, r.exchange, false, false, amqp.Publishing{UserId: user})
		if err != nil || confirm.Wait() {
			return err
		}
		if !ch.IsClosed() {
			return nil // a nack means that the probe passed the broker's checks
		}
		if reply := <-closed; reply != nil {
			return reply
		}
		return amqp.ErrClosed
	}}})
}

// Close deletes the fanout exchange. It implements admin.Route.
func (r *redriveRoute) Close(ctx context.Context) error {
	if !r.declared {
		return nil
	}
	return r.ns.admin.do(ctx, fmt.Sprintf("delete exchange %q", r.exchange), func(ch *amqp.Channel) error {
		return ch.ExchangeDelete(r.exchange, false, false)
	})
}

// verbatimHeader returns the content header of a copy that keeps the original's properties and
// headers (see broker.Message.Verbatim). It removes the parking queue's delivery counts, and adds
// the time of the redrive unless that header exists.
func verbatimHeader(m *broker.Message) string {
	content, err := frame.SplitContent(m.Baggage)
	if err != nil {
		return m.Baggage // the header came from the broker, so let the broker validate it
	}
	stamped := content.HasHeader(envelope.HeaderRedrivenAt)
	content.EditHeaders(func(key string) (string, bool) { return key, !envelope.IsDeliveryCount(key) }, func(f *frame.Fields) {
		if !stamped {
			f.Integer(envelope.HeaderRedrivenAt, m.Headers.RedrivenAt)
		}
	})
	return content.String()
}

// HeaderSize implements broker.HeaderSizer.
func (*Driver) HeaderSize(m *broker.Message) int { return headerFrameSize(m) }

// headerFrameSize returns the size of the frame with the properties and headers of a message, which
// AMQP cannot split.
func headerFrameSize(m *broker.Message) int {
	out := frame.Publish{Headers: func(f *frame.Fields) { m.Headers.Write(f) }}
	fillPublish(&out, m)
	return out.HeaderSize()
}
