package experiment

import (
	"cmp"
	"context"
	"net"
	"net/url"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/measure/wiretap"
	"spillway/internal/profile"
)

// startTap starts the wire observer, a proxy that reads the AMQP traffic between the service and
// the broker, and points address at the proxy. It does nothing if the profile or the address rules
// that out.
func (r *run) startTap(address *url.URL) error {
	wire, err := observesWire(r.opts.Profile.Service.Observe, address.Scheme)
	if !wire {
		return err
	}
	id, _ := envelope.ParseIDPlace(r.opts.Profile.Message.ID) // validated with the profile
	r.tap, err = wiretap.Listen(wiretap.Config{Host: proxyHost, Upstream: address.Host, Run: r.opts.RunID, ID: id})
	if err != nil {
		return environmentErrorf("service.observe: %w", err)
	}
	address.Host = net.JoinHostPort(proxyHost, r.tap.Port())
	return nil
}

// observesWire reports whether the run observes the AMQP traffic of a service that it starts. mode
// is service.observe, and scheme is that of the broker's address.
func observesWire(mode, scheme string) (bool, error) {
	plain := scheme == "amqp"
	if mode == profile.ObserveWire && !plain {
		return false, environmentErrorf("service.observe: wire cannot read frames inside TLS; use the broker's amqp:// address, or set service.observe to outside")
	}
	return plain && mode != profile.ObserveOutside, nil
}

// attachTap passes the proxy's events to every part that observes them.
func (r *run) attachTap() {
	if r.tap == nil {
		return
	}
	var all wireObservers
	for _, p := range r.parts {
		if o, ok := p.(wiretap.Observer); ok {
			all = append(all, o)
		}
	}
	r.tap.Attach(all)
	if r.opts.Profile.Service.Ready == profile.ReadyConsumers {
		r.watcher.Load().CheckConnected()
	}
}

// wireIncomplete returns the reason why the proxy missed some of the service's traffic, or "" if it
// saw everything or there is no proxy.
func (r *run) wireIncomplete() string {
	if r.tap == nil {
		return ""
	}
	if w := r.watcher.Load(); w != nil {
		return cmp.Or(w.Incomplete(), r.tap.Incomplete())
	}
	return r.tap.Incomplete()
}

// alignClock returns the start time for the run's clock, such that the clock then reads elapsed. If
// the service is observed on the wire, it first waits until that start falls on a whole second of
// the wall clock. The rows of the time series and the bins of a retry storm then match the seconds
// in the service's own log.
func (r *run) alignClock(ctx context.Context, elapsed time.Duration) time.Time {
	start := time.Now().Add(-elapsed)
	if r.tap == nil {
		return start
	}
	wait := time.Second - time.Duration(start.Nanosecond())
	if !broker.Wait(ctx, wait) {
		return time.Now().Add(-elapsed)
	}
	if aligned := start.Add(wait); time.Since(aligned) < elapsed+clockNotice { // if the wait overran, an aligned start would make the first messages late
		return aligned
	}
	return time.Now().Add(-elapsed)
}

// wireObservers fans events out to several observers, in order.
type wireObservers []wiretap.Observer

// Observe passes e to each observer.
func (w wireObservers) Observe(e *wiretap.Event) {
	for _, o := range w {
		o.Observe(e)
	}
}
