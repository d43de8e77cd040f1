package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"spillway/internal/analysis/search"
	"spillway/internal/analysis/series"
	"spillway/internal/experiment/searchrun"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/report/searchdoc"
	"spillway/internal/result"
	"spillway/internal/result/exit"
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

func newSearch(a *app) *cobra.Command {
	var f searchFlags
	cmd := &cobra.Command{
		Use:   "search PROFILE",
		Short: "Find the highest sustained rate or the longest survivable outage",
		Long: fmt.Sprintf(`Run a profile up to %d times to find two values that bracket its limit. Each of the two is run twice
unless the first result is far from borderline, and a third time if the runs disagree. One run on a
noisy machine rules out no value: it is repeated, and the search may then take twice as many runs.

State objectives with --slo. A search for a rate also takes the profile's upper limits on latency,
age, storm and parking, unless --slo replaces one. With an objective on latency or age, arrivals are
random unless load.arrivals is stated.

--for rate (the default) finds the highest sustained rate, starting at the profile's own. A rate is
sustained if no backlog grows, in any class or inside the service, every objective is met, every
message is sent, none is parked after exhausting its retries unless an objective such as parked<=10
allows it, and the message counts match the profile's expectations. Runs at low rates, with slow
handlers or with a rare class are extended to at most 5 minutes, unless you give --set
load.duration. After the first run of the built-in workers, a simulation chooses the next rates.
Otherwise the rate rises until one fails, by a factor of four for a service. No rate exceeds
--max-rate, which a host that needs --allow-host needs too.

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
  5    a run was inconclusive, or left an objective unknown
  6    environment error
  130  interrupted`, search.MaxProbes),
		Example: `  spillway search steady --slo 'age<1s'
  spillway search steady --slo 'confirm.p99<50ms' --set load.duration=20s
  spillway search outage --for outage --longest 1m --slo 'retry_storm.recovery_seconds<20s'
  spillway search metastable --for outage --rates 20,30,40
  spillway search steady --for outage --fault broker.restart --longest 10s \
    --set topology.time_scale=0.02`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: completeProfiles,
		RunE:              func(cmd *cobra.Command, args []string) error { return runSearch(a, cmd, args[0], &f) },
	}
	flags := cmd.Flags()
	flags.StringVar(&f.goal, "for", forRate, "`quantity` to search for: rate or outage")
	flags.StringVar(&f.fault, "fault", "", "fault `kind` of the outage (default: the profile's first fault, or "+profile.FaultPostgresStop+")")
	durationVar(flags, &f.longest, "longest", 30*time.Second, "longest outage to test")
	flags.Float64SliceVar(&f.rates, "rates", nil, "comma-separated `rates` at which to search for the outage, in messages per second")
	f.addMaxRateFlag(cmd, "a search for a rate needs it")
	flags.StringArrayVar(&f.slos, "slo", nil, "`objective` to meet, such as 'p99<1s'; repeatable")
	flags.BoolVar(&f.stopEarly, "stop-early", true, "end a run once its rate is clearly too high; plan does not use such a run")
	addVerboseFlag(cmd, &f.verbose)
	acceptSuffixes(flags, profile.Rate, "rates")
	addSetFlag(cmd, &f.sets)
	addBusyMachineFlag(cmd, &f.sets)
	addRateFlag(cmd, &f.sets, "`rate` to start at, or that of an outage")
	f.instances.addFlags(flags)
	f.addSharedFlags(flags, a.getenv, "`directory` for the runs; its runs are reused if nothing has changed (default results/search-<id>)")
	return cmd
}

// check rejects invalid flag combinations.
func (f *searchFlags) check(flags *pflag.FlagSet) error {
	switch f.goal {
	case forRate:
		for _, name := range []string{"fault", "longest", "rates"} {
			if flags.Changed(name) {
				return exit.InvalidUsagef("--%s requires --for outage", name)
			}
		}
	case forOutage:
		if f.longest < search.ShortestOutage {
			return exit.InvalidUsagef("--longest %v: want %v or more", f.longest, search.ShortestOutage)
		}
	default:
		return exit.InvalidUsagef("--for %q: want %s or %s", f.goal, forRate, forOutage)
	}
	return nil
}

func runSearch(a *app, cmd *cobra.Command, arg string, f *searchFlags) error {
	if err := cmp.Or(f.check(cmd.Flags()), f.instances.check(a.getenv)); err != nil {
		return err
	}
	slos, err := parseSLOs(f.slos)
	if err != nil {
		return exit.Usage(err)
	}
	a.warnOfLimits(f.slos)
	source, err := a.profileLoader().Source(arg, cmd.InOrStdin())
	if err != nil {
		return err
	}

	f.dropOverridden()
	sets, err := loader.ParseSets(f.sets)
	if err != nil {
		return exit.Usage(err)
	}
	request := searchrun.Request{
		Goal: f.goal, Fault: f.fault, Longest: f.longest, Rates: f.rates, MaxRate: f.maxRate, Sets: sets, SLOs: slos, Source: source, Files: a.files,
	}
	request.Load = func(sets ...profile.Set) (*profile.Profile, error) {
		return a.profileForSeries(source, f.servers.overridesWith(f.sets).WithFlags(sets...), &f.servers, &f.instances)
	}
	s, err := request.Series()
	if err != nil {
		return err
	}
	s.StopEarly = f.stopEarly
	s.Dir = outputDir(f.out, "search")
	first := s.Searches[0].ProfileFor(s.Searches[0].First)
	if err := a.ceiling(&f.seriesFlags, first).Require("a search doubles the rate until one fails"); err != nil && f.goal == forRate {
		return err
	}

	rn, err := a.newRunner(cmd.Context(), &f.seriesFlags, "search", first)
	if err != nil {
		return err
	}
	rn.ShareRuns(f.instances.runConfig(a.getenv))
	verdict := searchrun.Run(cmd.Context(), rn, s)
	next := suggestAfterSearch(s, captureCommandLine(arg, cmd.Flags(), first), f, verdict == nil)
	switch {
	case verdict == nil && !s.Found():
		verdict = exit.Silent(result.ExitMissed)
	case exit.Code(verdict) == result.ExitInvalid && s.TooBusy() && !f.json: // the answer has cause and remedy
		verdict = exit.Silent(result.ExitInvalid)
	}
	return exit.WithWriteError(verdict, errors.Join(rn.Close(), printSearch(cmd.Context(), a, s, next, f)))
}

// dropOverridden clears the flags whose values come from the environment, if the command line sets the same thing.
func (f *searchFlags) dropOverridden() {
	if f.servers.overriddenBySet("rates", f.sets, "load.rate=") || (f.servers.onCommandLine("rate") && !f.servers.onCommandLine("rates")) {
		f.rates = nil
	}
	if f.servers.overriddenBySet("fault", f.sets, "faults") {
		f.fault = ""
	}
}

func plainNumber(x float64) string { return strconv.FormatFloat(x, 'f', -1, 64) }

// printSearch prints the findings so far, also after an error, and saves them if there are any
// runs.
func printSearch(ctx context.Context, a *app, s *search.Series, next []series.Next, f *searchFlags) error {
	out := answerOutput{json: f.json, verbose: f.verbose}
	if len(s.Searches[0].Probes) > 0 {
		out.dir = s.Dir
	} else if !f.json && !s.TooBusy() && s.BrokenDir == "" { // there is nothing to continue
		next = nil
	}
	return giveAnswer(ctx, a.stdout, searchdoc.Answer(s, next), out)
}
