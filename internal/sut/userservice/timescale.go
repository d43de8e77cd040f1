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
func (px *proxies) newShortener(wire bool) (wiretap.Shortener, error) {
	scale := px.Profile.Topology.TimeScale
	if scale == 1 {
		return nil, nil
	}
	namespace, ok := px.Namespace.(delays.Admin)
	if !ok || !wire {
		return nil, sut.Errorf("topology.time_scale: the run cannot see the service's delays inside TLS; use the broker's amqp:// address, or omit --uri")
	}
	px.delays = delays.New(scale, namespace)
	return px.delays, nil
}

// shortenDelays shortens the delay queues of a service that is ready, and their tiers in the plan.
func (px *proxies) shortenDelays(ctx context.Context) error {
	if px.delays == nil {
		return nil
	}
	p := px.Profile
	err := px.delays.Start(ctx, delays.Path{Work: px.Plan.Work, Parking: p.Service.Parking, Exchange: p.Message.Exchange, Keys: px.Files.RoutingKeys(p)})
	if err != nil {
		return sut.Errorf("topology.time_scale: %w", err)
	}
	for _, tier := range px.Plan.Tiers {
		for i, q := range tier.Queues {
			tier.Queues[i].Delay = px.delays.Delay(q.Queue, q.Delay)
		}
	}
	for _, q := range px.delays.Summary().Queues {
		px.Logf("time_scale: queue %q delays by %s instead of %s", q.Name, result.DurationText(q.TTLSeconds), result.DurationText(q.ProductionTTLSeconds))
	}
	return px.checkScale()
}

// checkScale returns an error if the scale is known to be too small for the service.
func (px *proxies) checkScale() error {
	const final = false
	if why := px.delays.Evidence(final).Refusal(); why.What != "" {
		return sut.Errorf("%s", why.Message())
	}
	return nil
}

// scalePoll is how often the scale is checked during the load.
const scalePoll = 250 * time.Millisecond

// watchScale implements sut.Consumers.Refusal. It returns an error as soon as the scale proves too small.
func (px *proxies) watchScale(ctx context.Context) error {
	for broker.Wait(ctx, scalePoll) {
		if err := px.checkScale(); err != nil {
			return err
		}
	}
	return nil
}

// reportDelays adds what was shortened, and warns if that was not every delay.
func (d *diagnoser) reportDelays(s *result.UserService, f *validate.Findings) {
	if d.service.proxies.delays == nil {
		return
	}
	if why := d.evidence.wireIncomplete(); why != "" {
		d.service.proxies.delays.Miss("not all retries were seen, since " + why)
	}
	s.Shortened = d.service.proxies.delays.Summary()
	const final = true
	s.Shortened.Incomplete = f.WarnOfShortening(d.service.proxies.delays.Evidence(final))
}
