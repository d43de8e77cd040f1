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

// This file ends the start of a service that does not arrive in the run's virtual host.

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
	mayGoElsewhere := ln.proxies.tap == nil || ln.BrokerAddress.Dedicated
	if owner, ok := ln.Namespace.(admin.Owner); ok && !ln.Plan.InUse && mayGoElsewhere {
		before, _ := owner.ConsumersElsewhere(starting, ln.Profile.Service.Queue) // a user who may not list them gets none later either
		watching.Go(func() { abort(ln.awaitConsumerElsewhere(starting, owner, before)) })
	}
	return ln.startAndCheck(starting, c)
}

// awaitRefusal returns an error once the service cannot connect, or nil when ctx is done.
func (ln *launcher) awaitRefusal(ctx context.Context) error {
	for admitted := time.Now(); broker.Wait(ctx, refusalPoll); {
		if !ln.proxies.tap.ShutOut() {
			admitted = time.Now()
		}
		openedOtherVhost := ln.proxies.tap.Left() != ""
		switch {
		case !openedOtherVhost && time.Since(admitted) < shutOutTimeout: // keep waiting
		case strings.HasPrefix(ln.proxies.refusal(), wiretap.SmallFramePrefix):
			return errors.New("it cannot connect")
		default:
			return fmt.Errorf("it cannot connect; %s", ln.vhostRemedy())
		}
	}
	return nil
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
			if depth, _ := ln.Namespace.Depth(ctx, queue); depth.Consumers == 0 {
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
	case ln.proxies.tap.Left() != "":
		return sut.Errorf("the service opened %s and was refused, since others use this broker; %s", ln.proxies.tap.Left(), ln.vhostRemedy())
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
