package experiment

import (
	"errors"
	"fmt"
	"net"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/open"
	"spillway/internal/experiment/service"
	"spillway/internal/fault"
	"spillway/internal/input/address"
	"spillway/internal/postgres"
)

// serversOfService returns the addresses of what was made for the run, as the user's own service is to reach it.
func (r *run) serversOfService() (*service.Servers, error) {
	site, can := r.site.(admin.Addressed)
	if !can {
		return nil, environment("service: %w by %s", errors.ErrUnsupported, r.product)
	}
	at, trust := site.Address()
	database, err := postgres.AddressOf(r.o.Servers.Postgres, r.inDatabase.Database)
	if err != nil {
		return nil, environment("database: %w", err)
	}
	s := &service.Servers{
		Broker: *at, Postgres: *database,
		Trust: service.Trust{CAFile: trust.CAFile, CertFile: trust.CertFile, KeyFile: trust.KeyFile, ServerName: trust.ServerName},
	}
	if hosting, ok := site.(admin.Hosting); ok {
		s.Names = hosting.ClientNames()
	}
	moved, err := lead(r.brokerLink, &s.Broker.Host)
	if err != nil {
		return nil, err
	}
	s.Trust.Moved = moved && trust.ServerName != ""
	if err := r.startTap(&s.Broker); err != nil {
		return nil, err
	}
	if moved, err = lead(r.databaseLink, &s.Postgres.Host); err == nil && moved && postgres.ChecksName(database) {
		err = environment("delays and faults of the network at the database: %w: the service finds a proxy at %s, whose name is not that in the certificate of %s; "+
			"set sslmode to verify-ca in the address of the database", fault.ErrUnavailable, s.Postgres.Host, database.Hostname())
	}
	return s, err
}

// driverBeside opens connections that no link delays or breaks: what disturbs the network is for the service, and not for who watches it.
func (r *run) driverBeside() broker.Driver {
	if r.brokerLink == nil {
		return r.site.Driver(0)
	}
	driver, err := open.Driver(r.o.Servers.Broker, r.site.Scope(), 0)
	if err != nil { // it was read before
		return r.site.Driver(0)
	}
	return driver
}

// proxyHost is where a service finds a server of another machine through the run's proxy.
const proxyHost = "127.0.0.1"

// lead puts the proxy of a link, if there is one, in place of a server. Its host stays if that is this machine, since a certificate may be for
// it; else the server has moved for those who compare names.
func lead(link *fault.Link, server *string) (moved bool, err error) {
	if link == nil {
		return false, nil
	}
	host, _, err := net.SplitHostPort(*server)
	if err != nil {
		return false, fmt.Errorf("address %s: %w", *server, err)
	}
	if moved = !address.IsLoopback(host); moved {
		host = proxyHost
	}
	port, err := link.Listen(host, *server)
	*server = net.JoinHostPort(host, port)
	return moved, err
}
