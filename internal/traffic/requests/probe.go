package requests

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/observe/wiretap"
	"spillway/internal/validate/orders"
	"spillway/loadgen/publish"
)

// This file has the request that precedes the load. It is not counted. Many producers connect and declare
// their queues only for their first event, and a mistake in the profile shows at once.

const (
	// firstProbe is the sequence number of the first such request; those of its repetitions are lower. All are
	// beyond the load's, and fit a column of 32 bits.
	firstProbe = math.MaxInt32
	// startingFor is how long a service whose port is open may fail requests, while it connects.
	startingFor = 5 * time.Second
	// eventTimeout is how long the first event may take. A relay may start after the API.
	eventTimeout    = 30 * time.Second
	probePoll       = 50 * time.Millisecond
	maxObservations = 1000
)

// probes is the state before the load.
type probes struct {
	sent         int64
	failingSince time.Time
	observations []observation
	usual        publishHistory // of the accepted probe
}

// observation is a publish before the load.
type observation struct {
	Route
	wiretap.Origin
	seq int64
}

// ErrRejected is wrapped by Probe if another attempt is pointless.
var ErrRejected = errors.New("the service did not accept the first request")

// Probe sends one request, and returns nil if it is accepted.
func (t *Tracker) Probe(ctx context.Context, messages publish.Messages) error {
	t.sent++
	r := t.client.do(ctx, t.render(messages, t.probe(), 0))
	if r.class == orders.Accepted {
		return nil
	}
	t.failingSince = cmp.Or(t.failingSince, time.Now()) // so a request that times out on a cold service is repeated
	text := fmt.Sprintf("%s %q", r.status, t.cfg.Redact(strings.Join(strings.Fields(r.detail), " ")))
	switch {
	case r.status == "401" || r.status == "403":
		return fmt.Errorf("%w: %s; put a login into request.headers, as in Authorization: 'Bearer {{env \"TOKEN\"}}'", ErrRejected, text)
	case r.class == orders.Rejected:
		return fmt.Errorf("%w: %s; check request.url, request.method and request.body", ErrRejected, text)
	case r.status[0] == '3':
		return fmt.Errorf("%w: %s; no redirect is followed, so set request.url to its target", ErrRejected, text)
	case time.Since(t.failingSince) >= startingFor:
		return fmt.Errorf("%w: %s; see the service's log, or set service.ready to a health check if it starts slowly", ErrRejected, text)
	default:
		return fmt.Errorf("the first request got %s", text)
	}
}

// probe returns the sequence number of the latest probe.
func (t *Tracker) probe() int64 { return firstProbe + 1 - t.sent }

// AwaitEvent waits until the accepted probe has an order and an event, as the profile describes them.
func (t *Tracker) AwaitEvent(ctx context.Context, queues admin.Lister) error {
	for deadline := time.Now().Add(eventTimeout); ; {
		key, missing, err := t.probeOrder(ctx)
		if err == nil && missing == nil {
			missing, err = t.probeEvent(ctx, key, queues)
		}
		if err != nil {
			return err
		}
		if missing == nil || time.Now().After(deadline) || t.hadEnoughTime(deadline) {
			return missing
		}
		if !broker.Wait(ctx, probePoll) {
			return context.Cause(ctx)
		}
	}
}

// hadEnoughTime reports whether the service has published, and has then had some time to do the rest.
func (t *Tracker) hadEnoughTime(deadline time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.observations) > 0 && time.Until(deadline) < eventTimeout-2*startingFor
}

// probeOrder checks the queries, and returns the probe's key.
func (t *Tracker) probeOrder(ctx context.Context) (key string, missing, err error) {
	s := &t.cfg.Profile.Service
	if err := t.eachRow(ctx, "service.pending", s.Pending, func(string, string) {}); err != nil || s.Committed == "" {
		return "", nil, err
	}
	missing = errors.New("service.committed does not return the first request; its first column must contain the value of {{id}}, {{uuid}} or a key such as order-{{seq}}")
	err = t.eachRow(ctx, "service.committed", s.Committed, func(first, second string) {
		if slices.Contains(t.names.Find(first), t.probe()) {
			key, missing = second, nil
		}
	})
	if err == nil && missing == nil && t.keyAt != nil && key == "" {
		err = errors.New("service.committed must return the key of message.request_key as its second column")
	}
	return key, missing, err
}

// probeEvent looks for the probe's event. It reads the bindings only after the publish, since a service may
// declare them just before.
func (t *Tracker) probeEvent(ctx context.Context, key string, queues admin.Lister) (missing, err error) {
	own, missing := t.probePublishes(key)
	if missing != nil {
		return missing, nil
	}
	layout, err := queues.Layout(ctx)
	if err != nil {
		return nil, fmt.Errorf("broker: %w", err)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.route = layout.MayRoute
	clear(t.reaches)
	for _, s := range own {
		if t.leadsToQueue(s.Route) {
			t.usual.addPublish(s.EventID)
		}
	}
	if t.usual.publishes == 0 {
		missing = fmt.Errorf("the first request's event goes to exchange %q with the key %q, which does not lead to queue %q; correct service.queue, or bind it in setup.definitions",
			own[0].Exchange, own[0].RoutingKey, t.cfg.Profile.Service.Queue)
	}
	return missing, nil
}

// probePublishes returns the publishes that name the probe, or says why there is none.
func (t *Tracker) probePublishes(key string) ([]observation, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	own := slices.DeleteFunc(slices.Clone(t.observations), func(s observation) bool { return s.seq != t.probe() && (s.Key == "" || s.Key != key) })
	switch {
	case len(own) > 0:
		return own, nil
	case len(t.observations) > 0 && t.keyAt != nil:
		return nil, fmt.Errorf("no event has the first request's key %q at message.request_key; the first event has %.100q there", key, t.observations[0].Key)
	case len(t.observations) > 0:
		return nil, errors.New("the service has published, but no event contains the first request's {{id}}; put {{id}} into a field of the request that the event repeats, " +
			"or if the event has only a key that the service assigns, set message.request_key")
	default:
		return nil, fmt.Errorf("the service accepted the first request, but published nothing through {{amqp}} within %v; if a relay publishes, start it with service.also", eventTimeout)
	}
}
