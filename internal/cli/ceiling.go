package cli

import (
	"math"
	"net/url"
	"regexp"
	"slices"

	"github.com/spf13/cobra"

	"spillway/internal/experiment"
	"spillway/internal/input/address"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/result/exit"
)

// addMaxRateFlag adds --max-rate to a command that chooses loads of its own. cmd must have its RunE.
func (f *seriesFlags) addMaxRateFlag(cmd *cobra.Command, onRemoteHost string) {
	cmd.Flags().Float64Var(&f.maxRate, "max-rate", 0, "highest `rate` of any run or backlog, in messages per second; on a remote host, "+onRemoteHost)
	acceptSuffixes(cmd.Flags(), profile.Rate, "max-rate")

	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if isRate := f.maxRate > 0 && !math.IsInf(f.maxRate, 1); cmd.Flags().Changed("max-rate") && !isRate {
			return exit.InvalidUsagef("--max-rate %v: want a number above 0", f.maxRate)
		}
		return run(cmd, args)
	}
}

// ceiling returns the limit on the load of a command that runs these profiles.
func (a *app) ceiling(f *seriesFlags, profiles ...*profile.Profile) experiment.Ceiling {
	return experiment.Ceiling{MaxRate: f.maxRate, RemoteHost: a.remoteHost(f.servers, profiles...)}
}

// remoteHost returns a host of --allow-host that the runs would put load on, or "". An invalid address, and a host that
// is not allowed, are refused later.
func (a *app) remoteHost(f serverFlags, profiles ...*profile.Profile) string {
	f, _ = a.addressesForBroker(f, profiles[0].Broker)
	var hosts []string
	if f.postgres != "" {
		hosts, _ = postgres.Hosts(f.postgres)
	}
	if f.uriBroker() == profile.BrokerKafka { // a cluster may send its clients to any allowed host
		hosts = append(hosts, f.allowHosts...)
	}

	uris := slices.Clone(f.uris)
	for _, p := range profiles {
		uris = append(uris, p.Effect.URL, p.Request.URL)
	}
	for _, uri := range uris {
		if u, err := url.Parse(anyPlaceholder.ReplaceAllString(uri, "0")); err == nil {
			hosts = append(hosts, u.Hostname())
		}
	}

	for _, host := range f.allowHosts {
		if !address.IsLoopback(host) && slices.Contains(hosts, host) {
			return host
		}
	}
	return ""
}

// anyPlaceholder matches a placeholder such as {{port}}, with which a URL does not parse.
var anyPlaceholder = regexp.MustCompile(`\{\{.*?\}\}`)
