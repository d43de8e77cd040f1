package rabbit

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker/admin"
	"spillway/internal/sys/address"
)

// ErrBadURI is returned for a string that is not an AMQP URI. The error never quotes the string,
// because a password in a malformed URI cannot be masked reliably.
var ErrBadURI = errors.New("not an AMQP URI: want amqp://user:password@host:port/vhost or amqps://...; " + address.Hint)

// endpoint is one broker address with credentials.
type endpoint struct {
	amqp.URI
	tlsSettings TLS         // the settings that tlsConfig was built from; zero for plaintext
	tlsConfig   *tls.Config // nil for plaintext
}

// parseEndpoint reads an AMQP URI by the rules of the RabbitMQ URI specification, query parameters
// included.
func parseEndpoint(text string) (endpoint, error) {
	u, err := amqp.ParseURI(text)
	if err != nil || address.NeedsEscaping(text) {
		return endpoint{}, ErrBadURI // not wrapped: the parser quotes its input
	}
	return endpoint{URI: u}, nil
}

// mechanisms returns the URI's auth_mechanism parameters, in the order of preference.
func (e endpoint) mechanisms() []string {
	if len(e.AuthMechanism) == 0 {
		return []string{"plain"}
	}
	return strings.Fields(strings.ToLower(strings.Join(e.AuthMechanism, " ")))
}

// sasl returns the login mechanisms for one connection. They cannot be reused, because the client
// library erases their passwords. EXTERNAL authenticates with the client certificate.
func (e endpoint) sasl() (all []amqp.Authentication, err error) {
	for _, name := range e.mechanisms() {
		switch name {
		case "plain":
			all = append(all, e.PlainAuth())
		case "amqplain":
			all = append(all, e.AMQPlainAuth())
		case "external":
			if e.tlsSettings.CertFile == "" {
				return nil, fmt.Errorf("%w: auth_mechanism=external needs amqps:// and a client certificate, from --tls-cert and --tls-key", ErrBadTLS)
			}
			all = append(all, &amqp.ExternalAuth{})
		default:
			return nil, errMechanism
		}
	}
	if all == nil {
		return nil, errMechanism
	}
	return all, nil
}

var errMechanism = errors.New("unsupported auth_mechanism: want plain, amqplain or external")

func (e endpoint) address() string { return net.JoinHostPort(e.Host, strconv.Itoa(e.Port)) }

// fullURL returns the address with everything that a client needs except the TLS settings, which
// few clients read from a URL and some reject.
func (e endpoint) fullURL() *url.URL {
	return &url.URL{
		Scheme: e.Scheme, User: url.UserPassword(e.Username, e.Password), Host: e.address(), Path: "/" + e.Vhost, RawPath: "/" + url.PathEscape(e.Vhost),
		RawQuery: url.Values{"auth_mechanism": e.AuthMechanism}.Encode(),
	}
}

// String returns the address with user and virtual host, without the password.
func (e endpoint) String() string {
	return fmt.Sprintf("%s://%s@%s/%s", e.Scheme, url.User(e.Username), e.address(), url.PathEscape(e.Vhost))
}

// TLS is the TLS configuration common to all drivers. It applies only to amqps and https addresses.
type TLS = admin.TLS

// ErrBadTLS is admin.ErrBadTLS.
var ErrBadTLS = admin.ErrBadTLS

// withURIDefaults fills unset fields from the URI's query parameters (cacertfile, certfile,
// keyfile, server_name_indication).
func withURIDefaults(t TLS, e endpoint) TLS {
	t.CAFile, t.ServerName = cmp.Or(t.CAFile, e.CACertFile), cmp.Or(t.ServerName, e.ServerName)
	if t.CertFile == "" && t.KeyFile == "" {
		t.CertFile, t.KeyFile = e.CertFile, e.KeyFile
	}
	return t
}
