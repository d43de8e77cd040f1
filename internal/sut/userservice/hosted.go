package userservice

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/profile"
	"spillway/internal/sut"
	"spillway/internal/sut/process"
)

// This file starts a service on a broker other than RabbitMQ. On a shared broker, the run's queues have a prefix, so
// the service must learn their names from placeholders such as {{queue}}. On a dedicated broker, the service may use
// its own names as they are. Only then is Plan.Literal set.

// planHosted plans the service's queues from their names.
func (pl planner) planHosted(path topology.Path) error {
	p := pl.Profile
	pl.Plan = topology.Hosted(path)
	if p.Broker == profile.BrokerSQS {
		pl.Plan = topology.HostedOnSQS(path, p.Topology.DeliveryLimit)
	}
	used := []string{} // not nil, which would be null in the plan's JSON
	for _, placeholder := range []string{"queue", "parking", "retry", "group", "stream", "consumer"} {
		if p.Service.Uses(placeholder + `\b`) { // Uses matches a prefix, unless the pattern ends the word
			used = append(used, placeholder)
		}
	}
	switch {
	case pl.BrokerAddress.Dedicated:
		pl.Plan.Literal = &topology.Literal{Placeholders: used, Keys: pl.Files.RoutingKeys(p)}
		pl.Plan.Literal.Provided = provisions(p, pl.Plan.Literal)[0]
	case len(used) == 0:
		return sut.Errorf("service.env has no {{queue}}, so the service would not find the run's messages; %s", sharedRemedy(p.Broker))
	}
	return nil
}

func sharedRemedy(broker string) string {
	names := map[string]string{
		profile.BrokerKafka:     "read the topic {{queue}} in the group {{group}}",
		profile.BrokerJetStream: "use the pull consumer {{consumer}} of the stream {{stream}}, and declare no stream",
		profile.BrokerSQS:       "use the queue at {{queue}}",
	}
	return "on a broker that others use, the service must " + names[broker] +
		"; to let it choose its own, run without --uri and after `spillway stack down`"
}

// provisions returns the alternatives for what to create before the service starts, the most promising first. Some
// services need their queue to exist, others fail if it does, and the profile only hints at which: a service that is
// told a name through a placeholder probably expects that thing to exist.
func provisions(p *profile.Profile, l *topology.Literal) []topology.Provided {
	const all, streams, nothing = topology.ProvideAll, topology.ProvideStreams, topology.ProvideNothing
	jetStream := p.Broker == profile.BrokerJetStream
	switch {
	case jetStream && l.Uses("consumer"):
		return []topology.Provided{all, streams, nothing}
	case jetStream && l.Uses("stream"), jetStream && l.Uses("queue"):
		return []topology.Provided{streams, all, nothing}
	case jetStream:
		return []topology.Provided{nothing, streams}
	case p.Broker == profile.BrokerKafka:
		return []topology.Provided{all, nothing}
	case len(l.Placeholders) > 0 || p.SQS.RedrivePolicy: // only SQS is left
		return []topology.Provided{all}
	default:
		return []topology.Provided{nothing, all}
	}
}

var providedText = map[topology.Provided]string{
	topology.ProvideAll: "with queues that the run creates", topology.ProvideStreams: "with a stream that has no consumer", topology.ProvideNothing: "on an empty broker",
}

// startHosted starts the service. On a broker of its own, a service that fails at once is started again
// with the next of the provisions.
func (ln *launcher) startHosted(ctx context.Context, c process.Config) (*process.Service, error) {
	hosting := ln.Namespace.(admin.Hosting)
	if ln.Plan.Literal == nil {
		return ln.startShared(ctx, c, hosting)
	}
	s, firstErr := startAndDiscover(ctx, c, hosting)
	err := firstErr
	lastProvided := ""
	for _, what := range provisions(ln.Profile, ln.Plan.Literal)[1:] { // planHosted has chosen the first
		if !mayNeedOtherProvision(err) { // also after a successful start
			break
		}
		lastProvided = providedText[what]
		ln.Stepf("service: %v; starting it again %s", err, lastProvided)
		if err := hosting.Provide(ctx, what); err != nil {
			return nil, fmt.Errorf("%w; broker: %w", firstErr, err)
		}
		s, err = startAndDiscover(ctx, c, hosting)
	}
	if err != nil && err.Error() != firstErr.Error() { // report both errors if the last start failed in another way
		err = fmt.Errorf("%w; started again %s: %w", firstErr, lastProvided, err)
	}
	return s, err
}

