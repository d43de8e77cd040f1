package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"spillway/internal/analysis/search"
	"spillway/internal/broker/topology"
	"spillway/internal/experiment"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/settings"
)

type searchFlags struct {
	seriesFlags

	goal    string
	fault   string
	longest time.Duration
	rates   []float64
	slos    []string
	sets    []string
	verbose bool

	stopEarly bool

	instances instanceFlags
}

// Values of --for.
const (
	forRate   = search.ForRates
	forOutage = search.ForOutages
)

func (a *app) newSearch() *cobra.Command {
	var f searchFlags
	cmd := &cobra.Command{
		Use:   "search PROFILE",
		Short: "Find the highest sustained rate or the longest survivable outage",
		Long: fmt.Sprintf(`Run a profile up to %d times to find two values that bracket its limit. Each of the two is run twice
unless the first result is far from borderline, and a third time if the runs disagree. One run on a
noisy machine rules out no value: it is repeated, and the search may then take twice as many runs.
The profile's thresholds are ignored; state objectives with --slo, in the same syntax.

--for rate (the default) finds the highest sustained rate, starting at the profile's own. A rate is
sustained if no backlog grows, every objective is met, every message is sent, none is parked after
exhausting its retries, and the message counts match the profile's expectations. Runs at low rates
or with slow handlers are extended to at most 5 minutes, unless you give --set load.duration.

--for outage finds the longest survivable outage at the profile's rate, or at each of --rates. An
outage is survived if its retries subside under load (or at least the backlog shrinks), no message
is parked because of it, every objective is met, and every message is sent. The fault is --fault, or
else the profile's own, or else a database stop. Testing an outage takes about four times its
length, and longer with long retry tiers, which topology.time_scale shortens.

Ctrl-C prints the result so far. To resume, repeat the command with -o and the same directory.

Exit codes:
  0    a limit was found
  2    invalid flags or profile
  3    no tested value passed
  4    a guarantee was broken
  5    a run was inconclusive
  6    environment error
  130  interrupted`, search.MaxProbes),
		Example: `  spillway search steady --slo 'oldest_age_seconds.work.p99<1s'
  spillway search steady --slo 'latency_seconds.confirm.p99<50ms' --set load.duration=20s
  spillway search outage --for outage --longest 1m --slo 'retry_storm.recovery_seconds<20s'
  spillway search metastable --for outage --rates 20,30,40
  spillway search steady --for outage --fault broker.restart --longest 10s \
    --set topology.time_scale=0.02`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: completeProfiles,
		RunE:              func(cmd *cobra.Command, args []string) error { return a.search(cmd, args[0], &f) },
	}
	flags := cmd.Flags()
	flags.StringVar(&f.goal, "for", forRate, "`quantity` to search for: rate or outage")
	flags.StringVar(&f.fault, "fault", "", "fault `kind` of the outage (default: the profile's first fault, or "+profile.FaultPostgresStop+")")
	durationVar(flags, &f.longest, "longest", 30*time.Second, "longest outage to test")
	flags.Float64SliceVar(&f.rates, "rates", nil, "comma-separated `rates` at which to search for the outage, in messages per second")
	flags.StringArrayVar(&f.slos, "slo", nil, "`objective` to meet, such as 'oldest_age_seconds.work.p99<1s'; repeatable")
	flags.BoolVar(&f.stopEarly, "stop-early", true, "end a run once its rate is clearly too high; plan does not use such a run")
	addVerboseFlag(cmd, &f.verbose)
	addSetFlag(cmd, &f.sets)
	addRateFlag(cmd, &f.sets, "`rate` to start at, or that of an outage")
	f.instances.register(flags)
	f.registerShared(flags, a.getenv, "`directory` for the runs; finished runs in it are reused (default results/search-<id>)")
	return cmd
}

// check rejects invalid flag combinations.
func (f *searchFlags) check(flags *pflag.FlagSet) error {
	switch f.goal {
	case forRate:
		for _, name := range []string{"fault", "longest", "rates"} {
			if flags.Changed(name) {
				return exit.Usage(fmt.Errorf("%w: --%s requires --for outage", exit.ErrUsage, name))
			}
		}
	case forOutage:
		if f.longest < search.ShortestOutage {
			return exit.Usage(fmt.Errorf("%w: --longest %v: want %v or more", exit.ErrUsage, f.longest, search.ShortestOutage))
		}
	default:
		return exit.Usage(fmt.Errorf("%w: --for %q: want %s or %s", exit.ErrUsage, f.goal, forRate, forOutage))
	}
	return nil
}

func (a *app) search(cmd *cobra.Command, arg string, f *searchFlags) error {
	if err := cmp.Or(f.check(cmd.Flags()), f.instances.check(a.getenv)); err != nil {
		return err
	}
	slos, err := parseSLOs(f.slos)
	if err != nil {
		return exit.Usage(err)
	}
	source, err := a.loader().Source(arg, cmd.InOrStdin())
	if err != nil {
		return err
	}
	if f.servers.overriddenBySet("rates", f.sets, "load.rate=") || f.servers.onCommandLine("rate") && !f.servers.onCommandLine("rates") {
		f.rates = nil
	}
	if f.servers.overriddenBySet("fault", f.sets, "faults") {
		f.fault = ""
	}
	searches, err := a.searches(f, source)
	if err != nil {
		return err
	}
	s := &search.Series{Searches: searches, SLOs: slos, StopEarly: f.stopEarly, Dir: outputDir(f.out, "search")}
	first := searches[0].ProfileFor(searches[0].First)
	rn, err := a.newRunner(cmd.Context(), &f.seriesFlags, "search", first)
	if err != nil {
		return err
	}
	rn.ShareRuns(f.instances.config(a.getenv))
	s.Run = func(ctx context.Context, job search.Job) (*result.Result, *result.Series, error) {
		return runProbe(ctx, rn, job)
	}
	s.Reporter = rn.Panel.Reporter()
	verdict := experiment.SeriesError(cmd.Context(), searchError(s.Go(cmd.Context())), s.Dir)
	next := afterSearch(s, newRerun(arg, cmd.Flags(), first), f, verdict == nil)
	switch {
	case verdict == nil && !s.Found():
		verdict = exit.Silent(result.ExitMissed)
	case exit.Code(verdict) == result.ExitInvalid && s.TooBusy() && !f.json: // the answer has cause and remedy
		verdict = exit.Silent(result.ExitInvalid)
	}
	return exit.WithWriteError(verdict, errors.Join(rn.Close(), a.printSearch(cmd.Context(), s, next, f)))
}

