package experiment

import (
	"context"
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"spillway/internal/experiment/host"
	"spillway/internal/input/address"
	"spillway/internal/result"
)

// environment says what the run ran on. What cannot be found out is left unknown; it decides nothing.
func (r *run) environment() result.Environment {
	ctx, cancel := context.WithTimeout(context.Background(), statisticsTimeout)
	defer cancel()
	version, _ := r.db.Version(ctx)   // unknown while the database is away
	settings, _ := r.db.Settings(ctx) // the same
	machine := r.usage.Host()
	machine.FsyncSeconds = host.FsyncSeconds(r.o.Dir)
	return result.Environment{
		Host:      machine,
		Broker:    result.Broker{Product: r.product, Version: r.brokerAt, Nodes: r.nodes(ctx), Synced: r.synced()},
		Postgres:  result.Postgres{Version: version, Settings: settings},
		Go:        runtime.Version(),
		Colocated: r.colocated(),
	}
}

// nodes returns the size of the cluster; nil when nobody can say.
func (r *servers) nodes(ctx context.Context) *int64 {
	nodes, err := r.broker.Nodes(ctx)
	if err != nil {
		return nil
	}
	n := int64(nodes)
	return &n
}

// synced reports whether a message was on disk when it was confirmed; nil when nobody can say.
func (r *servers) synced() *bool {
	name := r.o.Profile.Broker
	if known := r.o.Profile.Synced(); known != nil {
		return known
	}
	if c := r.controlOf(name); c != nil {
		return new(slices.Contains(c.Addresses().Synced, name))
	}
	return nil
}

// colocated reports whether the run is on one machine, as far as its addresses tell.
func (r *run) colocated() bool {
	if r.lead != nil {
		return false
	}
	messages, _ := r.broker.Hosts()
	return !slices.ContainsFunc(messages, func(host string) bool { return !address.IsLoopback(host) })
}

// files returns the files of the run's folder, sorted, relative to it.
func (r *run) files() []string {
	var names []string
	_ = filepath.WalkDir(r.o.Dir, func(path string, entry os.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			if name, err := filepath.Rel(r.o.Dir, path); err == nil {
				names = append(names, name)
			}
		}
		return nil
	})
	return names
}
