package userservice

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/observe/wiretap"
	"spillway/internal/sut"
	"spillway/internal/sut/process"
)

// This file aborts the start of a service that cannot log in, or that connects to another virtual host than the run's.

const (
	// shutOutTimeout is how long the broker may refuse every connection before the start fails. The wait lets a
	// service create its own login first.
	shutOutTimeout = 5 * time.Second
	// elsewhereInterval is how often the broker's statistics, which are renewed every 5 s, are searched.
	elsewhereInterval = 2 * time.Second
	refusalPoll       = 100 * time.Millisecond
)

// startInVhost is startAndCheck, but gives up as soon as the service turns out to be elsewhere.
func (ln *launcher) startInVhost(ctx context.Context, c process.Config) (*process.Service, error) {
	starting, abort := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer abort(nil)
	if ln.proxies.tap != nil {
		watching.Go(func() { abort(ln.awaitRefusal(starting)) })
	}
	// The tap refuses other virtual hosts only on a broker that others use too.
	mayGoElsewhere := ln.proxies.tap == nil || ln.BrokerAddress.Dedicated
	if owner, ok := ln.Namespace.(admin.Owner); ok && !ln.Plan.InUse && mayGoElsewhere {
		// Without this list, an old consumer could not be told from a new one.
		if before, err := owner.ConsumersElsewhere(starting, ln.Profile.Service.Queue); err == nil {
			watching.Go(func() { abort(ln.awaitConsumerElsewhere(starting, owner, before)) })
		}
	}
	return ln.startAndCheck(starting, c)
}

// awaitRefusal returns an error once the service cannot connect, or nil when ctx is done.
func (ln *launcher) awaitRefusal(ctx context.Context) error {
	for admitted := time.Now(); broker.Wait(ctx, refusalPoll); {
		if !ln.proxies.tap.ShutOut() {
			admitted = time.Now()
		}
		if ln.proxies.tap.RefusedVhost() != "" || time.Since(admitted) >= shutOutTimeout {
			return ln.cannotConnect()
		}
	}
	return nil
}

// cannotConnect returns the error for a refused service. explainRefusal later adds the broker's reason.
func (ln *launcher) cannotConnect() error {
	if reasonHasFix := strings.HasPrefix(ln.proxies.refusal(), wiretap.SmallFramePrefix); reasonHasFix {
		return errors.New("it cannot connect")
	}
	return fmt.Errorf("it cannot connect; %s", ln.vhostRemedy())
}

// awaitConsumerElsewhere returns an error once the work queue has a new consumer in another virtual host
// and none in the run's, or nil when ctx is done.
func (ln *launcher) awaitConsumerElsewhere(ctx context.Context, owner admin.Owner, before map[string]string) error {
	queue := ln.Profile.Service.Queue
	for broker.Wait(ctx, elsewhereInterval) {
		consumers, _ := owner.ConsumersElsewhere(ctx, queue)
		for id, vhost := range consumers {
			if _, old := before[id]; old {
				continue
			}
			depth, err := ln.Namespace.Depth(ctx, queue)
			if isUndeclared := errors.Is(err, admin.ErrNotFound); isUndeclared || (err == nil && depth.Consumers == 0) {
				return fmt.Errorf("queue %q got a consumer in virtual host %q instead of %q, so the service was stopped; %s", queue, vhost, ln.Namespace.Scope(), ln.vhostRemedy())
			}
		}
	}
	return nil
}

// explainRefusal adds the reason and the fix to the error of a failed start, if the service was refused.
func (ln *launcher) explainRefusal(err error) error {
	if fix := ln.refusalFix(err); fix != "" {
		err = fmt.Errorf("%w; %s", err, fix)
	}
	switch {
	case ln.proxies.refusal() == "":
		return err
	case ln.proxies.tap.RefusedVhost() != "":
		return sut.Errorf("the service opened %s and was refused, since others use this broker; %s", ln.proxies.tap.RefusedVhost(), ln.vhostRemedy())
	default:
		return fmt.Errorf("the broker refused the service with %q; %w", ln.proxies.refusal(), err)
	}
}

func (ln *launcher) vhostRemedy() string {
	const pass = "pass it the run's login and virtual host, with {{amqp}} or its parts and {{vhost}}"
	switch {
	case !ln.BrokerAddress.Dedicated:
		return pass + ", or run without --uri and after `spillway stack down`: a broker that is started for one command has guest/guest and / for the service"
	case ln.Profile.Service.Uses("vhost"):
		return pass + ", or remove {{vhost}} from the profile, so that the run uses /"
	default:
		return pass + ", or let it use guest/guest and /"
	}
}
