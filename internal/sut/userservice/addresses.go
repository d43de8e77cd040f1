package userservice

import (
	"errors"
	"fmt"
	"net"
	"net/url"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/drivers"
	"spillway/internal/fault"
	"spillway/internal/input/address"
	"spillway/internal/postgres"
	"spillway/internal/stack"
	"spillway/internal/sut"
	"spillway/internal/sut/process"
)

// serviceAddresses returns the addresses at which the user's service reaches the run's namespace
// and database.
func (u *System) serviceAddresses() (*process.Servers, error) {
	namespace, can := u.Namespace.(admin.Addressable)
	if !can {
		return nil, sut.Errorf("service: %w by %s", errors.ErrUnsupported, u.Product)
	}
	brokerURL, tlsSettings := namespace.Address()
	database := &url.URL{}
	err := error(nil)
	if u.db != nil {
		database, err = postgres.AddressOf(u.PostgresURI, u.db.name)
	}
	if err != nil {
		return nil, sut.Errorf("database: %w", err)
	}
	s := &process.Servers{
		Broker: *brokerURL, Postgres: *database, Retries: u.Profile.RetryPlaceholders(),
		TLS: process.TLSConfig{CAFile: tlsSettings.CAFile, CertFile: tlsSettings.CertFile, KeyFile: tlsSettings.KeyFile, ServerName: tlsSettings.ServerName},
	}
	if urls := u.BrokerAddress.Management; len(urls) > 0 {
		s.Management = urls[0]
	}
	if hosting, ok := namespace.(admin.Hosting); ok {
		s.Names = hosting.ClientNames()
	}
	u.broker = u.brokerAt(s.Broker.Host)
	u.database = server{service: stack.PostgreSQL, address: s.Postgres.Host}
	if err := u.proxyBroker(s); err != nil {
		return nil, err
	}
	return s, u.proxyDatabase(s)
}

// proxyBroker points the broker's address at the proxies that the run needs.
func (u *System) proxyBroker(s *process.Servers) error {
	hostChanged, err := redirect(u.BrokerLink, &s.Broker.Host)
	if err != nil {
		return err
	}
	s.TLS.Proxied = hostChanged && s.TLS.ServerName != ""
	if err := u.startTap(&s.Broker); err != nil {
		return err
	}
	if u.tap == nil {
		return u.frontFaultProxy(&s.Broker.Host, u.broker)
	}
	u.addFront(u.tap, u.broker)
	return nil
}

// proxyDatabase does the same for the database.
func (u *System) proxyDatabase(s *process.Servers) error {
	direct := s.Postgres
	hostChanged, err := redirect(u.DatabaseLink, &s.Postgres.Host)
	if err != nil {
		return err
	}
	if hostChanged && postgres.VerifiesHostname(&direct) {
		return sut.Errorf("network delays and faults at the database: %w: the service connects to a proxy at %s, which does not match the certificate of %s; "+
			"set sslmode to verify-ca in the database address", fault.ErrUnavailable, s.Postgres.Host, direct.Hostname())
	}
	return u.frontFaultProxy(&s.Postgres.Host, u.database)
}

// directDriver returns a driver that bypasses the fault proxy. Network faults apply to the service,
// not to its watcher.
func (u *System) directDriver() broker.Driver {
	if u.BrokerLink == nil {
		return u.Namespace.Driver(0)
	}
	driver, err := drivers.Driver(u.BrokerAddress, u.Namespace.Scope(), 0)
	if err != nil { // not expected: the address was parsed before
		return u.Namespace.Driver(0)
	}
	return driver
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
