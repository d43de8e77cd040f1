package run

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/sys/address"
)

// Describe returns the kind and the version of the servers that a profile needs, and their hosts if those
// are remote. Like a run, it connects only to loopback and to allowHosts.
func (s *Servers) Describe(ctx context.Context, p *profile.Profile, allowHosts []string) (string, error) {
	srv := serversOf(&Options{Profile: p, Servers: *s, AllowHosts: allowHosts})
	defer srv.close()
	var err error
	if srv.Broker, err = srv.openBroker(); err != nil {
		return "", err
	}
	if err := srv.checkHosts(); err != nil {
		return "", err
	}

	hosts, _ := srv.Broker.Hosts()
	product, version, err := srv.Broker.ServerInfo(ctx)
	if err != nil {
		return "", fmt.Errorf("broker: %w", err)
	}
	text := describeServer(product, version, hosts)
	if !p.NeedsDatabase() {
		return text, nil
	}

	db, err := postgres.Open(ctx, postgres.Config{URI: s.Postgres})
	if err != nil {
		return "", fmt.Errorf("database: %w", err)
	}
	defer db.Close()
	if version, err = db.Version(ctx); err != nil {
		return "", fmt.Errorf("database: %w", err)
	}
	hosts, _ = postgres.Hosts(s.Postgres) // checkHosts has parsed it
	return text + " and " + describeServer("PostgreSQL", version, hosts), nil
}

func describeServer(product, version string, hosts []string) string {
	remote := slices.DeleteFunc(slices.Sorted(slices.Values(hosts)), address.IsLoopback)
	return strings.Join(slices.Concat([]string{product + " " + version}, slices.Compact(remote)), " at ")
}
