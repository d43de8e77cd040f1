package cli

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"spillway/internal/analysis/search"
	"spillway/internal/broker/topology"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/settings"
)

type searchFlags struct {
	servers serverFlags
	export  exportFlags
	asked   string
	fault   string
	longest time.Duration
	rates   []float64
	slos    []string
	sets    []string
	out     string
	json    bool
	quiet   bool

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
		Short: "Find the highest rate, or the longest outage, that is sustained under objectives",
		Long: fmt.Sprintf(`Run a profile again and again, at most %d times, and answer between which two values the limit lies. Both are run twice, unless
one run is clear, and a third time when the runs disagree. The profile's thresholds are left out: what has to hold is said by --slo, in the same syntax.

--for rate (default): the highest load. A rate is sustained if no backlog grows, every objective holds, every message was sent, none was parked
after its retries, and the account is as the profile expects. The profile's own rate comes first. Runs at low rates or with slow
handlers are lengthened, to at most 5 minutes, unless you give --set load.duration.

--for outage: the longest outage at the profile's rate, or at each of --rates. It is survived when the retries that it causes die down
while load goes on, or the backlog at least becomes smaller; no message is parked for it; every objective holds; and every
message was sent. What breaks is the profile's own fault, or --fault, or the database. To try an outage takes about four times its
length, and more where retries wait in long tiers: topology.time_scale shortens them.

Ctrl-C prints what is known so far; run the same command with -o to continue.

Exit codes: 0 found, 2 usage or profile, 3 no tested value holds, 4 a guarantee broke, 5 a run that says nothing, 6 environment,
130 interrupted.`, search.MaxProbes),
		Example: `  spillway search steady --slo 'oldest_age_seconds.work.p99<1s'
  spillway search steady --slo 'latency_seconds.confirm.p99<50ms' --set load.duration=20s
  spillway search outage --for outage --longest 1m --slo 'retry_storm.recovery_seconds<20s'
  spillway search metastable --for outage --rates 20,30,40
  spillway search steady --for outage --fault broker.restart --longest 10s --set topology.time_scale=0.02`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: completeProfiles,
		RunE:              func(cmd *cobra.Command, args []string) error { return a.search(cmd, args[0], &f) },
	}
	flags := cmd.Flags()
	flags.StringVar(&f.asked, "for", forRate, "what is searched: rate or outage")
	flags.StringVar(&f.fault, "fault", "", "kind of the outage (default the profile's first fault, or "+profile.FaultPostgresStop+")")
	durationVar(flags, &f.longest, "longest", 30*time.Second, "longest outage to try")
	flags.Float64SliceVar(&f.rates, "rates", nil, "loads to search the outage at, messages per second: 500,1000,2000")
	flags.StringArrayVar(&f.slos, "slo", nil, "objective, such as 'oldest_age_seconds.work.p99<1s'; repeatable")
	flags.StringVarP(&f.out, "out", "o", "", "folder for the runs; what is there already is not run again (default results/search-<id>)")
	flags.BoolVar(&f.json, "json", false, "print JSON")
	flags.BoolVar(&f.quiet, "quiet", false, "no progress, only the answer")
	addSetFlag(cmd, &f.sets)
	f.instances.register(flags)
	f.export.register(flags)
	f.servers.register(flags, a.getenv)
	return cmd
}

// check refuses flags that mean nothing together.
func (f *searchFlags) check(flags *pflag.FlagSet) error {
	switch f.asked {
	case forRate:
		for _, name := range []string{"fault", "longest", "rates"} {
			if flags.Changed(name) {
				return usageError(fmt.Errorf("%w: --%s is for --for outage", errFlag, name))
			}
		}
	case forOutage:
		if f.longest < search.ShortestOutage {
			return usageError(fmt.Errorf("%w: --longest %v: want %v or more", errFlag, f.longest, search.ShortestOutage))
		}
	default:
		return usageError(fmt.Errorf("%w: --for %q: want %s or %s", errFlag, f.asked, forRate, forOutage))
	}
	return nil
}

