package main

import (
	"context"
	"errors"
	"os"
	"strings"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/open"
	"spillway/internal/broker/topology"
	"spillway/internal/profile"
	"spillway/internal/settings"
	"spillway/tools/lab/runs"
)

// addressVariable names the address of a broker's server, as Go tests know it, too.
func addressVariable(broker string) string {
	if broker == profile.BrokerRabbitMQ {
		return "SPILLWAY_TEST_URI"
	}
	return "SPILLWAY_TEST_" + strings.ToUpper(broker)
}

// brokerOf opens the broker of a profile for a run with this id.
func brokerOf(p *profile.Profile, id string) (admin.Broker, error) {
	a := open.Address{Broker: p.Broker, URIs: []string{os.Getenv(addressVariable(p.Broker))}, Management: []string{os.Getenv(variableManagement)}}
	return open.Broker(a.For(p, id, ""))
}

// versionAt returns what the server of a broker says it is.
func versionAt(ctx context.Context, broker string) (product, version string, err error) {
	b, err := brokerOf(&profile.Profile{Broker: broker}, "")
	if err != nil {
		return "", "", err
	}
	defer b.Close()
	return b.About(ctx)
}

// removeQueues removes what a run without a database leaves, since it did not pass.
func removeQueues(ctx context.Context, p *profile.Profile, id string) error {
	b, err := brokerOf(p, id)
	if err != nil {
		return err
	}
	defer b.Close()
	for _, made := range b.Planned(id) {
		err = errors.Join(err, b.Delete(ctx, made))
	}
	return err
}

// aside has another program work where a run could, beside the queues of one. All that is there is removed afterwards.
func aside(ctx context.Context, broker string, work func(admin.Site, *topology.Plan) (turn, error)) (figures turn, err error) {
	like, err := runs.Profile("tools/lab/profiles/publish.yaml", "broker="+broker)
	if err != nil {
		return nil, err
	}
	id := time.Now().UTC().Format("20060102t150405") + "-peer"
	b, err := brokerOf(like, id)
	if err != nil {
		return nil, err
	}
	defer b.Close()
	plan, err := b.Plan("", settings.Topology(like))
	if err != nil {
		return nil, err
	}
	site, err := b.Provision(ctx, id, plan)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, site.Remove(context.WithoutCancel(ctx))) }()
	return work(site, plan)
}
