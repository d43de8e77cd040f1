package sqs

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	api "github.com/aws/aws-sdk-go-v2/service/sqs"
)

// client is an SDK client with its own connection pool.
type client struct {
	*api.Client
	endpoint  endpoint
	transport *http.Transport
	timeout   time.Duration // a server that is silent for this long is presumed dead

	retryer    aws.RetryerV2
	retries    *retryCounts
	throttling throttleTracker
}

const (
	// maxIdleConns is the size of the idle pool. It is rare for more requests than that to be in
	// flight.
	maxIdleConns = 32
	// idleTimeout is shorter than any server's idle timeout, so that a server never closes an idle
	// connection just as a request is sent on it.
	idleTimeout = 10 * time.Second
)

var errForeignHost = errors.New("refusing to dial a host other than the configured address")

// client returns a new client, whose name appears in its requests. The SDK discovers nothing from
// files, the environment or the network: credentials, region and endpoint are explicit, and proxies
// and redirects are disabled.
func (d *Driver) client(name string, timeout time.Duration) *client {
	e := d.endpoint
	transport := &http.Transport{
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			if address != e.address() {
				return nil, fmt.Errorf("%s: %w", address, errForeignHost)
			}
			return d.config.Dial(ctx, network, address)
		},
		TLSClientConfig: e.tlsConfig, MaxIdleConnsPerHost: maxIdleConns, IdleConnTimeout: idleTimeout, DisableCompression: true,
	}
	retryer := newRetryer()
	options := api.Options{
		BaseEndpoint: aws.String(e.url()), Region: e.region, AppID: name, Retryer: retryer,
		HTTPClient: newHTTPClient(transport),
	}
	if e.key.ID != "" { // otherwise requests are unsigned
		options.Credentials = aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			return aws.Credentials{AccessKeyID: e.key.ID, SecretAccessKey: e.key.Secret, SessionToken: e.key.Token}, nil
		})
	}
	return &client{Client: api.New(options), endpoint: e, transport: transport, timeout: timeout, retryer: retryer, retries: d.retries}
}

func newHTTPClient(transport http.RoundTripper) *http.Client {
	return &http.Client{
		Transport:     transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

func (c *client) close() { c.transport.CloseIdleConnections() }
