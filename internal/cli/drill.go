package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"spillway/internal/experiment/drill"
	"spillway/internal/experiment/drill/audit"
	"spillway/internal/fault"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/profiles"
)

type drillFlags struct {
	servers serverFlags
	export  exportFlags
	sets    []string
	only    []string
	broker  string
	all     bool
	list    bool
	random  int
	seed    uint64
	again   int
	out     string
	json    string
	junit   string
	keep    bool
	quiet   bool
}

func (a *app) newDrill() *cobra.Command {
	var f drillFlags
	cmd := &cobra.Command{
		Use:   "drill PROFILE | NAME... | --all | --random N",
		Short: "Break the path on purpose, and prove what came of every message",
		Long: `With a PROFILE that has a service of your own, run that service through duplicates, crashes, poison messages, outages
and restarts, and name each defect. The drills take the profile's message, service and setup, and bring their own load and
faults. "spillway drill PROFILE --list" names them. A drill whose fault did not occur, or whose harm would not show, is skipped.

With names, run built-in drills on spillway's own workers: each is a run under load with a fault in it, and with the conditions under which it passes. They
share servers (those that need a cluster come last) and run one after the other. A drill whose fault left no mark is inconclusive,
and fails; one that this machine cannot run is skipped, with the reason.

A name that others begin with stands for all of them: "reorder" is a drill for each order policy.

Each drill is an ordinary profile: "spillway drill --list" names them, and "spillway run profiles/drills/NAME.yaml", in a
checkout, runs one alone. Random drills draw their whole profile by their seed; the N of them have the seeds from --seed on, so any of them
is run again by its own. After each an auditor makes a second account of every message, which must be the same. With -o, those that have
passed in that folder before, by the same build, are not run again.

Exit codes: 0 all passed, 1 two accounts of one drill differ, 3 a condition missed, 4 a guarantee broken, 5 inconclusive or all skipped,
6 environment.`,
		Example: `  spillway drill load/spillway.yaml --junit drills.xml
  spillway drill load/spillway.yaml --only poison-message,database-outage
  spillway drill crash-after-commit
  spillway drill reorder contract-migration
  spillway drill --all -o results/drills --junit drills.xml
  spillway drill --all --broker jetstream
  spillway drill db-outage-long --keep
  spillway drill --random 10 --seed 1
  spillway drill --random 10 --broker jetstream`,
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return profiles.Drills(), cobra.ShellCompDirectiveDefault
		},
		RunE: func(cmd *cobra.Command, args []string) error { return a.drill(cmd, args, &f) },
	}
	flags := cmd.Flags()
	flags.BoolVar(&f.all, "all", false, "every drill")
	flags.StringSliceVar(&f.only, "only", nil, "with a PROFILE: run only these drills, separated by commas")
	flags.IntVar(&f.random, "random", 0, "so many random drills")
	flags.Uint64Var(&f.seed, "seed", 1, "of the first random drill")
	flags.IntVar(&f.again, "again", 0, "run a drill that proved nothing (inconclusive) again, at most so many times")
	flags.BoolVar(&f.list, "list", false, "say what drills there are, and run none")
	addSetFlag(cmd, &f.sets)
	flags.StringVar(&f.broker, "broker", "", "what messages go through: rabbitmq, jetstream, kafka or sqs; drills that it cannot have are skipped")
	flags.StringVarP(&f.out, "out", "o", "", "folder for the drills' files, one folder each (default results/drill-<time>)")
	flags.StringVar(&f.json, "json", "", "write the outcomes as JSON to a file; - is standard output, in place of the table")
	ownVariable(flags, "drill", "json")
	flags.StringVar(&f.junit, "junit", "", "write the outcomes as JUnit XML to a file")
	flags.BoolVar(&f.keep, "keep", false, "leave each drill's virtual host and schema on the servers, for a look")
	flags.BoolVar(&f.quiet, "quiet", false, "no progress, only the table")
	f.export.register(flags)
	f.servers.register(flags, a.getenv)
	return cmd
}

func (a *app) drill(cmd *cobra.Command, names []string, f *drillFlags) error {
	if slices.ContainsFunc(names, isProfileFile) {
		return a.drillService(cmd, names, f)
	}
	if len(f.only) > 0 && f.servers.typed("only") {
		return usageError(fmt.Errorf("%w: --only needs a profile with a service; give built-in drills by their names", errFlag))
	}
	if f.list {
		return a.listProfiles(profiles.Drills(), profiles.Drill)
	}
	a.warnOfInstances()
	f.broker = f.servers.brokerOr(f.broker, f.sets)
	drills, err := a.chosenDrills(names, f)
	if err != nil {
		return err
	}
	if err := canWrite(f.files()...); err != nil {
		return err
	}
	export, err := a.newExporter(cmd.Context(), &f.export, "drill")
	if err != nil {
		return err
	}
	runner := a.newDrillRunner(f, export)
	series := runner.series(f.dir())
	err = errors.Join(series.Run(cmd.Context(), drills), runner.close())
	if len(series.Outcomes) == 0 && err != nil {
		return err // there is nothing to tell
	}
	err = errors.Join(err, a.printDrills(series.Outcomes, f, func(w io.Writer) error { return drill.Table(w, series.Outcomes) }))
	if f.random > 0 && f.json != "-" {
		fmt.Fprintln(a.stdout)
		err = errors.Join(err, series.Coverage.Table(a.stdout))
	}
	return withWriteError(exitOf(cmd.Context(), series.Outcomes), err)
}

