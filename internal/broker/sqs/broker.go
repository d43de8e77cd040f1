package sqs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/middleware"
	api "github.com/aws/aws-sdk-go-v2/service/sqs"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

// DefaultLease is the default visibility timeout: how long a dead worker's deliveries stay hidden.
// This package also calls that timeout the lease.
const DefaultLease = 30 * time.Second

// Product is the broker's display name.
const Product = "Amazon SQS"

// ElasticMQ is the display name of the SQS emulator that runs locally.
const ElasticMQ = "ElasticMQ"

// OtherEmulator is the display name of any other server outside Amazon's domains, such as moto or
// LocalStack.
const OtherEmulator = "SQS-compatible server"

// Options configure the queues of a run.
type Options struct {
	Lease time.Duration // visibility timeout, in whole seconds; 0 means DefaultLease
	// RedrivePolicy makes SQS, instead of the consumers, move a message to the parking queue at the
	// delivery limit.
	RedrivePolicy bool

	countAge time.Duration // how long the audit waits for approximate counts to catch up; tests shorten it; 0 means admin.MaxCountAge
}

// Broker implements admin.Broker for one SQS endpoint.
type Broker struct {
	admin.Scoped

	driver  *Driver
	options Options
	client  *client
}

var (
	_ admin.Broker  = (*Broker)(nil)
	_ admin.Retrier = (*Broker)(nil)
)

// Open validates the configuration. It does not connect.
func Open(c Config, o Options) (*Broker, error) {
	driver, err := New(c)
	if err != nil {
		return nil, err
	}
	o.Lease, o.countAge = cmp.Or(o.Lease, DefaultLease), cmp.Or(o.countAge, admin.MaxCountAge)
	b := &Broker{driver: driver, options: o, client: driver.client("spillway-admin", driver.config.DialTimeout)}
	b.Scoped = admin.Scoped{DefaultScope: c.Scope, Open: func(scope string) admin.Namespace { return b.namespace(scope) }}
	return b, nil
}

// Hosts implements admin.Broker. It returns the endpoint's host, the only one that is contacted.
func (b *Broker) Hosts() (messages, others []string) { return []string{b.driver.endpoint.host}, nil }

// ServerInfo implements admin.Broker. SQS reports no server version, so it returns the API version.
func (b *Broker) ServerInfo(ctx context.Context) (product, version string, err error) {
	found, err := call(ctx, b.client, 0, b.client.ListQueues, &api.ListQueuesInput{QueueNamePrefix: aws.String(admin.ScopePrefix), MaxResults: aws.Int32(1)})
	if err != nil {
		return "", "", fmt.Errorf("list queues: %w", err)
	}
	server := ""
	if response, ok := middleware.GetRawResponse(found.ResultMetadata).(*smithyhttp.Response); ok {
		server = response.Header.Get("Server")
	}
	return productOf(b.driver.endpoint.host, server), "API " + api.ServiceAPIVersion, nil
}

// productOf identifies a server by its host and Server header. By default ElasticMQ sends the
// header of its HTTP library; moto imitates Amazon's.
func productOf(host, server string) string {
	switch {
	case isAmazon(host):
		return Product
	case strings.HasPrefix(server, ElasticMQ) || strings.HasPrefix(server, "pekko-http"):
		return ElasticMQ
	default:
		return OtherEmulator
	}
}

// Emulates implements admin.Emulator. It returns Product for an emulator, and "" for Amazon's own
// service.
func (*Broker) Emulates(product string) string {
	if product == ElasticMQ || product == OtherEmulator {
		return Product
	}
	return ""
}

// Plan implements admin.Broker. It builds the topology and rejects what SQS cannot support.
func (*Broker) Plan(_ string, s topology.Settings) (*topology.Plan, error) {
	plan, err := topology.Build(s)
	if err == nil {
		err = checkPlan(plan)
	}
	return plan, err
}

// Nodes implements admin.Broker. It is unsupported.
func (*Broker) Nodes(context.Context) (int, error) {
	return 0, fmt.Errorf("%w: %s does not report its cluster size to clients", errors.ErrUnsupported, Product)
}

// Runs implements admin.Broker. It counts the runs that have queues at the endpoint.
func (b *Broker) Runs(ctx context.Context) (int, error) {
	scopes, err := b.scopes(ctx)
	return len(scopes), err
}

// Check implements admin.Broker. It checks only that the server responds.
func (b *Broker) Check(ctx context.Context) []admin.Check {
	return admin.ReachabilityChecks(b.ServerInfo(ctx))
}

func (b *Broker) namespace(scope string) *namespace {
	return &namespace{Defaults: Product, client: b.client, driver: b.driver.withScope(scope), options: b.options}
}

// Close implements admin.Broker.
func (b *Broker) Close() { b.client.close() }

// scopes maps the scope of each run that has queues to the URL of its parking queue.
func (b *Broker) scopes(ctx context.Context) (map[string]string, error) {
	urls, err := b.client.list(ctx, admin.ScopePrefix)
	if err != nil {
		return nil, fmt.Errorf("list queues: %w", err)
	}
	scopes := map[string]string{}
	for _, url := range urls {
		if scope, isParking := strings.CutSuffix(url[strings.LastIndexByte(url, '/')+1:], separator+parkingName); isParking {
			scopes[scope] = url
		}
	}
	return scopes, nil
}

// listPageSize is the maximum number of queues in a ListQueues response.
const listPageSize = 1000

// list returns the URLs of all queues whose names have the prefix.
func (c *client) list(ctx context.Context, prefix string) (urls []string, err error) {
	in := &api.ListQueuesInput{MaxResults: aws.Int32(listPageSize)}
	if prefix != "" {
		in.QueueNamePrefix = &prefix
	}
	for {
		out, err := call(ctx, c, 0, c.ListQueues, in)
		if err != nil {
			return nil, err
		}
		urls = append(urls, out.QueueUrls...)
		if in.NextToken = out.NextToken; aws.ToString(in.NextToken) == "" {
			return urls, nil
		}
	}
}
