package userservice

import (
	"cmp"
	"net"
	"net/url"
	"strings"

	"spillway/internal/broker/admin"
	"spillway/internal/envelope"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/wiretap"
	"spillway/internal/profile"
	"spillway/internal/sut"
)

// startTap starts the wire observer, a proxy that reads the AMQP traffic between the service and
// the broker, and points address at the proxy. If the profile or the address rules that out, it counts
// deliveries where the broker allows it.
func (px *proxies) startTap(address *url.URL) error {
	wire, observeErr := observesWire(px.Profile.Service.Observe, address.Scheme)
	if !wire && px.producer != nil {
		return sut.Errorf("request: the run cannot see the service's publishes inside TLS; use the broker's amqp:// address, or omit --uri")
	}
	shortener, err := px.newShortener(wire)
	if err != nil {
		return err
	}
	if !wire {
		return cmp.Or(observeErr, px.startCounting(address))
	}
	id, _ := envelope.ParseIDPlace(px.Profile.Message.ID) // validated with the profile
	c := wiretap.Config{Host: proxyHost, Upstream: address.Host, Run: px.RunID, ID: id, Work: px.Profile.Service.Queue, Shortener: shortener}
	if !px.BrokerAddress.Dedicated {
		c.Vhost = strings.TrimPrefix(address.Path, "/")
	}
	if px.producer != nil {
		c.Identify = func(m *envelope.Content) (int64, wiretap.Origin) {
			px.values.Load().observe(m)
			return px.producer.Identify(m)
		}
	} else if tracesFollowUps(px.Env) {
		c.Trace = px.trace
	}
	px.tap, err = wiretap.Listen(c)
	if err != nil {
		return sut.Errorf("service.observe: %w", err)
	}
	address.Host = net.JoinHostPort(proxyHost, px.tap.Port())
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
func (ev *evidence) attachTap(parts []lifecycle.Part) {
	if ev.service.proxies.tap == nil {
		return
	}
	var all wireObservers
	for _, p := range parts {
		if o, ok := p.(wiretap.Observer); ok {
			all = append(all, o)
		}
	}
	if ev.service.producer != nil {
		ev.service.proxies.tap.Attach(ev.service.producer.Before(all))
	} else {
		ev.service.proxies.tap.Attach(all)
	}
	if ev.Profile.Service.Ready == profile.ReadyConsumers {
		ev.watcher.Load().CheckConnected()
	}
}

// tapNamesDeliveries reports whether a wire observer follows the run's messages to their consumer.
func (px *proxies) tapNamesDeliveries() bool {
	return px.tap != nil && !px.Profile.EndsAtQueue() && px.Profile.Message.RequestKey == ""
}

// wireObservers fans events out to several observers, in order.
type wireObservers []wiretap.Observer

// Observe passes e to each observer.
func (w wireObservers) Observe(e *wiretap.Event) {
	for _, o := range w {
		o.Observe(e)
	}
}

// trace implements wiretap.Config.Trace. The proxy starts before the parts are assembled.
func (px *proxies) trace(c *envelope.Content) wiretap.Origin {
	px.values.Load().observe(c)
	if f := px.tracer.Load(); f != nil {
		return f.Trace(c)
	}
	return wiretap.Origin{}
}

// refusal returns the error with which the broker first refused the service, or "".
func (px *proxies) refusal() string {
	if px.tap == nil {
		return ""
	}
	return px.tap.Refusal()
}

// startCounting starts to count deliveries on a broker without a wire observer. It may point address at a proxy.
func (px *proxies) startCounting(address *url.URL) (err error) {
	if px.Profile.Service.Observe == profile.ObserveOutside {
		address = nil
	}
	if namespace, can := px.Namespace.(admin.Counting); can && !px.Unobserved {
		px.counter, err = namespace.CountDeliveries(address)
	}
	return err
}

// wirePart is a part that only observes the wire.
type wirePart struct {
	lifecycle.None
	wiretap.Observer
}
