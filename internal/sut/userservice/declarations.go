package userservice

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/profile"
	"spillway/internal/sut/process"
)

// declaredNamespace is a namespace in which a service declares its own queues.
type declaredNamespace interface {
	Depth(ctx context.Context, queue string) (admin.Depth, error)
	Export(ctx context.Context) ([]byte, error)
	DeclareExtraQueues(ctx context.Context) error
}

// startDeclaring starts a service that declares its own queues, and completes the plan from them.
func (ln *launcher) startDeclaring(ctx context.Context, c process.Config) (*process.Service, error) {
	namespace, ok := ln.Namespace.(declaredNamespace)
	if !ok {
		return nil, fmt.Errorf("a service that declares its own queues: %w by this broker", errors.ErrUnsupported)
	}
	starting, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	d := &declarations{namespace: namespace, path: serviceQueuePath(ln.Env), keys: ln.Files.RoutingKeys(ln.Profile), ready: c.Ready, abort: abort, now: time.Now}
	d.byConsumers = ln.Profile.Service.Ready == profile.ReadyConsumers
	d.produces = ln.producer != nil
	c.Ready = d.poll
	s, err := ln.processStarter()(starting, c)
	if err != nil {
		// What the service has declared explains the failure only if nothing else does.
		wasAborted := starting.Err() != nil // d aborts the start if a declaration is missing
		brokerRefused := ln.proxies.refusal() != "" && !wasAborted
		failedBeforeDeclaring := d.declaredNoQueue() && logsOtherCause(c.Dir)
		if ctx.Err() != nil || brokerRefused {
			return nil, err
		}
		if crashedByItself(err, c.Dir) || failedBeforeDeclaring {
			return nil, err
		}
		return nil, fmt.Errorf("%w%s", err, d.explain())
	}
	if d.produces { // a producer might not bind its queue until it publishes its first event
		if err := d.replan(ctx); err != nil {
			s.Close()
			return nil, err
		}
	}
	d.plan.Omitted = ln.Plan.Omitted // keeps the list of the definitions that the broker does not support
	*ln.Plan = *d.plan               // in place, because the namespace shares the pointer
	if err := namespace.DeclareExtraQueues(ctx); err != nil {
		s.Close()
		return nil, fmt.Errorf("broker: %w", err)
	}
	ln.DeclaredAt = time.Now()
	ln.Stepf("service: declared %s", d.summary())
	if d.path.Found { // the run has found the work queue by its route, not by its name
		ln.Stepf("service: its work queue is %q (service.queue: %s)", ln.Plan.Work, topology.AutoQueue)
	}
	return s, nil
}

const (
	// exportInterval is the minimum interval between polls of the management API while a service
	// starts.
	exportInterval = 100 * time.Millisecond
	// routeTimeout is how long a service has, once it is ready, to declare the exchange and binding
	// that route the run's messages to its queue.
	routeTimeout = 5 * time.Second
	// queueTimeout is how long to wait for the work queue after the service last declared anything.
	// If the service consumes other queues by then, the start fails.
	queueTimeout = 20 * time.Second
	// maxListed limits the names in a log line or error, and maxProbed the queues that are checked
	// for consumers.
	maxListed = 10
	maxProbed = 100
)

// declarations tracks what a starting service declares. One goroutine uses it until plan is set;
// after that it is read-only.
type declarations struct {
	namespace declaredNamespace
	path      topology.Path
	keys      []string                        // routing keys of the run's messages
	ready     func(ctx context.Context) error // the check of service.ready
	abort     context.CancelCauseFunc         // aborts the start before its timeout
	now       func() time.Time

	byConsumers bool // service.ready waits for a consumer
	produces    bool // the service is a producer, and so has already accepted a request before the first poll

	polledAt          time.Time
	lastPollErr       error // result of the last poll
	queues, exchanges []string
	inputs, exclusive []string       // the queues that the load may reach, and all exclusive queues
	changedAt         time.Time      // start of queueTimeout: the last change of those names, or the last probe for consumers
	readySince        time.Time      // zero until the service is ready
	plan              *topology.Plan // nil until everything is declared
}

// poll returns nil when the load may start, and otherwise an error that says what is missing.
func (d *declarations) poll(ctx context.Context) error {
	if d.plan != nil { // the service has started before; this call checks its recovery from a fault
		return d.isReady(ctx)
	}
	if d.now().Sub(d.polledAt) >= exportInterval {
		d.lastPollErr = d.check(ctx)
		d.polledAt = d.now()
	}
	return d.lastPollErr
}