// chosenDrills parses what is asked for, those that need more servers last. Each has a database.
func (a *app) chosenDrills(names []string, f *drillFlags) (all []drill.Job, err error) {
	if err := f.checkChoice(names); err != nil {
		return nil, err
	}
	if f.all {
		names = profiles.Drills()
	}
	for i := range f.random {
		seed := f.seed + uint64(i)
		if all, err = a.add(all, drill.RandomName(seed), drill.Random(seed, f.drawnFor()), f); err != nil {
			return nil, err
		}
	}
	for _, name := range drillsOf(names) {
		source, err := profiles.Drill(name)
		if err != nil {
			return nil, usageError(err)
		}
		if all, err = a.add(all, name, source, f); err != nil {
			return nil, err
		}
	}
	for i, d := range all { // drills share their servers
		if len(all) > 1 && d.Unsupported == nil && d.Profile.Broker != f.drawnFor() {
			all[i].Unsupported = fmt.Errorf("%w: it needs --broker %s", fault.ErrUnavailable, d.Profile.Broker)
		}
	}
	slices.SortStableFunc(all, func(a, b drill.Job) int { return a.Profile.Topology.Nodes - b.Profile.Topology.Nodes })
	return all, nil
}

// checkChoice requires exactly one of names, --all and --random.
func (f *drillFlags) checkChoice(names []string) error {
	ways := 0
	for _, way := range []bool{f.all, len(names) > 0, f.random != 0} {
		if way {
			ways++
		}
	}
	switch {
	case ways == 0:
		return usageError(fmt.Errorf("%w: which drill? give a profile with a service, names (see --list), --all or --random N", errFlag))
	case ways > 1:
		return usageError(fmt.Errorf("%w: names, --all and --random do not go together; give one of them", errFlag))
	case f.random < 0 || f.again < 0:
		return usageError(fmt.Errorf("%w: --random %d, --again %d: want no number below 0", errFlag, f.random, f.again))
	default:
		return nil
	}
}

// drawnFor returns the broker for which random drills are drawn. A name that is none is refused where their profiles are read.
func (f *drillFlags) drawnFor() string {
	name := f.broker
	for _, set := range f.sets {
		if value, is := strings.CutPrefix(set, "broker="); is && f.broker == "" {
			name = value
		}
	}
	return cmp.Or(name, profile.BrokerRabbitMQ)
}

// drillsOf puts the drills of a family in the place of its name, each once.
func drillsOf(names []string) (all []string) {
	for _, name := range names {
		for _, drill := range profiles.DrillsOf(name) {
			if !slices.Contains(all, drill) {
				all = append(all, drill)
			}
		}
	}
	return all
}

// add parses a drill for the chosen broker. One that the broker cannot have is added as unsupported; an invalid --set is an error.
func (a *app) add(all []drill.Job, name string, source profile.Source, f *drillFlags) ([]drill.Job, error) {
	var broker []profile.Set
	if f.broker != "" {
		broker = []profile.Set{{Path: "broker", Value: f.broker}}
	}
	p, err := a.profileToRun(source, overrides{sets: f.sets, flags: broker})
	wrong, invalid := errors.AsType[profile.Problems](err)
	if broker == nil || !invalid || wrong[0].Path == "broker" {
		return append(all, drill.Job{Name: name, Profile: p}), err
	}
	ofBroker := func(set string) bool { return strings.HasPrefix(set, f.broker+".") } // valid only with it
	if slices.ContainsFunc(wrong, func(p profile.Problem) bool { return ofBroker(p.Path) }) {
		return nil, err
	}
	if p, err = a.profileToRun(source, overrides{sets: slices.DeleteFunc(slices.Clone(f.sets), ofBroker)}); err != nil {
		return nil, err
	}
	return append(all, drill.Job{Name: name, Profile: p, Unsupported: fmt.Errorf("%w: %s: %s", fault.ErrUnavailable, wrong[0].Path, wrong[0].Message)}), nil
}

func (a *app) printDrills(all []drill.Outcome, f *drillFlags, asText func(io.Writer) error) error {
	asJSON := func(w io.Writer) error { return drill.JSON(w, all) }
	asJUnit := func(w io.Writer) error { return drill.JUnit(w, all) }
	if f.json == "-" {
		return errors.Join(asJSON(a.stdout), writeFile(f.junit, asJUnit))
	}
	return errors.Join(asText(a.stdout), writeFile(f.json, asJSON), writeFile(f.junit, asJUnit))
}

// files returns the names of the files that are written at the end.
func (f *drillFlags) files() []string {
	if f.json == "-" {
		return []string{f.junit}
	}
	return []string{f.json, f.junit}
}

// exitOf returns the code of the worst outcome: two accounts that differ before a broken guarantee before what proves nothing before a missed
// condition.
func exitOf(ctx context.Context, all []drill.Outcome) error {
	skipped, codes := 0, map[int]bool{}
	for _, o := range all {
		switch {
		case audit.Disagrees(&o):
			return exitWith(result.ExitInternal)
		case o.Status == drill.Skipped:
			skipped++
		case o.Status == drill.Inconclusive && o.ExitCode == result.ExitPass:
			codes[result.ExitInvalid] = true
		default:
			codes[o.ExitCode] = true
		}
	}
	for _, code := range []int{result.ExitBroken, result.ExitInvalid, result.ExitMissed, result.ExitEnvironment, result.ExitInternal, result.ExitInterrupted} {
		if codes[code] {
			return exitWith(code)
		}
	}
	switch {
	case errors.Is(context.Cause(ctx), errInterrupted):
		return exitWith(result.ExitInterrupted)
	case skipped == len(all):
		return &exitError{result.ExitInvalid, errAllSkipped}
	default:
		return nil
	}
}

var errAllSkipped = errors.New("every drill was skipped, so nothing was proved")
