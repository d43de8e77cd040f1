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
	"spillway/internal/envelope"
	"spillway/internal/observe/wiretap"
	"spillway/internal/secret"
	"spillway/internal/validate/orders"
	"spillway/loadgen/publish"
)

// This file has the requests that precede the load. They are not counted. Many producers connect and declare
// their queues only for their first event, and a mistake in the profile shows at once.

const (
	// firstProbe is the sequence number of the first such request; those of the others are lower. All are
	// beyond the load's, and fit a column of 32 bits.
	firstProbe = math.MaxInt32
	// startingFor is how long a service whose port is open may fail requests, while it connects.
	startingFor = 5 * time.Second
	// eventTimeout is how long the first event may take. A relay may start after the API.
	eventTimeout = 30 * time.Second
	// nextProbe is how long an event may take before a further request is sent, since some have none.
	nextProbe       = 500 * time.Millisecond
	probePoll       = 50 * time.Millisecond
	maxObservations = 1000
)

// probes is the state before the load.
type probes struct {
	sent         int64
	accepted     []int64
	probedAt     time.Time
	failingSince time.Time
	observations []observation

	probeEvents   int // of the first that has any
	probeEventAt  time.Time
	pendingClears bool // see orders.Evidence
}

// observation is a publish before the load.
type observation struct {
	Route
	wiretap.Origin
	named []int64
	at    time.Time
}

// ErrRejected is wrapped by Probe if another attempt is pointless.
var ErrRejected = errors.New("the service did not accept the first request")

// Probe sends one request, and returns nil if it is accepted.
func (t *Tracker) Probe(ctx context.Context, messages publish.Messages) error {
	t.client.secrets = secret.From(ctx)
	r := t.sendProbe(ctx, messages)
	if r.class == orders.Accepted && r.key == "" && t.cfg.Profile.Request.Key != "" {
		return fmt.Errorf("%w as the profile describes it: its response has no key at %s; correct request.key", ErrRejected, t.cfg.Profile.Request.Key)
	}
	if r.class == orders.Accepted {
		return nil
	}
	t.failingSince = cmp.Or(t.failingSince, time.Now()) // so a request that times out on a cold service is repeated
	text := fmt.Sprintf("%s %q", r.status, t.cfg.Redact(strings.Join(strings.Fields(r.detail), " ")))
	if fix := t.fixFor(&r); fix != "" {
		return fmt.Errorf("%w: %s; %s", ErrRejected, text, fix)
	}
	return fmt.Errorf("the first request got %s", text)
}

// fixFor returns the fix for a request that was not accepted, or "" if a further one may be.
func (t *Tracker) fixFor(r *response) string {
	isLate := time.Since(t.failingSince) >= startingFor
	switch {
	case r.loginDenied:
		return "check request.login"
	case r.class == orders.Refused && isLate:
		return "request.refusal lists that status, but no request was accepted; check request.body and setup"
	case r.class == orders.Refused:
		return ""
	case r.needsLogin && t.cfg.Profile.Request.Login.URL != "" && t.cfg.Profile.Request.Login.Token == "":
		return "the login was not enough; check request.login, and for CSRF protection see docs/reference/effects.md#logins"
	case r.needsLogin && t.cfg.Profile.Request.Login.URL != "":
		return "the login was not enough; check request.login, and where request.headers has {{token}}"
	case r.needsLogin:
		return `set request.login, or put a login into request.headers, as in Authorization: 'Bearer {{env "TOKEN"}}'`
	case r.class == orders.Rejected:
		return "check request.url, request.method and request.body, or list an ordinary refusal in request.refusal"
	case r.status[0] == '3':
		return "no redirect is followed, so set request.url to its target, or list the status in request.success"
	case isLate:
		return "see the service's log, or set service.ready to a health check if it starts slowly"
	default:
		return ""
	}
}

// ProbeAgain sends a further request, if the last has had the time for its event.
func (t *Tracker) ProbeAgain(ctx context.Context, messages publish.Messages) {
	if time.Since(t.probedAt) >= nextProbe {
		t.sendProbe(ctx, messages)
	}
}

func (t *Tracker) sendProbe(ctx context.Context, messages publish.Messages) response {
	seq := firstProbe - t.sent
	t.sent++
	t.probedAt = time.Now()
	r := t.client.do(ctx, t.render(messages, seq, 0))
	t.mu.Lock()
	defer t.mu.Unlock()
	if r.class == orders.Accepted {
		t.accepted = append(t.accepted, seq)
	}
	t.learnKey(r.key, seq)
	return r
}

// AwaitEvent waits until an accepted probe has an order and an event, as the profile describes them, and has left
// the outbox.
func (t *Tracker) AwaitEvent(ctx context.Context, messages publish.Messages, queues admin.Lister) error {
	deadline := time.Now().Add(eventTimeout)
	for {
		seq, missing, err := t.findProbe(ctx, queues)
		if err == nil && missing == nil {
			return t.awaitRelay(ctx, seq, deadline)
		}
		if err != nil || time.Now().After(deadline) || t.hadEnoughTime(deadline) {
			return cmp.Or(err, missing)
		}
		t.ProbeAgain(ctx, messages)
		if !broker.Wait(ctx, probePoll) {
			return context.Cause(ctx)
		}
	}
}

