package userservice

import (
	"cmp"
	"net"
	"net/url"
	"strings"

	"spillway/internal/envelope"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/wiretap"
	"spillway/internal/profile"
	"spillway/internal/sut"
)

// startTap starts the wire observer, a proxy that reads the AMQP traffic between the service and
// the broker, and points address at the proxy. If the profile or the address rules that out, it counts
// deliveries where the broker allows it.
func (u *System) startTap(address *url.URL) error {
	wire, err := observesWire(u.Profile.Service.Observe, address.Scheme)
	if !wire && u.producer != nil {
		return sut.Errorf("request: the run cannot see the service's publishes inside TLS; use the broker's amqp:// address, or omit --uri")
	}
	shortener, unshortened := u.newShortener(wire)
	if unshortened != nil {
		return unshortened
	}
	if !wire {
		return cmp.Or(err, u.startCounting(address))
	}
	id, _ := envelope.ParseIDPlace(u.Profile.Message.ID) // validated with the profile
	c := wiretap.Config{Host: proxyHost, Upstream: address.Host, Run: u.RunID, ID: id, Work: u.Profile.Service.Queue, Shortener: shortener}
	if !u.BrokerAddress.Dedicated {
		c.Vhost = strings.TrimPrefix(address.Path, "/")
	}
	if u.producer != nil {
		c.Identify = func(m *envelope.Content) (int64, wiretap.Origin) {
			u.values.Load().observe(m)
			return u.producer.Identify(m)
		}
	} else if u.tracesFollowUps() {
		c.Trace = u.trace
	}
	u.tap, err = wiretap.Listen(c)
	if err != nil {
		return sut.Errorf("service.observe: %w", err)
	}
	address.Host = net.JoinHostPort(proxyHost, u.tap.Port())
	return nil
}

// observesWire reports whether the run observes the AMQP traffic of a service that it starts. mode
// is service.observe, and scheme is that of the broker's address.
func observesWire(mode, scheme string) (bool, error) {
	plain := scheme == "amqp"
	if mode == profile.ObserveWire && !plain {
		return false, sut.Errorf("service.observe: wire cannot read frames inside TLS; use the broker's amqp:// address, or set service.observe to outside")
	}
	return plain && mode != profile.ObserveOutside, nil
}

// attachTap passes the proxy's events to every part that observes them.
func (u *System) attachTap(parts []lifecycle.Part) {
	if u.tap == nil {
		return
	}
	var all wireObservers
	for _, p := range parts {
		if o, ok := p.(wiretap.Observer); ok {
			all = append(all, o)
		}
	}
	if u.producer != nil {
		u.tap.Attach(u.producer.Before(all))
	} else {
		u.tap.Attach(all)
	}
	if u.Profile.Service.Ready == profile.ReadyConsumers {
		u.watcher.Load().CheckConnected()
	}
}

// seesWire reports whether a proxy has seen all of the service's traffic so far.
func (u *System) seesWire() bool { return u.tap != nil && u.wireIncomplete() == "" }

// tapNamesDeliveries reports whether the proxy follows the run's messages to their consumer.
func (u *System) tapNamesDeliveries() bool {
	return !u.Profile.EndsAtQueue() && u.Profile.Message.RequestKey == ""
}

// wireIncomplete returns the reason why the proxy missed some of the service's traffic, or "" if it
// saw everything or there is no proxy.
func (u *System) wireIncomplete() string {
	if u.tap == nil {
		return ""
	}
	if w := u.watcher.Load(); w != nil {
		return cmp.Or(w.Incomplete(), u.tap.Incomplete())
	}
	return u.tap.Incomplete()
}

// wireObservers fans events out to several observers, in order.
type wireObservers []wiretap.Observer

// Observe passes e to each observer.
func (w wireObservers) Observe(e *wiretap.Event) {
	for _, o := range w {
		o.Observe(e)
	}
}
