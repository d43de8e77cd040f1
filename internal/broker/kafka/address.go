package kafka

import (
	"cmp"
	"errors"
	"net"
	"net/url"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"spillway/internal/input/address"
)

// ErrBadURI is returned for text that is not the address of a Kafka broker. The text itself is never part of the error: it may hold a password in a place
// where no parser can find it.
var ErrBadURI = errors.New("not the address of a Kafka broker: want kafka://user:password@host:port or kafka+tls://..., with ?sasl=scram-sha-512 or " +
	"scram-sha-256 where the password is not to be sent as it is; " + address.Hint)

const (
	schemePlain = "kafka"
	schemeTLS   = "kafka+tls"
	defaultPort = "9092"
)

// endpoint is one broker with credentials.
type endpoint struct {
	scheme, host, port string
	login
}

// login is how to log in; without a user nobody does.
type login struct{ username, password, way string }

// Ways to log in, as addresses name them.
const (
	wayPlain       = "plain"
	wayScramSHA256 = "scram-sha-256"
	wayScramSHA512 = "scram-sha-512"
)

func parseEndpoint(text string) (endpoint, error) {
	u, err := url.Parse(text)
	if err != nil || address.Torn(text) || u.Scheme != schemePlain && u.Scheme != schemeTLS || u.Hostname() == "" || u.Path != "" && u.Path != "/" {
		return endpoint{}, ErrBadURI // not wrapped: the parser quotes its input
	}
	e := endpoint{scheme: u.Scheme, host: u.Hostname(), port: cmp.Or(u.Port(), defaultPort)}
	e.username, e.way = u.User.Username(), wayPlain
	e.password, _ = u.User.Password()
	for key, values := range u.Query() {
		if key != "sasl" || len(values) != 1 || values[0] != wayPlain && values[0] != wayScramSHA256 && values[0] != wayScramSHA512 {
			return endpoint{}, ErrBadURI
		}
		e.way = values[0]
	}
	return e, nil
}

func (e endpoint) address() string { return net.JoinHostPort(e.host, e.port) }

// String returns the address without user and password.
func (e endpoint) String() string { return (&url.URL{Scheme: e.scheme, Host: e.address()}).String() }

// mechanism returns how the client library logs in.
func (l login) mechanism() sasl.Mechanism {
	switch l.way {
	case wayScramSHA256:
		return scram.Auth{User: l.username, Pass: l.password}.AsSha256Mechanism()
	case wayScramSHA512:
		return scram.Auth{User: l.username, Pass: l.password}.AsSha512Mechanism()
	default:
		return plain.Auth{User: l.username, Pass: l.password}.AsMechanism()
	}
}
