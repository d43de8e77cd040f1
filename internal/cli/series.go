package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"spillway/internal/analysis/compare"
	"spillway/internal/experiment"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/run/serverset"
	"spillway/internal/sys/address"
)

// seriesFlags are the flags that search, sweep, plan, compare and gate share.
type seriesFlags struct {
	servers serverFlags
	export  exportFlags
	out     string
	json    bool
	quiet   bool
	maxRate float64 // 0 without --max-rate, which compare lacks
}

func (f *seriesFlags) addSharedFlags(flags *pflag.FlagSet, getenv func(string) string, outUsage string) {
	flags.StringVarP(&f.out, "out", "o", "", outUsage)
	flags.BoolVar(&f.json, "json", false, "print the result as JSON")
	flags.BoolVar(&f.quiet, "quiet", false, "print only the result, without progress")
	f.export.addFlags(flags)
	f.servers.addFlags(flags, getenv)
}

func (f *seriesFlags) hidesProgress() bool { return f.quiet || f.json }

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

// ceiling returns the limit on the load of the profiles' runs. An invalid address, or a host that is not allowed, is refused later.
func (a *app) ceiling(f *seriesFlags, profiles ...*profile.Profile) experiment.Ceiling {
	servers, _ := addressesForBroker(f.servers, profiles[0].Broker, a.getenv)
	databases, _ := postgres.Hosts(servers.postgres)
	addresses := fmt.Sprint(servers.uris, databases)
	for _, p := range profiles {
		addresses += " " + p.Request.URL + " " + p.Effect.URL
	}

	for _, host := range servers.allowHosts {
		getsLoad := strings.Contains(addresses, host) || servers.uriBroker() == profile.BrokerKafka // a cluster may advertise any host
		if getsLoad && !address.IsLoopback(host) {
			return experiment.Ceiling{MaxRate: f.maxRate, RemoteHost: host}
		}
	}
	return experiment.Ceiling{MaxRate: f.maxRate}
}

// outputDir returns the value of --out, or else a new directory that is named after the command.
func outputDir(out, command string) string {
	return cmp.Or(out, filepath.Join("results", command+"-"+experiment.NewRunID(time.Now())))
}

// newRunner starts the runner of a command with several runs. The caller must close it.
func (a *app) newRunner(ctx context.Context, f *seriesFlags, command string, profiles ...*profile.Profile) (*experiment.Runner, error) {
	if err := a.checkAnswerFiles(outputDir(f.out, command)); err != nil {
		return nil, err
	}
	export, err := a.newExporter(ctx, &f.export, command)
	if err != nil {
		return nil, err
	}
	if f.servers.flags == nil || f.servers.flags.Lookup("load-instances") == nil {
		a.warnIgnoredInstances()
	}
	for _, p := range profiles {
		// Each profile is checked here, since the servers are acquired for their merged requirements.
		if err := serverset.CheckRunningService(p, f.servers.uris, f.servers.postgres); err != nil {
			export.Close()
			return nil, err
		}
		if keys := p.MaskedKeys(); len(keys) > 0 { // a run reports this as a finding, but a series does not show the findings of its runs
			a.warn("%s: a secret was masked when this profile was saved; pass your own profile, or the value with --set",
				result.Plain(strings.Join(keys, ", ")))
		}
	}
	a.reuse.Outputs = append(a.reuse.Outputs, "results", f.out)
	return experiment.Start(ctx, experiment.Options{
		Command: command, Out: f.out, Panel: a.newPanel(f.hidesProgress()), Exporter: export, Lock: &a.machineLock, Builder: &a.builder, Reuse: &a.reuse,
		Acquire: a.serversFrom(f.servers), AllowHosts: f.servers.allowHosts, Files: a.files, Ceiling: a.ceiling(f, profiles...),
	}, profiles...)
}

// pairFlags are the flags of commands that run two profiles in pairs.
type pairFlags struct {
	seriesFlags

	pairs   int
	maxTime time.Duration

	base *experiment.Base // set by a gate with --base
}

func (f *pairFlags) addFlags(flags *pflag.FlagSet, getenv func(string) string, defaultPairs int, pairsUsage string) {
	flags.IntVar(&f.pairs, "pairs", defaultPairs, pairsUsage)
	durationVar(flags, &f.maxTime, "max-time", 0, "time limit; a pair that would exceed it is not started")
	f.addSharedFlags(flags, getenv, "`directory` for the runs, answer.json and report.html; its runs are reused if nothing has changed (default results/<command>-<id>)")
}

func (f *pairFlags) check() error {
	if f.pairs < 1 || f.maxTime < 0 {
		return exit.InvalidUsagef("--pairs %d, --max-time %v: want at least 1 pair and a time of 0 or more", f.pairs, f.maxTime)
	}
	return nil
}

// runPairs builds the series of both profiles and calls run with it, holding the machine lock. It
// sets f.out to the output directory.
func (a *app) runPairs(
	ctx context.Context, f *pairFlags, command string, profiles map[string]*profile.Profile, settingsLabels map[string]string,
	run func(*experiment.Runner, *compare.Series) error,
) (err error) {
	if err := f.check(); err != nil {
		return err
	}
	rn, err := a.newRunner(ctx, &f.seriesFlags, command, profiles[compare.A], profiles[compare.B])
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, rn.Close()) }()
	f.out = outputDir(f.out, command)
	rn.Base = f.base
	s, err := rn.Pairs(ctx, f.out, f.pairs, profiles, settingsLabels)
	if err != nil {
		return experiment.SeriesError(ctx, err, f.out)
	}
	s.Budget = f.maxTime
	return experiment.SeriesError(ctx, run(rn, s), f.out)
}
