package userservice

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"sync/atomic"

	"spillway/internal/broker/admin"
	"spillway/internal/fault"
	"spillway/internal/fault/injector"
	"spillway/internal/observe/wiretap"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/stack"
	"spillway/internal/sut"
	"spillway/internal/sut/delays"
	"spillway/internal/sut/process"
	"spillway/internal/sys/address"
)

// proxies owns what stands between a service that the run starts and its servers. A connection passes
// a forwarder, the wire observer and the fault proxy, in that order, as far as the run needs them.
type proxies struct {
	*sut.Env
	producer *producer // nil unless the load is HTTP requests

	broker     server
	database   server
	ports      []int // at which the service reaches the servers
	brokerPort int   // one of them; 0 if it is unknown

	tap        *wiretap.Proxy    // the wire observer; nil if the service is observed from outside
	delays     *delays.Shortener // nil without topology.time_scale
	counter    admin.Counter     // of deliveries on other brokers; nil if there is none
	pullsSeen  atomic.Int64      // see admin.Pulled
	forwarders []*wiretap.Proxy  // at the standard ports, and before the fault proxies
	fronts     []injector.Front  // the forwarders and the tap, which refuse connections while a fault stops their server

	// These read the events on the wire. They are atomic, since the tap runs before they exist.
	tracer atomic.Pointer[followUps]
	values atomic.Pointer[valueKeeper]
}

// server is what a proxy stands in front of.
type server struct {
	service string // its name in the stack
	address string // its own host:port
}

// serviceAddresses returns the addresses at which the user's service reaches the run's namespace
// and database.
func (px *proxies) serviceAddresses(db *serviceDatabase) (*process.Servers, error) {
	namespace, can := px.Namespace.(admin.Addressable)
	if !can {
		return nil, sut.Errorf("service: %w by %s", errors.ErrUnsupported, px.Product)
	}
	brokerURL, tlsSettings := namespace.Address()
	database := &url.URL{}
	var err error
	if db != nil {
		database, err = postgres.AddressOf(px.PostgresURI, db.name)
	}
	if err != nil {
		return nil, sut.Errorf("database: %w", err)
	}
	s := &process.Servers{
		Broker: *brokerURL, Postgres: *database, Retries: px.Profile.RetryPlaceholders(),
		TLS: process.TLSConfig{CAFile: tlsSettings.CAFile, CertFile: tlsSettings.CertFile, KeyFile: tlsSettings.KeyFile, ServerName: tlsSettings.ServerName},
	}
	if urls := px.BrokerAddress.Management; len(urls) > 0 {
		s.Management = urls[0]
	}
	if hosting, ok := namespace.(admin.Hosting); ok {
		s.Names = hosting.ClientNames()
	}
	px.broker = px.brokerAt(s.Broker.Host)
	px.database = server{service: stack.PostgreSQL, address: s.Postgres.Host}
	if err := px.proxyBroker(s); err != nil {
		return nil, err
	}
	if err := px.proxyDatabase(s); err != nil {
		return nil, err
	}
	px.ports = s.Ports()
	px.brokerPort, _ = strconv.Atoi(s.Broker.Port())
	return s, nil
}

// proxyBroker points the broker's address at the proxies that the run needs.
func (px *proxies) proxyBroker(s *process.Servers) error {
	hostChanged, err := redirect(px.BrokerLink, &s.Broker.Host)
	if err != nil {
		return err
	}
	s.TLS.Proxied = hostChanged && s.TLS.ServerName != ""
	if err := px.startTap(&s.Broker); err != nil {
		return err
	}
	if px.tap == nil {
		return px.frontFaultProxy(&s.Broker.Host, px.broker)
	}
	px.addFront(px.tap, px.broker)
	return nil
}

// proxyDatabase does the same for the database.
func (px *proxies) proxyDatabase(s *process.Servers) error {
	direct := s.Postgres
	hostChanged, err := redirect(px.DatabaseLink, &s.Postgres.Host)
	if err != nil {
		return err
	}
	if hostChanged && postgres.VerifiesHostname(&direct) {
		return sut.Errorf("network delays and faults at the database: %w: the service connects to a proxy at %s, which does not match the certificate of %s; "+
			"set sslmode to verify-ca in the database address", fault.ErrUnavailable, s.Postgres.Host, direct.Hostname())
	}
	return px.frontFaultProxy(&s.Postgres.Host, px.database)
}

// proxyHost is the host at which the run's proxies listen for a service.
const proxyHost = "127.0.0.1"

// redirect changes *server, a host:port, to the address of link's proxy, if link is not nil. A
// loopback host is kept, because a certificate may name it. hostChanged matters because another
// host fails the verification of the certificate's host name.
func redirect(link *fault.Link, server *string) (hostChanged bool, err error) {
	if link == nil {
		return false, nil
	}
	host, _, err := net.SplitHostPort(*server)
	if err != nil {
		return false, fmt.Errorf("address %s: %w", *server, err)
	}
	hostChanged = !address.IsLoopback(host)
	if hostChanged {
		host = proxyHost
	}
	port, err := link.Listen(host, *server)
	*server = net.JoinHostPort(host, port)
	return hostChanged, err
}

func (px *proxies) brokerAt(address string) server {
	return server{service: cmp.Or(px.Profile.Broker, stack.RabbitMQ), address: address}
}

func (px *proxies) addFront(proxy *wiretap.Proxy, s server) {
	px.fronts = append(px.fronts, injector.Front{Proxy: proxy, Service: s.service, Address: s.address})
}

// frontFaultProxy puts a forwarder in front of the fault proxy at *address, if the profile stops its server. Toxiproxy
// cannot refuse connections and keep its port.
func (px *proxies) frontFaultProxy(address *string, s server) error {
	if *address == s.address || !px.mayStop(s) {
		return nil
	}
	host, _, _ := net.SplitHostPort(*address) // redirect has joined it
	proxy, err := wiretap.Listen(wiretap.Config{Host: host, Upstream: *address, Opaque: true})
	if err != nil {
		return sut.Errorf("proxy for %s: %w", s.address, err)
	}
	px.forwarders = append(px.forwarders, proxy)
	px.addFront(proxy, s)
	*address = net.JoinHostPort(host, proxy.Port())
	return nil
}

func (px *proxies) mayStop(s server) bool {
	if s.service == stack.PostgreSQL {
		return hasFault(px.Profile, profile.FaultPostgresStop)
	}
	return hasFault(px.Profile, profile.FaultBrokerRestart, profile.FaultBrokerKill, profile.FaultLeaderLoss, profile.FaultNodeKill)
}

func (px *proxies) close() {
	if px.tap != nil {
		px.tap.Close()
	}
	if px.counter != nil {
		px.counter.Close()
	}
}
