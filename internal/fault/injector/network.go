package injector

import (
	"context"
	"time"

	"spillway/internal/fault"
	"spillway/internal/profile"
)

// NewLink returns a proxy to the target server that adds the profile's network delay, and that
// faults can degrade. It returns nil if the profile needs neither.
func NewLink(ctx context.Context, p *profile.Profile, target string) (*fault.Link, error) {
	if !p.UsesProxy(target) {
		return nil, nil //nolint:nilnil // no link is the usual case, and no error
	}
	link := fault.NewLink()
	if delay := p.Network.Delay(target); delay > 0 {
		if _, err := link.Hold(ctx, "distance", fault.Degradation{Delay: delay}); err != nil { // the delay lasts until the link is closed
			return nil, err
		}
	}
	return link, nil
}

// slowResponseBound is the bound for a slow response under a fault that has no delay of its own. It is
// several times a normal response time.
const slowResponseBound = 100 * time.Millisecond

// networkFault makes the proxy in front of the broker or the database add delay or jitter, limit
// bandwidth, or reset connections.
func (r *Runner) networkFault(f profile.Fault) fault.Fault {
	link := r.BrokerLink
	ping := r.pingBroker
	if f.Target == profile.TargetDatabase {
		link = r.DatabaseLink
		ping = r.Database.Ping
	}
	h := &fault.HeldFault{Name: f.Kind, Ping: ping}
	var degradation fault.Degradation
	switch f.Kind {
	case profile.FaultDelay:
		degradation.Delay, h.Counters = f.Delay, r.slowEvidence(f.Target, f.Delay)
	case profile.FaultJitter:
		degradation.Delay, degradation.Jitter, h.Counters = f.Delay, f.Delay, r.slowEvidence(f.Target, f.Delay)
	case profile.FaultBandwidth:
		degradation.Bandwidth, h.Counters = f.Bandwidth, r.slowEvidence(f.Target, slowResponseBound)
	default:
		degradation.Reset = true
		h.Counters = r.brokerEvidence
		if f.Target == profile.TargetDatabase {
			degradation.Refuse = true
			h.Counters = r.databaseEvidence
		}
	}
	h.Hold = func(ctx context.Context) (func(context.Context) error, error) {
		return link.Hold(ctx, f.Kind, degradation)
	}
	if _, external := link.ExternalPackets(); external {
		r.watchPackets(h, link, f)
	}
	return h
}

// watchPackets replaces the evidence of a network fault by the packets of the user's service. A heartbeat is a
// packet too, so a reset has hit only once it has outlasted the service's pauses.
func (r *Runner) watchPackets(h *fault.HeldFault, link *fault.Link, f profile.Fault) {
	packets := whileHeld(h, func() int64 { n, _ := link.ExternalPackets(); return n })
	h.Counters = func() []fault.Evidence {
		return []fault.Evidence{{Name: profile.CounterServicePackets, Value: float64(packets())}}
	}
	if f.Kind != profile.FaultReset {
		return
	}
	if f.Target != profile.TargetDatabase && r.Tap != nil {
		addEvidence(h, fault.Evidence{Name: profile.CounterConnectionsRefused, Informative: true}, whileHeld(h, r.Tap.Accepted))
	}
	r.outlastPauses(h, func() bool { return packets() > 0 })
}

// slowEvidence counts the target's responses that take longer than the sum of bound and the
// profile's permanent network delay.
func (r *Runner) slowEvidence(target string, bound time.Duration) func() []fault.Evidence {
	count := &slowCounter{bound: bound + r.Profile.Network.Delay(target)}
	if target == profile.TargetDatabase {
		r.slow.handlers = append(r.slow.handlers, count)
	} else {
		r.slow.confirms = append(r.slow.confirms, count)
	}
	return func() []fault.Evidence {
		return []fault.Evidence{{Name: profile.CounterSlowAnswers, Value: float64(count.n.Load())}}
	}
}
