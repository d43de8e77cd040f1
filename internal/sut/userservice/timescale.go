package userservice

import (
	"context"
	"time"

	"spillway/internal/broker"
	"spillway/internal/observe/wiretap"
	"spillway/internal/result"
	"spillway/internal/sut"
	"spillway/internal/sut/delays"
	"spillway/internal/validate"
)

// This file applies topology.time_scale.

// newShortener returns the proxy's Shortener, or nil if the run keeps the service's delays. wire says whether
// there is a proxy.
func (u *System) newShortener(wire bool) (wiretap.Shortener, error) {
	scale := u.Profile.Topology.TimeScale
	if scale == 1 {
		return nil, nil
	}
	namespace, ok := u.Namespace.(delays.Admin)
	if !ok || !wire {
		return nil, sut.Errorf("topology.time_scale: the run cannot see the service's delays inside TLS; use the broker's amqp:// address, or omit --uri")
	}
	u.delays = delays.New(scale, namespace)
	return u.delays, nil
}

// shortenDelays shortens the delay queues of a service that is ready, and their tiers in the plan.
func (u *System) shortenDelays(ctx context.Context) error {
	if u.delays == nil {
		return nil
	}
	p := u.Profile
	err := u.delays.Start(ctx, delays.Path{Work: u.Plan.Work, Parking: p.Service.Parking, Exchange: p.Message.Exchange, Keys: u.Files.RoutingKeys(p)})
	if err != nil {
		return sut.Errorf("topology.time_scale: %w", err)
	}
	for _, tier := range u.Plan.Tiers {
		for i, q := range tier.Queues {
			tier.Queues[i].Delay = u.delays.Delay(q.Queue, q.Delay)
		}
	}
	for _, q := range u.delays.Summary().Queues {
		u.Logf("time_scale: queue %q delays by %s instead of %s", q.Name, result.DurationText(q.TTLSeconds), result.DurationText(q.ProductionTTLSeconds))
	}
	return u.checkScale()
}

// checkScale returns an error if the scale is known to be too small for the service.
func (u *System) checkScale() error {
	if why := u.delays.Evidence(false).Refusal(); why.What != "" {
		return sut.Errorf("%s", why.Message())
	}
	return nil
}

// scalePoll is how often the scale is checked during the load.
const scalePoll = 250 * time.Millisecond

// watchScale implements sut.Consumers.Refusal.
func (u *System) watchScale(ctx context.Context) error {
	for broker.Wait(ctx, scalePoll) {
		if err := u.checkScale(); err != nil {
			return err
		}
	}
	return nil
}

// reportDelays adds what was shortened, and warns if that was not every delay.
func (u *System) reportDelays(s *result.UserService, f *validate.Findings) {
	if u.delays == nil {
		return
	}
	if why := u.wireIncomplete(); why != "" {
		u.delays.Miss("not all retries were seen, since " + why)
	}
	s.Shortened = u.delays.Summary()
	s.Shortened.Incomplete = f.Shortening(u.delays.Evidence(true))
}
