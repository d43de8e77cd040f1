package main

import (
	"context"
	"errors"
	"os"
	"strings"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/drivers"
	"spillway/internal/broker/topology"
	"spillway/internal/profile"
	"spillway/internal/settings"
	"spillway/tools/lab/runs"
)

// addressVariable returns the name of the environment variable that holds a broker's address. The
// Go tests read the same one.
func addressVariable(broker string) string {
	if broker == profile.BrokerRabbitMQ {
		return "SPILLWAY_TEST_URI"
	}
	return "SPILLWAY_TEST_" + strings.ToUpper(broker)
}

// brokerOf opens the broker of a profile for a run with this id.
func brokerOf(p *profile.Profile, id string) (admin.Broker, error) {
	a := drivers.Address{Broker: p.Broker, URIs: []string{os.Getenv(addressVariable(p.Broker))}, Management: []string{os.Getenv(variableManagement)}}
	return drivers.Broker(a.ForRun(p, id, ""))
}

// versionAt returns the product and version that a broker reports.
func versionAt(ctx context.Context, broker string) (product, version string, err error) {
	b, err := brokerOf(&profile.Profile{Broker: broker}, "")
	if err != nil {
		return "", "", err
	}
	defer b.Close()
	return b.ServerInfo(ctx)
}

// removeQueues removes the queues that a run has kept. A run keeps them with --keep, or if it does
// not pass, which one without a database never does.
func removeQueues(ctx context.Context, p *profile.Profile, id string) error {
	b, err := brokerOf(p, id)
	if err != nil {
		return err
	}
	defer b.Close()
	for _, resource := range b.Planned(id) {
		err = errors.Join(err, b.Delete(ctx, resource))
	}
	return err
}

// withQueues creates the queues that a run would have, calls work, which points another program at
// them, and then removes them.
func withQueues(ctx context.Context, broker string, work func(admin.Namespace, *topology.Plan) (round, error)) (figures round, err error) {
	runProfile, err := runs.Profile("tools/lab/profiles/publish.yaml", "broker="+broker)
	if err != nil {
		return nil, err
	}
	id := time.Now().UTC().Format("20060102t150405") + "-peer"
	b, err := brokerOf(runProfile, id)
	if err != nil {
		return nil, err
	}
	defer b.Close()
	plan, err := b.Plan("", settings.Topology(runProfile))
	if err != nil {
		return nil, err
	}
	namespace, err := b.Provision(ctx, id, plan)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, namespace.Remove(context.WithoutCancel(ctx))) }()
	return work(namespace, plan)
}
