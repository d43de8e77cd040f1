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

// client asks the service, over sockets of its own.
type client struct {
	*api.Client
	at      endpoint
	sockets *http.Transport
	silence time.Duration // a service that does not answer for so long is gone

	retryer  aws.RetryerV2
	retries  *retryCounts
	pressure pressure
}

const (
	// idleSockets is how many are kept for the next request: more are rarely under way.
	idleSockets = 32
	// idleTimeout is shorter than that of any server, which else would close a socket on which a request is on its way.
	idleTimeout = 10 * time.Second
)

var errStranger = errors.New("only the address that was given is dialled")

// client returns one that nobody has used. Its name shows in the requests. What the client library would look for in files, in the environment or in the
// network is given, or off: credentials, region, address, proxy, and the way that a redirect shows.
func (d *Driver) client(name string, silence time.Duration) *client {
	e := d.at
	sockets := &http.Transport{
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			if address != e.address() {
				return nil, fmt.Errorf("%s: %w", address, errStranger)
			}
			return d.config.Dial(ctx, network, address)
		},
		TLSClientConfig: e.secure, MaxIdleConnsPerHost: idleSockets, IdleConnTimeout: idleTimeout, DisableCompression: true,
	}
	retryer := newRetryer()
	options := api.Options{
		BaseEndpoint: aws.String(e.url()), Region: e.region, AppID: name, Retryer: retryer,
		HTTPClient: &http.Client{Transport: sockets, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }},
	}
	if e.key.ID != "" { // else requests are not signed
		options.Credentials = aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			return aws.Credentials{AccessKeyID: e.key.ID, SecretAccessKey: e.key.Secret, SessionToken: e.key.Token}, nil
		})
	}
	return &client{Client: api.New(options), at: e, sockets: sockets, silence: silence, retryer: retryer, retries: d.retries}
}

func (c *client) close() { c.sockets.CloseIdleConnections() }
