package jetstream

import (
	"cmp"
	"crypto/tls"
	"errors"
	"net"
	"net/url"

	"spillway/internal/sys/address"
)

// ErrBadURI is returned for an invalid NATS address. The error never quotes the address, because a
// malformed one may contain a password that cannot be masked.
var ErrBadURI = errors.New("invalid NATS address: want nats://user:password@host:port, or tls://host:port with optional ?tls_first=true; " + address.Hint)

const (
	schemePlain = "nats"
	schemeTLS   = "tls"
	defaultPort = "4222"
)

// endpoint is a server and its credentials.
type endpoint struct {
	scheme, host, port string
	username, password string
	token              string      // replaces username and password
	tlsConfig          *tls.Config // nil without TLS
	tlsFirst           bool        // the TLS handshake precedes the server's INFO
}

func parseEndpoint(text string) (endpoint, error) {
	u, ok := address.ParseServer(text, schemePlain, schemeTLS)
	if !ok {
		return endpoint{}, ErrBadURI
	}

	e := endpoint{scheme: u.Scheme, host: u.Hostname(), port: cmp.Or(u.Port(), defaultPort), username: u.User.Username()}
	e.password, _ = u.User.Password()
	switch u.RawQuery {
	case "", "tls_first=false":
	case "tls_first=true":
		e.scheme, e.tlsFirst = schemeTLS, true
	default:
		return endpoint{}, ErrBadURI
	}
	return e, nil
}

// setLogin overrides the credentials of the address. As in the NATS clients, a password without a
// user is a token, and so is a user that the address gives without a password.
func (e *endpoint) setLogin(username, password string) {
	e.username, e.password = cmp.Or(username, e.username), cmp.Or(password, e.password)
	switch {
	case e.username == "":
		e.token, e.password = e.password, ""
	case e.password == "" && username == "":
		e.token = e.username
	}
}

// String returns the address without user and password.
func (e endpoint) String() string {
	return (&url.URL{Scheme: e.scheme, Host: net.JoinHostPort(e.host, e.port)}).String()
}
