package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"spillway/internal/drill"
	"spillway/internal/experiment"
	"spillway/internal/fault"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/report"
	"spillway/internal/report/document"
	"spillway/internal/report/drilldoc"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/run"
	"spillway/internal/sys/interrupt"
	"spillway/internal/sys/wholefile"
	"spillway/profiles"
)

type drillFlags struct {
	servers        serverFlags
	export         exportFlags
	sets           []string
	only           []string
	broker         string
	all            bool
	list           bool
	random         int
	seed           uint64
	maxReruns      int
	parallel       int
	maxRerunsGiven bool // --again was set
	strict         bool
	out            string
	json           string
	junit          string
	markdown       string
	keep           bool
	verbose        bool
	quiet          bool
}

func newDrill(a *app) *cobra.Command {
	var f drillFlags
	cmd := &cobra.Command{
		Use:   "drill PROFILE | NAME... | --all | --random N",
		Short: "Inject faults and check what happens to every message",
		Long: `A drill is a run under load with an injected fault and conditions for passing. Drills run one after
another on shared servers, or with --parallel side by side; those that need a cluster run last.

Your own service: given a PROFILE with a service section, drill tests that service with duplicates,
crashes, poison messages, outages and restarts, and names each defect. The drills use the profile's
message, service and setup, with their own load and faults. A drill is skipped if it does not apply
to the service, and inconclusive if its fault missed twice. The first line names what could not be
checked. "spillway drill PROFILE --list" lists these drills.

Built-in drills: given names or --all, drill tests spillway's own workers. A drill whose fault had
no observable effect is inconclusive and fails. One that this machine cannot run is skipped, with
the reason. A name prefix selects a family: "reorder" runs one drill per order policy. "spillway
drill --list" lists these drills. Each is an ordinary profile, which you can run from a checkout
with "spillway run profiles/drills/NAME.yaml".

Random drills: --random N generates N profiles from consecutive seeds, starting at --seed, so each
can be reproduced from its own seed. After each drill, an independent auditor recounts every message
and must agree with the run. With -o, drills that the same build has already passed in that
directory, on the same kind and version of servers, are not repeated.

Exit codes:
  0    all drills passed
  1    the auditor disagrees with a run
  2    invalid flags or profile
  3    a condition was missed
  4    a guarantee was broken
  5    none failed, but one was inconclusive, all were skipped, or --strict found a check not made
  6    environment error
  130  interrupted`,
		Example: `  spillway drill load/spillway.yaml --markdown drills.md --junit drills.xml
  spillway drill load/spillway.yaml --only poison-message,database-outage
  spillway drill load/spillway.yaml --parallel 3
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
		RunE: func(cmd *cobra.Command, args []string) error { return runDrill(a, cmd, args, &f) },
	}
	flags := cmd.Flags()
	flags.BoolVar(&f.all, "all", false, "run all built-in drills")
	flags.StringSliceVar(&f.only, "only", nil, "with a PROFILE, run only the drills with these comma-separated `names`")
	flags.IntVar(&f.random, "random", 0, "number of random drills to run")
	flags.Uint64Var(&f.seed, "seed", 1, "seed of the first random drill")
	flags.IntVar(&f.maxReruns, "again", 0, "maximum number of reruns of an inconclusive drill; by default, only one whose fault missed is rerun, once")
	flags.IntVar(&f.parallel, "parallel", 1, parallelUsage)
	flags.BoolVar(&f.strict, "strict", false, strictUsage)
	flags.BoolVar(&f.list, "list", false, "list the drills and exit")
	addSetFlag(cmd, &f.sets)
	addBusyMachineFlag(cmd, &f.sets)
	addRateFlag(cmd, &f.sets, "`rate` of every drill")
	flags.StringVar(&f.broker, "broker", "", "broker `name`: rabbitmq, jetstream, kafka or sqs; drills that it does not support are skipped")
	flags.StringVarP(&f.out, "out", "o", "", "output `directory`, with answer.json and a subdirectory per drill (default results/drill-<id>)")
	flags.StringVar(&f.json, "json", "", "write the outcomes as JSON to this `file`; with - or without a file, print them instead of the answer")
	useCommandVariable(flags, "drill", "json")
	flags.StringVar(&f.junit, "junit", "", "write the outcomes as JUnit XML to this `file`")
	flags.StringVar(&f.markdown, "markdown", "", "write a summary for a pull request as Markdown to this `file`")
	useCommandVariable(flags, "drill", "markdown") // SPILLWAY_MARKDOWN is the file of gate
	flags.BoolVar(&f.keep, "keep", false, "leave each drill's queues and schema on the servers for inspection")
	flags.BoolVar(&f.quiet, "quiet", false, "print only the answer, without progress")
	addVerboseFlag(cmd, &f.verbose)
	f.export.addFlags(flags)
	f.servers.addFlags(flags, a.getenv)
	return cmd
}

func runDrill(a *app, cmd *cobra.Command, names []string, f *drillFlags) error {
	again := cmd.Flags().Lookup("again")
	f.maxRerunsGiven = again.Changed || sourceVariable(again) != ""
	if slices.ContainsFunc(names, isProfileFile) {
		return drillService(a, cmd, names, f)
	}
	if len(f.only) > 0 && f.servers.onCommandLine("only") {
		return exit.InvalidUsagef("--only needs a profile with a service; give built-in drills by their names")
	}
	if f.list {
		return listProfiles(a, profiles.Drills(), profiles.Drill, f.json == "-")
	}
	a.warnIgnoredInstances()
	f.broker = f.servers.resolveBroker(f.broker, f.sets)
	drills, err := chosenDrills(a, names, f)
	if err != nil {
		return err
	}
	return drillBuiltIn(a, cmd, drills, f)
}

func drillBuiltIn(a *app, cmd *cobra.Command, drills []drill.Job, f *drillFlags) error {
	// Only the drills that need a single node can run on lanes.
	singleNode := slices.DeleteFunc(slices.Clone(drills), func(job drill.Job) bool { return job.Unsupported != nil || job.Profile.Topology.Nodes > 1 })
	if err := checkParallel(cmd.Context(), a, f.parallel, f.servers, &f.export, slices.Concat(singleNode, drills)[0].Profile); err != nil {
		return err
	}
	dir := f.outputDir()
	if err := f.checkOutput(dir); err != nil {
		return err
	}
	lock, err := run.LockDir(dir)
	if err != nil {
		return exit.Environment(err)
	}
	defer lock.Unlock()
	runner, err := newDrillRunner(cmd.Context(), a, f)
	if err != nil {
		return err
	}
	if lanes := min(f.parallel, len(singleNode)); lanes > 1 {
		if _, err := runner.StartLanes(cmd.Context(), lanes, singleNode[0].Profile); err != nil {
			return errors.Join(experiment.RunError(cmd.Context(), err), runner.Close())
		}
	}
	series := f.newSeries(runner, dir)
	err = errors.Join(series.Run(cmd.Context(), drills), runner.Close())
	if len(series.Results) == 0 && err != nil {
		return err // no outcomes to print
	}
	answer := drill.BuiltInAnswer(series.Results, drills)
	if f.random > 0 {
		answer.Coverage = series.Coverage.Table()
	}
	err = errors.Join(err, finishDrills(cmd.Context(), a, dir, answer, f))
	return exit.WithWriteError(f.exitStatus(cmd.Context(), series.Results), err)
}

// chosenDrills parses the selected drills and sorts them by cluster size, so that the shared
// servers are replaced as rarely as possible. Nothing else requires other servers, since every
// drill uses a database.
func chosenDrills(a *app, names []string, f *drillFlags) (jobs []drill.Job, err error) {
	if err := f.checkChoice(names); err != nil {
		return nil, err
	}
	if f.all {
		names = profiles.Drills()
	}
	for i := range f.random {
		seed := f.seed + uint64(i)
		if jobs, err = appendDrill(a, jobs, drill.RandomName(seed), drill.Random(seed, f.targetBroker()), f); err != nil {
			return nil, err
		}
	}
	for _, name := range expandDrillNames(names) {
		source, err := profiles.Drill(name)
		if err != nil {
			return nil, exit.Usage(err)
		}
		if jobs, err = appendDrill(a, jobs, name, source, f); err != nil {
			return nil, err
		}
	}
	for i, d := range jobs { // drills share their servers, so all must use the same broker
		if len(jobs) > 1 && d.Unsupported == nil && d.Profile.Broker != f.targetBroker() {
			jobs[i].Unsupported = fmt.Errorf("%w: it needs --broker %s", fault.ErrUnavailable, d.Profile.Broker)
		}
	}
	slices.SortStableFunc(jobs, func(a, b drill.Job) int { return a.Profile.Topology.Nodes - b.Profile.Topology.Nodes })
	return jobs, nil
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
	case ways == 0 && f.json != "-" && isProfileFile(f.json):
		return exit.InvalidUsagef("--json took %s as the file to write; put --json after the profile", profile.Printable(f.json))
	case ways == 0:
		return exit.InvalidUsagef("no drill selected; give a profile with a service, drill names (see --list), --all or --random N. " +
			"For example:\n  spillway drill load/spillway.yaml")
	case ways > 1:
		return exit.InvalidUsagef("drill names, --all and --random are mutually exclusive")
	case f.random < 0 || f.maxReruns < 0:
		return exit.InvalidUsagef("--random %d, --again %d: want 0 or more", f.random, f.maxReruns)
	default:
		return nil
	}
}

// targetBroker returns the broker that the drills run on. An unknown name is rejected when the
// profiles are parsed.
func (f *drillFlags) targetBroker() string {
	name := f.broker
	for _, set := range f.sets {
		if value, ok := strings.CutPrefix(set, "broker="); ok && f.broker == "" {
			name = value
		}
	}
	return cmp.Or(name, profile.BrokerRabbitMQ)
}

// expandDrillNames replaces each family name with its drills, without duplicates.
func expandDrillNames(names []string) (expanded []string) {
	for _, name := range names {
		for _, drill := range profiles.DrillsOf(name) {
			if !slices.Contains(expanded, drill) {
				expanded = append(expanded, drill)
			}
		}
	}
	return expanded
}

// appendDrill parses a drill for the chosen broker and appends it. A drill that the broker cannot
// run is marked unsupported; an invalid --set is an error.
func appendDrill(a *app, jobs []drill.Job, name string, source profile.Source, f *drillFlags) ([]drill.Job, error) {
	var brokerSets []profile.Set
	if f.broker != "" {
		brokerSets = []profile.Set{{Path: "broker", Value: f.broker}}
	}
	p, err := a.profileLoader().ToRun(source, loader.Overrides{Sets: f.sets, Flags: brokerSets})
	problems, invalid := errors.AsType[profile.Problems](err)
	if brokerSets == nil || !invalid || problems[0].Path == "broker" {
		return append(jobs, drill.Job{Name: name, Profile: p}), err
	}
	isBrokerKey := func(set string) bool { return strings.HasPrefix(set, f.broker+".") } // valid only with that broker
	if slices.ContainsFunc(problems, func(p profile.Problem) bool { return isBrokerKey(p.Path) }) {
		return nil, err
	}
	// The drill is unsupported if its profile is valid without the broker.
	if p, err = a.profileLoader().ToRun(source, loader.Overrides{Sets: slices.DeleteFunc(slices.Clone(f.sets), isBrokerKey)}); err != nil {
		return nil, err
	}
	unsupported := fmt.Errorf("%w: %s: %s", fault.ErrUnavailable, problems[0].Path, problems[0].Message)
	return append(jobs, drill.Job{Name: name, Profile: p, Unsupported: unsupported}), nil
}

// finishDrills saves the answer in dir, prints it, and writes the files that the flags name.
func finishDrills(ctx context.Context, a *app, dir string, answer *drill.Answer, f *drillFlags) error {
	stored, err := documentOf(answer, dir) // without the values of rows, which only the terminal shows
	if err != nil {
		return err
	}

	err = saveDrills(ctx, a, dir, answer)
	page := ""
	if !answer.BuiltIn {
		pageErr := writeOwned(a.ownedDir(dir), report.FileSuite, bindRenderer(document.HTML, stored))
		if pageErr == nil {
			page = filepath.Join(dir, report.FileSuite)
		}
		err = errors.Join(err, pageErr)
	}

	if f.json == "-" {
		err = errors.Join(err, drill.JSON(a.stdout, answer.Drills))
	} else {
		shown := drilldoc.Build(answer, document.Folder{Dir: dir, PageDir: dir})
		err = errors.Join(err, printDocument(a.stdout, shown, f.verbose, page), writeFile(f.json, bindRenderer(drill.JSON, answer.Drills)))
	}
	return errors.Join(err,
		writeFile(f.junit, bindRenderer(report.DrillsJUnit, answer.Drills)),
		writeFile(f.markdown, wholefile.Bytes([]byte(document.Markdown(stored)))))
}

// checkOutput verifies that the directory and the files of the flags can be written.
func (f *drillFlags) checkOutput(dir string) error {
	if err := run.CheckDir(dir); err != nil {
		return exit.Environment(err)
	}
	return checkWritable(f.outputFiles()...)
}

// outputFiles returns the names of the files that are written at the end.
func (f *drillFlags) outputFiles() []string {
	if f.json == "-" {
		return []string{f.junit, f.markdown}
	}
	return []string{f.json, f.junit, f.markdown}
}

// exitStatus is drillExit with --strict.
func (f *drillFlags) exitStatus(ctx context.Context, outcomes []drill.Result) error {
	if err := drillExit(ctx, outcomes); err != nil || !f.strict {
		return err
	}
	return strictExit(drill.Unchecked(outcomes))
}

// drillExit returns the exit code of the worst outcome, or that of an interrupt unless a drill has failed.
func drillExit(ctx context.Context, outcomes []drill.Result) error {
	allSkipped := !slices.ContainsFunc(outcomes, func(o drill.Result) bool { return o.Status != drill.Skipped })
	hasFailed := slices.ContainsFunc(outcomes, func(o drill.Result) bool { return o.Status == drill.Fail })
	switch code := drill.ExitCode(outcomes); {
	case !hasFailed && errors.Is(context.Cause(ctx), interrupt.ErrInterrupted):
		return exit.Silent(result.ExitInterrupted)
	case allSkipped:
		return exit.New(code, errAllSkipped)
	case code != result.ExitPass:
		return exit.Silent(code)
	default:
		return nil
	}
}

var errAllSkipped = errors.New("all drills were skipped, so nothing was tested")
