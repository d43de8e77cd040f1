package kafka

import (
	"cmp"
	"errors"
	"net"
	"net/url"
	"slices"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"spillway/internal/sys/address"
)

// ErrBadURI is returned for an invalid Kafka address. The error never quotes the address, because a
// malformed one may contain a password that cannot be masked.
var ErrBadURI = errors.New("invalid Kafka address: want kafka://user:password@host:port or kafka+tls://..., with ?sasl=scram-sha-512 or " +
	"scram-sha-256 to use SCRAM instead of PLAIN; " + address.Hint)

const (
	schemePlain = "kafka"
	schemeTLS   = "kafka+tls"
	defaultPort = "9092"
)

// endpoint is a bootstrap server and its credentials.
type endpoint struct {
	scheme, host, port string
	login
}

// login holds SASL credentials. An empty username disables SASL.
type login struct{ username, password, saslName string }

// SASL mechanisms, as written in the sasl query parameter.
const (
	saslPlain       = "plain"
	saslScramSHA256 = "scram-sha-256"
	saslScramSHA512 = "scram-sha-512"
)

func parseEndpoint(text string) (endpoint, error) {
	u, ok := address.ParseServer(text, schemePlain, schemeTLS)
	if !ok {
		return endpoint{}, ErrBadURI
	}

	e := endpoint{scheme: u.Scheme, host: u.Hostname(), port: cmp.Or(u.Port(), defaultPort)}
	e.username, e.saslName = u.User.Username(), saslPlain
	e.password, _ = u.User.Password()
	for key, values := range u.Query() {
		if key != "sasl" || len(values) != 1 || !slices.Contains([]string{saslPlain, saslScramSHA256, saslScramSHA512}, values[0]) {
			return endpoint{}, ErrBadURI
		}
		e.saslName = values[0]
	}
	return e, nil
}

func (e endpoint) address() string { return net.JoinHostPort(e.host, e.port) }

// String returns the address without user and password.
func (e endpoint) String() string { return (&url.URL{Scheme: e.scheme, Host: e.address()}).String() }

// mechanism returns the SASL mechanism for franz-go.
func (l login) mechanism() sasl.Mechanism {
	switch l.saslName {
	case saslScramSHA256:
		return scram.Auth{User: l.username, Pass: l.password}.AsSha256Mechanism()
	case saslScramSHA512:
		return scram.Auth{User: l.username, Pass: l.password}.AsSha512Mechanism()
	default:
		return plain.Auth{User: l.username, Pass: l.password}.AsMechanism()
	}
}