// check sets d.plan if the work queue exists, the service is ready, and the load has a route to that queue.
func (d *declarations) check(ctx context.Context) error {
	if _, err := d.export(ctx); err != nil { // only to update the lists of names
		return err
	}
	if !d.hasWorkQueue() && !d.findWorkQueue(ctx) {
		return d.missingQueue(ctx)
	}
	if err := d.isReady(ctx); err != nil {
		return err
	}
	if d.readySince.IsZero() {
		d.readySince = d.now()
	}
	text, err := d.export(ctx) // again, for what the service declared just before it became ready
	if err != nil {
		return err
	}
	d.plan, err = topology.Declared(text, d.path, d.keys) // fails while the load has no route
	if err != nil && d.now().Sub(d.readySince) >= routeTimeout {
		d.abort(err)
	}
	return err
}

// replan builds the plan again, from what is declared now.
func (d *declarations) replan(ctx context.Context) error {
	text, err := d.export(ctx)
	if err != nil {
		return fmt.Errorf("broker: %w", err)
	}
	d.plan, err = topology.Declared(text, d.path, d.keys)
	return err
}

// export returns the broker's definitions, and updates d's lists of names and changedAt from them.
func (d *declarations) export(ctx context.Context) ([]byte, error) {
	text, err := d.namespace.Export(ctx)
	if err != nil {
		return nil, err
	}
	queues, exchanges, err := topology.NamesInExport(text)
	if err != nil {
		return nil, err
	}
	inputs, exclusive, err := topology.Inputs(text, d.path, d.keys)
	if err != nil {
		return nil, err
	}
	isFirstExport := d.changedAt.IsZero()
	isUnchanged := slices.Equal(queues, d.queues) && slices.Equal(exchanges, d.exchanges) && slices.Equal(inputs, d.inputs)
	if isFirstExport || !isUnchanged {
		d.changedAt = d.now()
	}
	d.queues = queues
	d.exchanges = exchanges
	d.inputs = inputs
	d.exclusive = exclusive
	return text, nil
}

// missingQueue returns the error for a work queue that is not in the export, and aborts the start
// if waiting is unlikely to help: the service has declared nothing for queueTimeout, and is evidently up, because it
// consumes other queues or has accepted a request.
func (d *declarations) missingQueue(ctx context.Context) error {
	missing := fmt.Errorf("service.queue: queue %q does not exist", d.path.Work)
	isAuto := d.path.Work == topology.AutoQueue // the profile leaves it to the run to find the queue
	if isAuto {
		missing = fmt.Errorf("service.queue: %w", errNoInput)
	}
	if d.now().Sub(d.changedAt) < queueTimeout {
		return missing
	}
	d.changedAt = d.now() // the probes below are repeated only after another timeout
	candidates := slices.Concat(d.queues, d.inputs)
	if isAuto {
		candidates = append(candidates, d.exclusive...)
	}
	slices.Sort(candidates)
	if consumed := d.consumed(ctx, slices.Compact(candidates)); len(consumed) > 0 {
		missing = fmt.Errorf("%w, and the service consumes %s", missing, topology.QuoteNames(consumed, maxListed))
		d.abort(missing)
	}
	if d.produces {
		d.abort(missing)
	}
	return missing
}

// explain returns a suffix for the error of a failed start: what the service declared, and what to
// set if its work queue is missing.
func (d *declarations) explain() string {
	switch {
	case d.changedAt.IsZero(): // the broker never responded
		return ""
	case d.produces && !d.hasWorkQueue():
		return "; it declared " + d.summary() + ": set service.queue to the queue that its events must reach, and if a consumer declares that, define it in setup.definitions"
	case d.declaredNoQueue():
		return "; it declared no queue: check that service.env passes it {{amqp}}, and if it expects its queues to exist, set setup.definitions (`spillway init --uri` writes them); if its address is fixed, set service.standard_ports"
	case d.path.Work == topology.AutoQueue:
		return "; it declared " + d.summary() + ": set message.exchange and message.routing_key to what it binds its queue to"
	case !d.hasWorkQueue():
		return "; it declared " + d.summary() + ": set service.queue to the one that it consumes, or to " + topology.AutoQueue + " if its name changes"
	default:
		return "; it declared " + d.summary()
	}
}

func (d *declarations) declaredNoQueue() bool { return len(d.queues)+len(d.exclusive) == 0 }

func (d *declarations) summary() string {
	list := func(noun string, names []string) string {
		switch len(names) {
		case 0:
			return "no " + noun
		case 1:
			return "the " + noun + " " + topology.QuoteNames(names, maxListed)
		default:
			return "the " + noun + "s " + topology.QuoteNames(names, maxListed)
		}
	}
	return list("queue", slices.Concat(d.queues, d.exclusive)) + ", and " + list("exchange", d.exchanges)
}
