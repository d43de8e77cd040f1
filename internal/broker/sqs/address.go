package sqs

import (
	"cmp"
	"crypto/tls"
	"errors"
	"net"
	"net/url"
	"slices"
	"strings"

	"spillway/internal/input/address"
)

// ErrBadURI is returned for text that is not the address of an SQS service. The text itself is never part of the error: it may hold a secret in a
// place where no parser can find it.
var ErrBadURI = errors.New("not the address of an SQS service: want sqs+https://KEY_ID:SECRET@host?region=REGION or sqs+http://host:port; " + address.Hint)

const (
	schemePlain = "sqs+http"
	schemeTLS   = "sqs+https"
	// usualRegion is where the address names none: servers in Amazon's place take any.
	usualRegion = "us-east-1"
)

// defaultPorts are those of the schemes.
var defaultPorts = map[string]string{schemePlain: "80", schemeTLS: "443"}

// endpoint is one service with credentials.
type endpoint struct {
	scheme, host, port, region string
	key                        accessKey
	secure                     *tls.Config // nil for a plain one
}

func parseEndpoint(text string) (endpoint, error) {
	u, err := url.Parse(text)
	if err != nil || address.Torn(text) || defaultPorts[u.Scheme] == "" || u.Hostname() == "" || u.Path != "" && u.Path != "/" {
		return endpoint{}, ErrBadURI // not wrapped: the parser quotes its input
	}
	settings, err := url.ParseQuery(u.RawQuery)
	region := cmp.Or(settings.Get("region"), regionIn(u.Hostname()), usualRegion)
	if delete(settings, "region"); err != nil || len(settings) > 0 {
		return endpoint{}, ErrBadURI
	}
	e := endpoint{scheme: u.Scheme, host: u.Hostname(), port: cmp.Or(u.Port(), defaultPorts[u.Scheme]), region: region}
	e.key.ID = u.User.Username()
	e.key.Secret, _ = u.User.Password()
	return e, nil
}

// regionIn returns the region that a host is named after, as in sqs.REGION.example.com; "" for none.
func regionIn(host string) string {
	parts := strings.Split(host, ".")
	if len(parts) < 4 || parts[0] != "sqs" {
		return ""
	}
	return parts[1]
}

// isAmazon reports whether a host is in one of Amazon's domains, as are its public and its VPC endpoints.
func isAmazon(host string) bool {
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	domains := []string{".amazonaws.com", ".amazonaws.com.cn", ".amazonaws.eu", ".api.aws", ".api.amazonwebservices.com.cn"}
	return slices.ContainsFunc(domains, func(domain string) bool { return strings.HasSuffix(host, domain) })
}

// address returns where its sockets lead.
func (e endpoint) address() string { return net.JoinHostPort(e.host, e.port) }

// url returns the address for the client library, without credentials.
func (e endpoint) url() string {
	return (&url.URL{Scheme: strings.TrimPrefix(e.scheme, "sqs+"), Host: e.address()}).String()
}

// String returns the address without credentials.
func (e endpoint) String() string { return "sqs+" + e.url() }