// startShared starts the service on a broker that others use. A service without the run's login is still started,
// since it may have a login of its own.
func (ln *launcher) startShared(ctx context.Context, c process.Config, hosting admin.Hosting) (*process.Service, error) {
	lacksLogin := ln.lacksLogin(hosting)
	if lacksLogin {
		ln.Logf("warning: %s", ln.loginAdvice(hosting))
	}
	starting, abort := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	watching.Go(func() { abort(ln.awaitRefusedLogin(starting, hosting, c.Dir)) })
	defer watching.Wait()
	defer abort(nil)
	s, err := startAndDiscover(starting, c, hosting)
	exitedAfterRefusal := errors.Is(err, process.ErrExitedEarly) && ln.loggedRefusal(c.Dir) != ""
	if errors.Is(err, errLoginRefused) || (exitedAfterRefusal && !lacksLogin) {
		return nil, fmt.Errorf("%w; %s", err, ln.loginAdvice(hosting))
	}
	// A JetStream service that exits without an error of its own may have tried to declare its own stream.
	mayDeclareStream := ln.Profile.Broker == profile.BrokerJetStream && errors.Is(err, process.ErrExitedEarly) && !exitedAfterRefusal
	switch {
	case isMismatch(err), mayDeclareStream && !crashedByItself(err, c.Dir):
		return nil, fmt.Errorf("%w; %s", err, sharedRemedy(ln.Profile.Broker))
	case err != nil && lacksLogin && ctx.Err() == nil:
		return nil, fmt.Errorf("%s; %w", ln.loginAdvice(hosting), err)
	default:
		return s, err
	}
}

// mayNeedOtherProvision reports whether a start may have failed because of what the service found on the broker.
func mayNeedOtherProvision(err error) bool {
	return isMismatch(err) || errors.Is(err, process.ErrExitedEarly)
}

// isMismatch reports whether the service was seen to contradict the plan, for example by consuming another queue.
func isMismatch(err error) bool {
	_, mismatch := errors.AsType[admin.MismatchError](err)
	return mismatch
}

func startAndDiscover(ctx context.Context, c process.Config, hosting admin.Hosting) (*process.Service, error) {
	starting, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	a := &discovery{discover: hosting.Discover, ready: c.Ready, abort: abort, now: time.Now}
	c.Ready = a.poll
	return process.Start(starting, c)
}

// mismatchTimeout is how long a service may contradict the plan. It may have several consumers, of which the
// expected one starts last.
const mismatchTimeout = 5 * time.Second

// discovery is the readiness check of a hosted service: discover must find the service on the broker, and then
// ready, the check of service.ready, must pass. One goroutine uses it until done is set.
type discovery struct {
	discover, ready func(ctx context.Context) error
	abort           context.CancelCauseFunc // aborts the start before its timeout
	now             func() time.Time

	done          atomic.Bool
	polledAt      time.Time
	lastErr       error     // of discover
	mismatchSince time.Time // zero unless lastErr is an admin.MismatchError
}

func (a *discovery) poll(ctx context.Context) error {
	if a.done.Load() { // the service has started before; this call checks its recovery from a fault
		return a.ready(ctx)
	}
	if a.now().Sub(a.polledAt) >= exportInterval {
		a.lastErr = a.discover(ctx)
		a.polledAt = a.now()
	}
	if !isMismatch(a.lastErr) {
		a.mismatchSince = time.Time{}
	} else {
		a.mismatchSince = cmp.Or(a.mismatchSince, a.now())
		if a.now().Sub(a.mismatchSince) >= mismatchTimeout {
			a.abort(a.lastErr)
		}
	}
	if a.lastErr != nil {
		return a.lastErr
	}
	err := a.ready(ctx)
	a.done.Store(err == nil)
	return err
}
