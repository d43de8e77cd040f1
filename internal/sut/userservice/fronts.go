package userservice

import (
	"cmp"
	"net"
	"slices"

	"spillway/internal/fault/injector"
	"spillway/internal/observe/wiretap"
	"spillway/internal/profile"
	"spillway/internal/stack"
	"spillway/internal/sut"
)

// This file lists the proxies at which the service connects, so that a fault that stops a server can make them refuse connections.

// server is what a proxy stands in front of.
type server struct {
	service string // its name in the stack
	address string // its own host:port
}

func (u *System) brokerAt(address string) server {
	return server{service: cmp.Or(u.Profile.Broker, stack.RabbitMQ), address: address}
}

func (u *System) addFront(proxy *wiretap.Proxy, s server) {
	u.fronts = append(u.fronts, injector.Front{Proxy: proxy, Service: s.service, Address: s.address})
}

// frontFaultProxy puts a forwarder in front of the fault proxy at *address, if the profile stops its server. Toxiproxy
// cannot refuse connections and keep its port.
func (u *System) frontFaultProxy(address *string, s server) error {
	if *address == s.address || !u.mayStop(s) {
		return nil
	}
	host, _, _ := net.SplitHostPort(*address) // redirect has joined it
	proxy, err := wiretap.Listen(wiretap.Config{Host: host, Upstream: *address, Opaque: true})
	if err != nil {
		return sut.Errorf("proxy for %s: %w", s.address, err)
	}
	u.forwarders = append(u.forwarders, proxy)
	u.addFront(proxy, s)
	*address = net.JoinHostPort(host, proxy.Port())
	return nil
}

func (u *System) mayStop(s server) bool {
	kinds := []string{profile.FaultBrokerRestart, profile.FaultBrokerKill, profile.FaultLeaderLoss, profile.FaultNodeKill}
	if s.service == stack.PostgreSQL {
		kinds = []string{profile.FaultPostgresStop}
	}
	return slices.ContainsFunc(u.Profile.Faults, func(f profile.Fault) bool { return slices.Contains(kinds, f.Kind) })
}
