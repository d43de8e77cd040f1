package run

import (
	"context"
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"spillway/internal/observe/host"
	"spillway/internal/result"
	"spillway/internal/sys/address"
	"spillway/internal/sys/owned"
)

// environment describes the machine and servers of the run. Values that cannot be read stay unset,
// which does not affect the verdict.
func (r *run) environment() result.Environment {
	ctx, cancel := context.WithTimeout(context.Background(), statisticsTimeout)
	defer cancel()

	version, _ := r.DB.Version(ctx)   // unknown if the database is down
	settings, _ := r.DB.Settings(ctx) // also unknown if the database is down
	machine := r.usage.Host()
	machine.FsyncSeconds = host.FsyncSeconds(r.opts.Dir)

	return result.Environment{
		Host:      machine,
		Broker:    result.Broker{Product: r.Product, Version: r.BrokerVersion, Nodes: r.nodes(ctx), Synced: r.syncsBeforeConfirm()},
		Postgres:  result.Postgres{Version: version, Settings: settings},
		Go:        runtime.Version(),
		Colocated: r.colocated(),
	}
}

// nodes returns the size of the cluster, or nil if it is unknown.
func (srv *servers) nodes(ctx context.Context) *int64 {
	nodes, err := srv.Broker.Nodes(ctx)
	if err != nil {
		return nil
	}
	n := int64(nodes)
	return &n
}

// syncsBeforeConfirm reports whether the broker syncs a message to disk before it confirms. It returns nil if
// that is unknown.
func (srv *servers) syncsBeforeConfirm() *bool {
	name := srv.Profile.Broker
	if known := srv.Profile.Synced(); known != nil {
		return known
	}
	if c := srv.controlOf(name); c != nil {
		return new(slices.Contains(c.Addresses().Synced, name))
	}
	return nil
}

// colocated reports whether spillway and the broker are on one machine, judging by the broker's
// addresses.
func (r *run) colocated() bool {
	if r.leader != nil {
		return false
	}
	messageHosts, _ := r.Broker.Hosts()
	return !slices.ContainsFunc(messageHosts, func(host string) bool { return !address.IsLoopback(host) })
}

// filesIn returns the sorted relative paths of the files in the results directory.
func filesIn(dir string) []string {
	var names []string
	_ = filepath.WalkDir(dir, func(path string, entry os.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			if name, err := filepath.Rel(dir, path); err == nil && !owned.IsBookkeeping(name) {
				names = append(names, name)
			}
		}
		return nil
	})
	return names
}