// fixedLengths reports whether --set fixes the duration or the warm-up.
func fixedLengths(sets []string) (fixed search.Fixed) {
	for _, set := range sets {
		key, value, _ := strings.Cut(set, "=")
		fixed.Duration = fixed.Duration || key == "load.duration" || key == "load" && strings.Contains(value, "duration")
		fixed.Warmup = fixed.Warmup || key == "load.warmup" || key == "load" && strings.Contains(value, "warmup")
	}
	return fixed
}

// searches returns the requested searches: one, or one per value of --rates.
func (a *app) searches(f *searchFlags, source profile.Source) ([]*search.Search, error) {
	if f.goal == forRate {
		p, err := a.searchProfile(f, source)
		if err != nil {
			return nil, err
		}
		fixed := fixedLengths(f.sets)
		if fixed.Duration && p.Load.Duration < search.MinDuration {
			return nil, exit.Usage(fmt.Errorf("%w: --set load.duration=%v: a search needs %v or more to detect a growing backlog; omit it to let the search choose",
				exit.ErrUsage, p.Load.Duration, search.MinDuration))
		}
		return []*search.Search{search.ForRate(p, fixed)}, nil
	}
	loads := [][]profile.Set{nil} // one search, at the profile's own rate
	if len(f.rates) > 0 {
		loads = nil
	}
	for _, rate := range f.rates {
		text := plainNumber(rate)
		loads = append(loads, []profile.Set{{Path: "load.rate", Value: text, Origin: "--rates " + text}})
	}
	var searches []*search.Search
	for _, load := range loads {
		p, err := a.searchProfile(f, source, load...)
		if err != nil {
			return nil, err
		}
		fault, err := a.outageFault(f, p, source)
		if err != nil {
			return nil, err
		}
		searches = append(searches, search.ForOutage(search.Outage{Profile: p, Fault: fault, Delays: a.retryDelays(p)}, f.longest))
	}
	return searches, nil
}

// searchProfile returns the profile to search with. Its thresholds are dropped, since --slo
// replaces them.
func (a *app) searchProfile(f *searchFlags, source profile.Source, sets ...profile.Set) (*profile.Profile, error) {
	p, err := a.profileForSeries(source, f.servers.overrides(f.sets).WithFlags(sets...), &f.servers, &f.instances)
	if err != nil {
		return nil, err
	}
	if p.Load.Closed() || p.Load.ReplaysOnly() {
		return nil, exit.Usage(fmt.Errorf("%w: profile %s has no rate to vary", exit.ErrUsage, p.Name))
	}
	p.Thresholds = nil
	return p, nil
}

// outageFault returns the fault whose length is searched: the profile's own of that kind, or else a
// default one.
func (a *app) outageFault(f *searchFlags, p *profile.Profile, source profile.Source) (profile.Fault, error) {
	for _, declared := range p.Faults {
		if f.fault == "" || declared.Kind == f.fault {
			return declared, nil
		}
	}
	kind := cmp.Or(f.fault, profile.FaultPostgresStop)
	failOption := ""
	if kind == profile.FaultWorkersFail {
		failOption = ", fail: {transient: 1}" // every attempt fails; a partial outage must be defined in the profile
	}
	value := "[{kind: " + strconv.Quote(kind) + ", from: 0s, for: 1ms" + failOption + "}]" // 1ms is a placeholder that fits into any load
	withFault, err := a.searchProfile(f, source, profile.Set{Path: "faults", Value: value, Origin: "--fault " + kind})
	if err != nil {
		return profile.Fault{}, err
	}
	fault := withFault.Faults[0]
	fault.For = 0
	return fault, nil
}

// retryDelays returns the delays of the retry queues of a user's service.
func (a *app) retryDelays(p *profile.Profile) (delays []time.Duration) {
	if !p.Service.Configured() {
		return nil
	}
	plan, err := topology.FromDefinitions(a.files.Text(p.Setup.Definitions), settings.Path(p))
	if err != nil {
		return nil // validated when the profile was read
	}
	for _, tier := range plan.Tiers {
		delays = append(delays, tier.Nominal)
	}
	return delays
}

// parseSLOs reads objectives, which have the syntax of thresholds.
func parseSLOs(texts []string) ([]profile.Threshold, error) {
	slos := make([]profile.Threshold, 0, len(texts))
	for _, text := range texts {
		t, err := profile.ParseThreshold(text)
		if err == nil {
			err = result.CheckThreshold(t)
		}
		if err != nil {
			return nil, fmt.Errorf("--slo: %w", err)
		}
		slos = append(slos, t)
	}
	return slos, nil
}
