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
	// shutOutTimeout is how long the broker may refuse every connection. A service may be about to
	// create its own login.
	shutOutTimeout = 5 * time.Second
	// elsewhereInterval is how often the broker's statistics, which are renewed every 5 s, are searched.
	elsewhereInterval = 2 * time.Second
	refusalPoll       = 100 * time.Millisecond
)

// startInVhost is startAndCheck, but gives up as soon as the service turns out to be elsewhere.
func (u *System) startInVhost(ctx context.Context, c process.Config) (*process.Service, error) {
	starting, abort := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer abort(nil)
	if u.tap != nil {
		watching.Go(func() { abort(u.awaitRefusal(starting)) })
	}
	if owner, ok := u.Namespace.(admin.Owner); ok && !u.Plan.InUse && (u.tap == nil || u.BrokerAddress.Dedicated) {
		before, _ := owner.ConsumersElsewhere(starting, u.Profile.Service.Queue) // a user who may not list them gets none later either
		watching.Go(func() { abort(u.awaitConsumerElsewhere(starting, owner, before)) })
	}
	return u.startAndCheck(starting, c)
}

// awaitRefusal returns an error once the service cannot connect, or nil when ctx is done.
func (u *System) awaitRefusal(ctx context.Context) error {
	for admitted := time.Now(); broker.Wait(ctx, refusalPoll); {
		if !u.tap.ShutOut() {
			admitted = time.Now()
		}
		switch {
		case u.tap.Left() == "" && time.Since(admitted) < shutOutTimeout:
		case strings.HasPrefix(u.refusal(), wiretap.SmallFramePrefix):
			return errors.New("it cannot connect")
		default:
			return fmt.Errorf("it cannot connect; %s", u.vhostRemedy())
		}
	}
	return nil
}

// awaitConsumerElsewhere returns an error once the work queue has a new consumer in another virtual host
// and none in the run's, or nil when ctx is done.
func (u *System) awaitConsumerElsewhere(ctx context.Context, owner admin.Owner, before map[string]string) error {
	queue := u.Profile.Service.Queue
	for broker.Wait(ctx, elsewhereInterval) {
		consumers, _ := owner.ConsumersElsewhere(ctx, queue)
		for id, vhost := range consumers {
			if _, old := before[id]; old {
				continue
			}
			if depth, _ := u.Namespace.Depth(ctx, queue); depth.Consumers == 0 {
				return fmt.Errorf("queue %q got a consumer in virtual host %q instead of %q, so the service was stopped; %s", queue, vhost, u.Namespace.Scope(), u.vhostRemedy())
			}
		}
	}
	return nil
}

// explainRefusal adds the reason for which the service was refused, if it was, and its fix to the error of its start.
func (u *System) explainRefusal(err error) error {
	if fix := u.refusalFix(err); fix != "" {
		err = fmt.Errorf("%w; %s", err, fix)
	}
	switch {
	case u.refusal() == "":
		return err
	case u.tap.Left() != "":
		return sut.Errorf("the service opened %s and was refused, since others use this broker; %s", u.tap.Left(), u.vhostRemedy())
	default:
		return fmt.Errorf("the broker refused the service with %q; %w", u.refusal(), err)
	}
}

func (u *System) vhostRemedy() string {
	const pass = "pass it the run's login and virtual host, with {{amqp}} or its parts and {{vhost}}"
	switch {
	case !u.BrokerAddress.Dedicated:
		return pass + ", or run without --uri and after `spillway stack down`: a broker that is started for one command has guest/guest and / for the service"
	case u.Profile.Service.Uses("vhost"):
		return pass + ", or remove {{vhost}} from the profile, so that the run uses /"
	default:
		return pass + ", or let it use guest/guest and /"
	}
}
