package rabbit

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
)

// policyPrefix precedes the queue name in the name of each of a run's policies.
const policyPrefix = "spillway."

// connectionStatsDelay is how long it takes for every connection to appear in the broker's
// statistics. Connections opened in the last 5 s, for example after a restart, may be missing, so
// that their virtual host appears unused.
const connectionStatsDelay = 6 * time.Second

// Leftovers finds what old runs left behind: virtual hosts without connections and, in the virtual
// host of the address, the queues, exchanges and policies of runs with topology.IsolationPrefix. If
// certain is true, it waits for fresh connection statistics and keeps only what is still unused. It
// implements admin.Broker.
func (b *Broker) Leftovers(ctx context.Context, isOld func(runID string) bool, certain bool) ([]admin.Leftover, error) {
	if b.management == nil {
		return nil, nil
	}
	found, err := b.unused(ctx, isOld)
	if err != nil || len(found) == 0 || !certain {
		return found, err
	}
	if err := b.awaitStatistics(ctx); err != nil {
		return nil, err
	}
	stillUnused, err := b.unused(ctx, isOld)
	return slices.DeleteFunc(stillUnused, func(l admin.Leftover) bool { return !slices.Contains(found, l) }), err
}

func (b *Broker) unused(ctx context.Context, isOld func(runID string) bool) ([]admin.Leftover, error) {
	vhosts, err := b.unusedVhosts(ctx, isOld)
	if err != nil {
		return nil, err
	}
	names, err := b.unusedNames(ctx, isOld)
	return append(vhosts, names...), err
}

func (b *Broker) unusedVhosts(ctx context.Context, isOld func(runID string) bool) (leftovers []admin.Leftover, err error) {
	all, err := b.management.ListVhosts(ctx, VhostPrefix)
	if err != nil {
		return nil, err
	}
	for _, vhost := range all {
		if !isOld(strings.TrimPrefix(vhost, VhostPrefix)) {
			continue
		}
		connections, err := b.management.Connections(ctx, vhost)
		if errors.Is(err, admin.ErrNotFound) { // it was just removed, or the user has no permissions in it
			continue
		}
		if err != nil {
			return nil, err
		}
		if connections == 0 {
			leftovers = append(leftovers, admin.Leftover{Resource: admin.Resource{Scope: vhost}, Label: "virtual host"})
		}
	}
	return leftovers, nil
}

// unusedNames returns the resources of old prefix-isolated runs, except runs with a queue that has
// a consumer.
func (b *Broker) unusedNames(ctx context.Context, isOld func(runID string) bool) (all []admin.Leftover, err error) {
	busy, vhost := map[string]bool{}, b.driver.Vhost() // busy is keyed by run id
	ns := b.Attach("")
	defer ns.Close()

	for _, kind := range [...]string{KindQueues, KindExchanges, KindPolicies} {
		prefix := VhostPrefix
		if kind == KindPolicies {
			prefix = policyPrefix + prefix
		}
		names, err := b.management.ListNames(ctx, kind, vhost, prefix)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			id := runOf(name)
			if !isOld(id) {
				continue
			}
			all = append(all, admin.Leftover{Resource: admin.Resource{Scope: vhost, Kind: kind, Name: name}, Label: "name"})
			if kind == KindQueues {
				q, err := ns.Depth(ctx, name) // the statistics would show dead consumers for seconds
				busy[id] = busy[id] || err != nil || q.Consumers > 0
			}
		}
	}
	return slices.DeleteFunc(all, func(l admin.Leftover) bool { return busy[runOf(l.Name)] }), nil
}

// runOf extracts the run id from a name of a prefix-isolated run, such as
// "spillway-<id>.inventory.orders". A policy name also has policyPrefix.
func runOf(name string) string {
	id, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(name, policyPrefix), VhostPrefix), ".")
	return id
}

// awaitStatistics waits until the broker's statistics include every open connection. It opens a
// connection of its own, to verify that statistics are collected at all.
func (b *Broker) awaitStatistics(ctx context.Context) error {
	probe, err := b.driver.OpenPublisher(ctx, "spillway doctor", 1, func([]broker.Settlement) {}, nil)
	if err != nil {
		return err
	}
	defer func() { probe.Abort(); <-probe.Done() }()
	if !broker.Wait(ctx, connectionStatsDelay) {
		return context.Cause(ctx)
	}
	return checkConnectionStats(ctx, b.management, b.driver.Vhost())
}

var errNoStatistics = errors.New("the broker keeps no connection statistics, so finished runs cannot be identified; nothing was removed. " +
	"Delete their resources manually, or enable statistics (management_agent.disable_metrics_collector = false)")

// checkConnectionStats returns an error if the management API reports no connection to a virtual host
// that is known to have one. Every run would then appear finished.
func checkConnectionStats(ctx context.Context, m *Management, vhost string) error {
	n, err := m.Connections(ctx, vhost)
	if err == nil && n == 0 {
		err = errNoStatistics
	}
	return err
}