// awaitRelay waits until service.pending no longer lists a probe, which has then shown all its events.
func (t *Tracker) awaitRelay(ctx context.Context, seq int64, deadline time.Time) error {
	for {
		pending, err := t.queryPending(ctx)
		if err != nil {
			return err
		}
		t.pendingClears = !pending.probes[seq]
		if t.pendingClears || time.Now().After(deadline) {
			t.countProbeEvents(seq)
			return nil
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

// findProbe checks the queries, and returns a probe that has its order and its event, or says what is missing. It
// reads the bindings only after the publish, since a service may declare them just before.
func (t *Tracker) findProbe(ctx context.Context, queues admin.Lister) (seq int64, missing, err error) {
	candidates, missing, err := t.orderedProbes(ctx)
	if err != nil || missing != nil {
		return 0, missing, err
	}
	if candidates, missing, err = t.publishedProbes(candidates); err != nil || missing != nil {
		return 0, missing, err
	}
	layout, err := queues.Layout(ctx)
	if err != nil {
		return 0, nil, fmt.Errorf("broker: %w", err)
	}
	t.mu.Lock()
	t.route = layout.MayRoute
	clear(t.byKey)
	first := t.publishesOf(candidates[0])[0]
	t.mu.Unlock()
	if i := slices.IndexFunc(candidates, t.countProbeEvents); i >= 0 {
		return candidates[i], nil, nil
	}
	return 0, fmt.Errorf("the first request's event goes to exchange %q with the key %q, which does not lead to queue %q; correct service.queue, or bind it in setup.definitions",
		first.Exchange, first.RoutingKey, t.cfg.Profile.Service.Queue), nil
}

// orderedProbes returns the accepted probes that service.committed does not leave out.
func (t *Tracker) orderedProbes(ctx context.Context) (ordered []int64, missing, err error) {
	if _, err := t.queryPending(ctx); err != nil || t.cfg.Profile.Service.Committed == "" {
		return t.accepted, nil, err
	}
	committed, err := t.queryCommitted(ctx)
	if err != nil {
		return nil, nil, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for key := range committed.strays { // the orders of the set-up
		t.known[key] = envelope.NoSeq
	}
	ordered = slices.DeleteFunc(slices.Clone(t.accepted), func(seq int64) bool { return !committed.probes[seq] })
	switch {
	case len(ordered) == 0:
		return nil, errors.New("service.committed does not return the first request; its first column must contain the value of {{id}}, {{uuid}} " +
			"or a key such as order-{{seq}}, or be the key of request.key"), nil
	case t.keyAt != nil && len(t.known) == 0:
		return nil, nil, errors.New("service.committed must return the key of message.request_key as its second column")
	default:
		return ordered, nil, nil
	}
}

// publishesOf returns the publishes of a probe. The caller holds mu.
func (t *Tracker) publishesOf(seq int64) []observation {
	return slices.DeleteFunc(slices.Clone(t.observations), func(s observation) bool {
		owner, known := t.known[s.Key]
		return !slices.Contains(s.named, seq) && (!known || owner != seq)
	})
}

// countProbeEvents records the events of a probe that lead to the queue, and reports whether it has any.
func (t *Tracker) countProbeEvents(seq int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	bodies := map[uint32]bool{}
	for _, s := range t.publishesOf(seq) {
		if t.routeOf(s.Route).ToQueue {
			bodies[s.Body] = true
			t.probeEventAt = s.at
		}
	}
	t.probeEvents = len(bodies)
	return t.probeEvents > 0
}

// publishedProbes returns those of some probes that a publish names, or says why there is none.
func (t *Tracker) publishedProbes(probes []int64) (published []int64, missing, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	published = slices.DeleteFunc(slices.Clone(probes), func(seq int64) bool { return len(t.publishesOf(seq)) == 0 })
	switch {
	case t.unreadable != nil || len(published) > 0:
		return published, nil, t.unreadable
	case len(t.observations) > 0 && t.keyAt != nil:
		return nil, fmt.Errorf("no event has the first request's key %q at message.request_key; the first event has %.100q there", t.keyOf(probes[0]), t.observations[0].Key), nil
	case len(t.observations) > 0:
		return nil, errors.New("the service has published, but no event contains the first request's {{id}}; put {{id}} into a field of the request that the event repeats, " +
			"or if the event has only a key that the service assigns, set message.request_key"), nil
	default:
		return nil, fmt.Errorf("the service accepted the first request, but published nothing through {{amqp}} within %v; if a relay publishes, start it with service.also", eventTimeout), nil
	}
}
