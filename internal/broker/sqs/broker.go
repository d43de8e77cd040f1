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

// DefaultLease is how long a delivery may be unsettled after its worker has gone.
const DefaultLease = 30 * time.Second

// Product is what the broker is called.
const Product = "Amazon SQS"

// StandIn is what ElasticMQ is called, which speaks the same protocol and can be had on any machine.
const StandIn = "ElasticMQ"

// Emulator is what any other server outside Amazon's domains is called, such as moto or LocalStack.
const Emulator = "SQS-compatible server"

// Options say how a run has its queues.
type Options struct {
	Lease time.Duration // visibility time-out, in whole seconds; 0 is DefaultLease
	// RedrivePolicy has the service move a message to the parking queue at the delivery limit, in place of the consumers.
	RedrivePolicy bool

	settle time.Duration // tests shorten it; 0 is admin.CountsSettle
}

// Broker is one SQS service behind the control port.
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

// Open checks the address. It dials nothing.
func Open(c Config, o Options) (*Broker, error) {
	driver, err := New(c)
	if err != nil {
		return nil, err
	}
	o.Lease, o.settle = cmp.Or(o.Lease, DefaultLease), cmp.Or(o.settle, admin.CountsSettle)
	b := &Broker{driver: driver, options: o, client: driver.client("spillway-admin", driver.config.DialTimeout)}
	b.Scoped = admin.Scoped{Usual: c.Scope, Open: func(scope string) admin.Site { return b.site(scope) }}
	return b, nil
}

// Hosts implements admin.Broker.
func (b *Broker) Hosts() (messages, others []string) { return b.driver.Hosts(), nil }

// About implements admin.Broker. The service does not say what it is: the version is that of its protocol.
func (b *Broker) About(ctx context.Context) (product, version string, err error) {
	found, err := ask(ctx, b.client, 0, b.client.ListQueues, &api.ListQueuesInput{QueueNamePrefix: aws.String(admin.ScopePrefix), MaxResults: aws.Int32(1)})
	if err != nil {
		return "", "", fmt.Errorf("list the queues: %w", err)
	}
	server := ""
	if answer, is := middleware.GetRawResponse(found.ResultMetadata).(*smithyhttp.Response); is {
		server = answer.Header.Get("Server")
	}
	return productOf(b.driver.at.host, server), "API " + api.ServiceAPIVersion, nil
}

// productOf names a service by its host and its Server header. Without settings, ElasticMQ has that of its HTTP library; moto imitates Amazon's.
func productOf(host, server string) string {
	switch {
	case isAmazon(host):
		return Product
	case strings.HasPrefix(server, StandIn) || strings.HasPrefix(server, "pekko-http"):
		return StandIn
	default:
		return Emulator
	}
}

// StandsInFor implements admin.StandIn.
func (*Broker) StandsInFor(product string) string {
	if product == StandIn || product == Emulator {
		return Product
	}
	return ""
}

// Plan implements admin.Broker.
func (*Broker) Plan(_ string, s topology.Settings) (*topology.Plan, error) {
	plan, err := topology.Build(s)
	if err == nil {
		err = check(plan)
	}
	return plan, err
}

// Nodes implements admin.Broker.
func (*Broker) Nodes(context.Context) (int, error) {
	return 0, fmt.Errorf("%w: %s does not tell its clients", errors.ErrUnsupported, Product)
}

// Runs implements admin.Broker.
func (b *Broker) Runs(ctx context.Context) (int, error) {
	scopes, err := b.scopes(ctx)
	return len(scopes), err
}

// Check implements admin.Broker.
func (b *Broker) Check(ctx context.Context) []admin.Check { return admin.Answers(b.About(ctx)) }

func (b *Broker) site(scope string) *site {
	return &site{Lacks: Product, client: b.client, driver: b.driver.withScope(scope), options: b.options}
}

// Close implements admin.Broker.
func (b *Broker) Close() { b.client.close() }

// scopes returns those of all runs that have queues, with the URL of their parking queue.
func (b *Broker) scopes(ctx context.Context) (map[string]string, error) {
	urls, err := b.client.list(ctx, admin.ScopePrefix)
	if err != nil {
		return nil, fmt.Errorf("list the queues: %w", err)
	}
	scopes := map[string]string{}
	for _, url := range urls {
		if scope, isParking := strings.CutSuffix(url[strings.LastIndexByte(url, '/')+1:], separator+parkingName); isParking {
			scopes[scope] = url
		}
	}
	return scopes, nil
}

// listed is how many queues one answer names at most.
const listed = 1000

// list returns the URLs of all queues whose names begin so.
func (c *client) list(ctx context.Context, beginning string) (urls []string, err error) {
	in := &api.ListQueuesInput{QueueNamePrefix: &beginning, MaxResults: aws.Int32(listed)}
	for {
		out, err := ask(ctx, c, 0, c.ListQueues, in)
		if err != nil {
			return nil, err
		}
		urls = append(urls, out.QueueUrls...)
		if in.NextToken = out.NextToken; aws.ToString(in.NextToken) == "" {
			return urls, nil
		}
	}
}
