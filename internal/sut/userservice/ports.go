package userservice

import (
	"errors"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
	"syscall"

	"spillway/internal/observe/wiretap"
	"spillway/internal/profile"
	"spillway/internal/sut"
	"spillway/internal/sut/process"
	"spillway/internal/sys/address"
)

// This file implements service.standard_ports.

const postgresPort, managementPort = 5432, 15672

// brokerPorts returns the standard ports of a broker. Those of SQS are ElasticMQ's and LocalStack's.
func brokerPorts(broker string) []int {
	switch broker {
	case profile.BrokerKafka:
		return []int{9092}
	case profile.BrokerJetStream:
		return []int{4222}
	case profile.BrokerSQS:
		return []int{9324, 4566}
	default:
		return []int{5672}
	}
}

// CheckStandardPorts returns an error if a port is in use that the profile needs for a server that is yet
// to be started.
func CheckStandardPorts(p *profile.Profile, startsBroker, startsDatabase bool) error {
	if !p.Service.StandardPorts {
		return nil
	}
	var ports []int
	if startsBroker {
		ports = brokerPorts(p.Broker)
		if !p.Hosted() {
			ports = append(ports, managementPort)
		}
	}
	if startsDatabase && p.Service.UsesDatabase() {
		ports = append(ports, postgresPort)
	}
	var px proxies
	defer px.closeForwarders()
	for _, port := range ports {
		if err := px.forward(port, route{next: net.JoinHostPort(proxyHost, "0")}); err != nil { // nothing listens at port 0
			return err
		}
	}
	return nil
}

// openStandardPorts forwards the standard ports to the addresses that the placeholders have, so that a
// connection passes the same proxies either way.
func (px *proxies) openStandardPorts(s *process.Servers) error {
	if !px.Profile.Service.StandardPorts {
		return nil
	}
	if slices.Contains([]string{"amqps", "tls", "kafka+tls", "https", "sqs+https"}, s.Broker.Scheme) {
		return sut.Errorf("service.standard_ports: the broker uses TLS, which clients do not expect at its standard port; use its plain address, or omit --uri")
	}
	targets := map[int]route{}
	for _, port := range brokerPorts(px.Profile.Broker) {
		targets[port] = route{next: s.Broker.Host, server: px.broker}
	}
	if all := px.BrokerAddress.Management; len(all) > 0 && !px.Profile.Hosted() {
		if api, err := url.Parse(all[0]); err == nil && api.Scheme == "http" && api.Port() != "" {
			targets[managementPort] = route{next: api.Host, server: px.brokerAt(api.Host)}
		}
	}
	if px.Profile.Service.UsesDatabase() && s.Postgres.Host != "" {
		targets[postgresPort] = route{next: s.Postgres.Host, server: px.database}
	}
	for _, port := range slices.Sorted(maps.Keys(targets)) {
		if err := px.forward(port, targets[port]); err != nil {
			return err
		}
		if port != managementPort {
			px.ports = append(px.ports, port)
		}
	}
	return nil
}

// route is where a standard port leads.
type route struct {
	next   string // the host:port of the server, or of a proxy in front of it
	server server
}

// forward listens on a port of both loopback addresses, since "localhost" may mean either. It does nothing
// for a server that is there already.
func (px *proxies) forward(port int, to route) error {
	if host, at, _ := net.SplitHostPort(to.next); at == strconv.Itoa(port) && address.IsLoopback(host) {
		return nil
	}
	for _, host := range []string{proxyHost, "::1"} {
		proxy, err := wiretap.Listen(wiretap.Config{Host: host, Port: port, Upstream: to.next, Opaque: true})
		switch {
		case err == nil:
			px.forwarders = append(px.forwarders, proxy)
			px.addFront(proxy, to.server)
		case errors.Is(err, syscall.EADDRINUSE):
			return sut.Errorf("service.standard_ports: port %d is in use, so the service would reach another server; "+
				"stop what listens there (`lsof -i :%[1]d` names it), or remove the key and pass the addresses in service.env", port)
		case host == proxyHost: // a machine need not have IPv6
			return sut.Errorf("service.standard_ports: %w", err)
		}
	}
	return nil
}

func (px *proxies) closeForwarders() {
	for _, proxy := range px.forwarders {
		proxy.Close()
	}
	px.forwarders = nil
}
