package sqs

import (
	"cmp"
	"crypto/tls"
	"errors"
	"net"
	"net/url"
	"slices"
	"strings"

	"spillway/internal/sys/address"
)

// ErrBadURI is returned for an invalid SQS address. The error never includes the address, because a
// malformed one may contain a secret that cannot be masked.
var ErrBadURI = errors.New("invalid SQS address: want sqs+https://KEY_ID:SECRET@host?region=REGION or sqs+http://host:port; " + address.Hint)

const (
	schemePlain = "sqs+http"
	schemeTLS   = "sqs+https"
	// defaultRegion applies if the address has no region. Emulators accept any.
	defaultRegion = "us-east-1"
)

// defaultPorts maps each scheme to its default port.
var defaultPorts = map[string]string{schemePlain: "80", schemeTLS: "443"}

// endpoint is a parsed SQS address with its credentials.
type endpoint struct {
	scheme, host, port, region string
	key                        accessKey
	tlsConfig                  *tls.Config // nil without TLS
}

func parseEndpoint(text string) (endpoint, error) {
	u, ok := address.ParseServer(text, schemePlain, schemeTLS)
	if !ok {
		return endpoint{}, ErrBadURI
	}

	settings, err := url.ParseQuery(u.RawQuery)
	region := cmp.Or(settings.Get("region"), regionIn(u.Hostname()), defaultRegion)
	delete(settings, "region")
	if err != nil || len(settings) > 0 {
		return endpoint{}, ErrBadURI
	}
	e := endpoint{scheme: u.Scheme, host: u.Hostname(), port: cmp.Or(u.Port(), defaultPorts[u.Scheme]), region: region}
	e.key.ID = u.User.Username()
	e.key.Secret, _ = u.User.Password()
	return e, nil
}

// regionIn returns the region in a host name such as sqs.REGION.example.com, or "".
func regionIn(host string) string {
	parts := strings.Split(host, ".")
	if len(parts) < 4 || parts[0] != "sqs" {
		return ""
	}
	return parts[1]
}

// isAmazon reports whether a host is in one of Amazon's domains, which covers both public and VPC
// endpoints.
func isAmazon(host string) bool {
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	domains := []string{".amazonaws.com", ".amazonaws.com.cn", ".amazonaws.eu", ".api.aws", ".api.amazonwebservices.com.cn"}
	return slices.ContainsFunc(domains, func(domain string) bool { return strings.HasSuffix(host, domain) })
}

// address returns the host:port to dial.
func (e endpoint) address() string { return net.JoinHostPort(e.host, e.port) }

// url returns the SDK's base endpoint, without credentials.
func (e endpoint) url() string {
	return (&url.URL{Scheme: strings.TrimPrefix(e.scheme, "sqs+"), Host: e.address()}).String()
}

// String returns the address without credentials.
func (e endpoint) String() string { return "sqs+" + e.url() }
