//go:build all

package e2e

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/url"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
	"spillway/internal/testutil/tlstest"
)

// authority is a certificate authority of one test, with a server's and a client's certificate.
type authority struct {
	file            string // its certificate, PEM
	clientCert, key string // files
	server          *tls.Config
}

// serverName is the name in the servers' certificate, which differs from their address.
const serverName = "servers.test"

func newAuthority(t *testing.T) authority {
	t.Helper()
	created := tlstest.New(t)
	a := authority{file: created.File, server: created.Server(t, serverName, "localhost")}
	a.server.ClientAuth = tls.RequireAndVerifyClientCert
	a.clientCert, a.key = created.Issue(t, "client")
	return a
}

// accept performs the server handshake of an implicit TLS connection.
func (a authority) accept(raw net.Conn) (net.Conn, error) {
	conn := tls.Server(raw, a.server)
	err := conn.Handshake()
	if err != nil {
		_, _ = io.Copy(io.Discard, raw) // closing first could hide the TLS alert from the client
	}
	return conn, err
}

var errNoTLS = errors.New("the client did not ask for TLS")

// acceptPostgres answers PostgreSQL's SSLRequest (protocol 3.0, "SSLRequest": length 8, code
// 80877103) and goes on in TLS.
func (a authority) acceptPostgres(raw net.Conn) (net.Conn, error) {
	var request [8]byte
	if _, err := io.ReadFull(raw, request[:]); err != nil {
		return nil, err
	}
	if request != [8]byte{0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f} {
		return nil, errNoTLS
	}
	if _, err := raw.Write([]byte("S")); err != nil {
		return nil, err
	}
	return a.accept(raw)
}

// behindTLS returns the servers behind TLS-terminating proxies.
func (s shared) behindTLS(t *testing.T, a authority) shared {
	t.Helper()
	s.uri = strings.Replace(newProxy(t, s.uri, a.accept).uri, "amqp:", "amqps:", 1)
	s.management = strings.Replace(newProxy(t, s.management, a.accept).uri, "http:", "https:", 1)
	database := must.Get(url.Parse(newProxy(t, s.postgres, a.acceptPostgres).uri))(t)
	database.Host = net.JoinHostPort("localhost", database.Port()) // verify-full compares this name
	database.RawQuery = url.Values{
		"sslmode": {"verify-full"}, "sslrootcert": {a.file}, "sslcert": {a.clientCert}, "sslkey": {a.key},
	}.Encode()
	s.postgres = database.String()
	return s
}

func TestTLS_privateCAAndClientCertificates(t *testing.T) {
	t.Parallel()
	a := newAuthority(t)
	plain := sharedServers(t)
	s := plain.behindTLS(t, a)
	flags := []string{"--tls-ca", a.file, "--tls-cert", a.clientCert, "--tls-key", a.key, "--tls-server-name", serverName}
	r := runProfile(t, call{args: short(flags...), env: s.env()}, 0)
	if r.noErrors(t); r.Messages.Applied != shortOffers {
		t.Errorf("account %+v, want all applied", r.Messages)
	}
	plain.checkCleanedUp(t, r.Run.ID)
}

func TestTLS_rejectsUntrustedCertificates(t *testing.T) {
	t.Parallel()
	a, other := newAuthority(t), newAuthority(t)
	s := sharedServers(t).behindTLS(t, a)
	client := []string{"--tls-cert", a.clientCert, "--tls-key", a.key}
	stranger := s
	stranger.postgres = strings.Replace(s.postgres, url.QueryEscape(a.file), url.QueryEscape(other.file), 1)
	with := func(more ...string) []string { return append(more, client...) }
	for name, row := range map[string]refusal{
		"another authority": {servers: s, args: with("--tls-ca", other.file, "--tls-server-name", serverName),
			want: []string{"the broker cannot be reached", "unknown authority"}},
		"another name": {servers: s, args: with("--tls-ca", a.file, "--tls-server-name", "another.test"),
			want: []string{"the broker cannot be reached", "another.test"}},
		"no client certificate": {servers: s, args: []string{"--tls-ca", a.file, "--tls-server-name", serverName},
			want: []string{"the broker cannot be reached", "certificate required"}},
		"another authority at the database": {servers: stranger, args: with("--tls-ca", a.file, "--tls-server-name", serverName),
			want: []string{"the PostgreSQL handshake failed", "unknown authority"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			row.check(t)
		})
	}
}