func (a *app) search(cmd *cobra.Command, arg string, f *searchFlags) error {
	if err := cmp.Or(f.check(cmd.Flags()), f.instances.check(a.getenv)); err != nil {
		return err
	}
	slos, err := parseSLOs(f.slos)
	if err != nil {
		return usageError(err)
	}
	source, err := a.profileSource(arg, cmd.InOrStdin())
	if err != nil {
		return err
	}
	if f.servers.overruled("rates", f.sets, "load.rate=") {
		f.rates = nil
	}
	if f.servers.overruled("fault", f.sets, "faults") {
		f.fault = ""
	}
	searches, err := a.searches(f, source)
	if err != nil {
		return err
	}
	s := &search.Series{Searches: searches, SLOs: slos, Dir: cmp.Or(f.out, filepath.Join("results", "search-"+newRunID(time.Now())))}
	export, err := a.newExporter(cmd.Context(), &f.export, "search")
	if err != nil {
		return err
	}
	first := searches[0].Try(searches[0].First)
	b, err := a.newRunner(cmd.Context(), f.servers, export, f.quiet || f.json, first)
	if err != nil {
		return err
	}
	b.shareRuns(f.instances.config(a.getenv))
	s.Run, s.Progress, s.Say = b.runProbe, b.panel.progress, b.panel.say
	verdict := seriesError(cmd.Context(), searchError(s.Go(cmd.Context())), s.Dir)
	next := afterSearch(s, newRerun(arg, cmd.Flags(), first), f, verdict == nil)
	if verdict == nil && !s.Found() {
		verdict = exitWith(result.ExitMissed)
	}
	return withWriteError(verdict, errors.Join(b.close(), a.printSearch(cmd.Context(), s, next, f.json)))
}

// fixedLengths returns which lengths of a run the settings give.
func fixedLengths(sets []string) (fixed search.Fixed) {
	for _, set := range sets {
		key, value, _ := strings.Cut(set, "=")
		fixed.Duration = fixed.Duration || key == "load.duration" || key == "load" && strings.Contains(value, "duration")
		fixed.Warmup = fixed.Warmup || key == "load.warmup" || key == "load" && strings.Contains(value, "warmup")
	}
	return fixed
}

// searches returns what is asked: one search, or one for each of the loads.
func (a *app) searches(f *searchFlags, source profile.Source) ([]*search.Search, error) {
	if f.asked == forRate {
		p, err := a.searched(f, source)
		if err != nil {
			return nil, err
		}
		fixed := fixedLengths(f.sets)
		if fixed.Duration && p.Load.Duration < search.MinDuration {
			return nil, usageError(fmt.Errorf("%w: --set load.duration=%v: a search needs %v or more to see whether a backlog grows; leave it out, and the search chooses",
				errFlag, p.Load.Duration, search.MinDuration))
		}
		return []*search.Search{search.ForRate(p, fixed)}, nil
	}
	loads := [][]profile.Set{nil} // the profile's own
	if len(f.rates) > 0 {
		loads = nil
	}
	for _, rate := range f.rates {
		text := plainNumber(rate)
		loads = append(loads, []profile.Set{{Path: "load.rate", Value: text, Words: "--rates " + text}})
	}
	var all []*search.Search
	for _, load := range loads {
		p, err := a.searched(f, source, load...)
		if err != nil {
			return nil, err
		}
		fault, err := a.outageFault(f, p, source)
		if err != nil {
			return nil, err
		}
		all = append(all, search.ForOutage(search.Outage{Profile: p, Fault: fault, Delays: a.retryDelays(p)}, f.longest))
	}
	return all, nil
}

// searched returns what a search varies: without thresholds, since what has to hold is asked for here.
func (a *app) searched(f *searchFlags, source profile.Source, sets ...profile.Set) (*profile.Profile, error) {
	p, err := a.profileForSeries(source, overrides{servers: &f.servers, sets: f.sets, flags: sets}, &f.instances)
	if err != nil {
		return nil, err
	}
	if p.Load.Closed() || p.Load.ReplaysOnly() {
		return nil, usageError(fmt.Errorf("%w: profile %s has no rate that could be changed", errFlag, p.Name))
	}
	p.Thresholds = nil
	return p, nil
}

// outageFault returns the fault whose length is searched: the profile's own of that kind, or one with the defaults.
func (a *app) outageFault(f *searchFlags, p *profile.Profile, source profile.Source) (profile.Fault, error) {
	for _, own := range p.Faults {
		if f.fault == "" || own.Kind == f.fault {
			return own, nil
		}
	}
	kind, fails := cmp.Or(f.fault, profile.FaultPostgresStop), ""
	if kind == profile.FaultWorkersFail {
		fails = ", fail: {transient: 1}" // all of them: half an outage is asked for in a profile
	}
	value := "[{kind: " + strconv.Quote(kind) + ", from: 0s, for: 1ms" + fails + "}]" // any length that fits into the load
	with, err := a.searched(f, source, profile.Set{Path: "faults", Value: value, Words: "--fault " + kind})
	if err != nil {
		return profile.Fault{}, err
	}
	fault := with.Faults[0]
	fault.For = 0
	return fault, nil
}

// retryDelays returns those of the retry queues of a service of the user's own.
func (a *app) retryDelays(p *profile.Profile) (delays []time.Duration) {
	if !p.Service.Given() {
		return nil
	}
	plan, err := topology.Defined(a.files.Text(p.Setup.Definitions), settings.Path(p))
	if err != nil {
		return nil // they were held to the profile when that was read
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
