package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/userservice"
	"spillway/internal/experiment"
	"spillway/internal/experiment/planrun"
	"spillway/internal/loader"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/report"
	"spillway/internal/report/deploy"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/secret"
	"spillway/internal/sys/fspath"
	"spillway/internal/sys/interrupt"
	"spillway/internal/sys/owned"
)

type planFlags struct {
	seriesFlags

	profile            string // to measure, instead of from
	stdin              io.Reader
	source             profile.Source   // of profile, or of the first run of from
	section            *profile.Plan    // nil if source has none
	question           profile.Question // the scenario of section that the other flags have taken
	scenarios          []string
	isCheck            bool
	spare              int
	markdown, junit    string
	takenKeys          []string // the flags that have their values from section
	from               []string
	predict            string
	rate               float64
	size               string
	outage             time.Duration
	outageOf           string
	outageClass        string
	outageCalls        string
	slos               []string
	sets               []string
	brokers            int
	queues             int
	disk               string
	memory             string
	day                []float64
	backlog            int64
	within             time.Duration
	peak               float64
	peakFor            time.Duration
	traffic            string
	trafficDescription string // how the file of --traffic was read
	startTime          time.Duration
	maxConnections     int
	verify             bool
	verifyFor          time.Duration
	verbose            bool
}

func newPlan(a *app) *cobra.Command {
	var f planFlags
	cmd := &cobra.Command{
		Use:   "plan [PROFILE] [--from RESULT...]",
		Short: "Size or check a service or workers for a load, a peak, a backlog or an outage",
		Long: `Find the fewest instances or workers that meet every objective, with their prefetch and database
connections. With a PROFILE, the plan makes the runs that it needs. With --from, it uses yours: for
your own service, at two or more values of service.count.

For your own service under --peak, --day or --traffic, the plan puts the --outage at the worst
moment, and writes a rule for KEDA and alert rules for Prometheus. With --outage at a constant rate,
it finds the service's retry delays and attempts instead, if it has delays. It takes the current
ones from the runs, or from --set topology.tiers and --set retry.attempts.

For the built-in workers, it also chooses retry delays, attempts and the breaker. In an outage of
the dependency, calls behave as --outage-calls says, or as in a fault workers.fail or workers.slow.
It sizes each of topology.queues, and an objective may name a class. --set load.classes.NAME.backlog
plans for messages of that class that wait at the start; limit their time with NAME.drain.

The profile's section plan can hold the question: its keys are the flags for load, objectives and
capacity, with underscores, and set. A flag overrides its key. With a list plan.scenarios, the plan
finds one set of settings that meets them all, and says which scenario decides each.

--check changes nothing. It judges the profile's own settings in each scenario, from one short run,
and gives the headroom of each, and the smallest change that mends a miss. With a PROFILE and
--from, the runs only calibrate the model, and no server is needed.

RESULT is the directory of a run, several runs, a search or a sweep. The plan starts from the
settings of the first run, or from those that a sweep recommends. --set overrides them, and the plan
keeps what you set. It lists the settings that the model ignores.

Only a run that saturated the broker or the database shows their limit, so a plan that needs more
than any run reached is undecided. Arrivals are random unless you give --set load.arrivals=constant.
Objectives (--slo) have the syntax of thresholds.

  --backlog   prints the drain time by worker count; with --within, finds the count for a target
  --verify    runs the recommended settings, and that run decides; varying traffic is scaled down
  --predict   prints the predicted result of a profile instead of planning

Exit codes:
  0    the objectives are met
  2    invalid flags or profile
  3    an objective is missed
  4    a run broke a guarantee
  5    undecided, no usable runs, or a run is invalid
  6    environment error
  130  interrupted`,
		Example: `  spillway plan examples/labels.yaml
  spillway plan examples/labels.yaml --check --junit check.xml
  spillway plan spillway.yaml --rate 100 --peak 500 --peak-for 2h --outage 10m --slo 'age<15m'
  spillway plan --from results/steady --rate 300 --slo 'p99<1s' --verify
  spillway plan --from results/steady --backlog 180000 --rate 50 --within 15m
  spillway plan --from results/steady --rate 8k --size 2KB --outage 10m --disk 50GB --slo 'age<15m'
  spillway plan --from results/mine --rate 50 --outage 10m --outage-calls hang --verify
  spillway plan --from results/steady --rate 11600 --day 0.3,0.2,0.5,1,0.9,0.6
  spillway plan --from results/steady --predict outage --json`,
		RunE: func(cmd *cobra.Command, args []string) error {
			f.takeArguments(args)
			f.stdin = cmd.InOrStdin()
			if err := f.check(cmd.Flags()); err != nil {
				return exit.Usage(err)
			}
			if f.predict != "" {
				return runPrediction(cmd.Context(), a, &f)
			}
			return runScenarios(cmd.Context(), a, &f)
		},
	}
	f.addFlags(cmd, a.getenv)
	return cmd
}

func (f *planFlags) addFlags(cmd *cobra.Command, getenv func(string) string) {
	flags := cmd.Flags()
	flags.StringArrayVar(&f.from, "from", nil, "`directory` of a run, several runs, a search or a sweep; further directories may follow as arguments")
	useCommandVariable(flags, "plan", "from")
	flags.StringVar(&f.predict, "predict", "", "predict the result of this `profile` instead of planning")
	flags.Float64VarP(&f.rate, "rate", "r", 0, "total rate to plan for, in messages per second (default: that of the PROFILE)")
	flags.Float64Var(&f.peak, "peak", 0, "rate of a peak, in messages per second; --rate comes before and after it")
	durationVar(flags, &f.peakFor, "peak-for", 0, "length of the --peak, such as 2h")
	flags.StringVar(&f.traffic, "traffic", "", "CSV `file` with a rate or count per interval, or one row per message; FILE:2=msg/s states a column, and --rate scales it to that mean")
	durationVar(flags, &f.startTime, "start-time", 0, "time from when an autoscaler adds an instance until it consumes (default 1m)")
	flags.IntVar(&f.maxConnections, "max-connections", 0, "database connections that all workers, or all instances of your service, may open")
	flags.StringVarP(&f.size, "size", "s", "", "body `size`, such as 2KB (default: that of the first run)")
	durationVar(flags, &f.outage, "outage", 0, "length of an outage to plan for, such as 10m")
	flags.StringVar(&f.outageOf, "outage-of", model.OfDatabase,
		"`what` is down in the --outage: database, or dependency for the API that the handlers call")
	flags.StringVar(&f.outageClass, "outage-class", "", "the only message `class` whose dependency is down in the --outage")
	flags.StringVar(&f.outageCalls, "outage-calls", "", "`fail|hang`: whether calls to the dependency fail at once in the --outage, or hang until their timeout")
	flags.StringArrayVar(&f.slos, "slo", nil, "`objective` to meet, such as 'age<15m'; repeatable")
	flags.IntVar(&f.brokers, "brokers", 1, "number of brokers that share the load, each with its own database")
	flags.IntVar(&f.queues, "queues", 1, "number of identical work queues per broker that share the load; "+
		"for queues with their own classes and workers, use topology.queues instead")
	flags.StringVar(&f.disk, "disk", "", "disk space that a broker may use before its alarm, as a `size` such as 50GB")
	flags.StringVar(&f.memory, "memory", "", "memory that a broker may use before its alarm, as a `size` such as 4GB")
	flags.Float64SliceVar(&f.day, "day", nil, "daily load curve, as comma-separated `fractions` of --rate for equal intervals")
	flags.Int64Var(&f.backlog, "backlog", 0, "number of queued messages to drain; --rate is then the load that still arrives, and may be 0")
	durationVar(flags, &f.within, "within", 0, "target drain time for --backlog, or else for the --outage, such as 15m")
	flags.IntVar(&f.spare, "spare", 0, "number of workers or instances that may be lost, in each queue")
	flags.BoolVar(&f.isCheck, "check", false, "judge the profile's own settings instead of planning")
	flags.StringSliceVar(&f.scenarios, "scenario", nil, "comma-separated `names` of the items of plan.scenarios to take (default: all)")
	flags.StringVar(&f.markdown, "markdown", "", "write the answer as Markdown to this `file`")
	flags.StringVar(&f.junit, "junit", "", "write a JUnit XML test case for each scenario to this `file`")
	flags.BoolVar(&f.verify, "verify", false, "run the recommended settings and compare predicted with measured values")
	durationVar(flags, &f.verifyFor, "verify-for", 0, "length of the --verify run, after any outage (default 30s, longer at low rates)")
	acceptSuffixes(flags, profile.Rate, "rate", "peak")
	acceptSuffixes(flags, profile.Count, "backlog", "max-connections")
	acceptSuffixes(flags, profile.Fraction, "day")
	f.addMaxRateFlag(cmd, "measuring your service or verifying a backlog needs it")
	addVerboseFlag(cmd, &f.verbose)
	addSetFlag(cmd, &f.sets)
	addBusyMachineFlag(cmd, &f.sets)
	f.addSharedFlags(flags, getenv, "`directory` for answer.json, report.html, the files to deploy and the runs (default results/plan-<id>)")
	useCommandVariable(flags, "plan", "out")
}

// check requires --from, and rejects flags that --predict would ignore. Values from the environment
// are tolerated, since they may be meant for other commands.
func (f *planFlags) check(flags *pflag.FlagSet) error {
	for _, name := range []string{
		"rate", "size", "outage", "outage-of", "slo", "brokers", "queues", "disk", "memory", "day", "backlog", "within",
		"verify", "verify-for", "peak", "peak-for", "traffic", "start-time", "max-connections", "spare", "check", "scenario", "markdown", "junit",
	} {
		if f.predict != "" && flags.Changed(name) && sourceVariable(flags.Lookup(name)) == "" {
			return fmt.Errorf("%w: --%s cannot be combined with --predict, which simulates the profile as it is; change the profile with --set",
				exit.ErrUsage, name)
		}
	}
	if len(f.from) == 0 && f.profile == "" {
		return fmt.Errorf("%w: --from is missing: name the directories of runs to plan from, or set $SPILLWAY_PLAN_FROM; or name a profile to measure",
			exit.ErrUsage)
	}
	return nil
}

// runScenarios plans for the scenarios that the flags select, or checks them.
func runScenarios(ctx context.Context, a *app, f *planFlags) error {
	if err := readSection(a, f); err != nil {
		return err
	}
	scenarios, err := f.selectScenarios()
	if err != nil {
		return err
	}

	if f.isCheck || len(scenarios) > 1 {
		return runList(ctx, a, f, scenarios)
	}
	return scenarios[0].mentionSection(runPlan(ctx, a, scenarios[0]))
}

func runPlan(ctx context.Context, a *app, f *planFlags) error {
	pl, err := startPlanner(a, f, outputDir(f.out, "plan"))
	if err != nil {
		return err
	}
	err = computePlan(ctx, a, f, pl, pl)
	if errors.Is(err, userservice.ErrClassObjective) {
		return exit.Usage(fmt.Errorf("%w; this sweep shows which number of instances meets it: %s", err, f.sweepCommand(pl)))
	}
	if err != nil {
		return err
	}

	verdict := verifyPlan(ctx, a, f, pl)
	pl.Plan.Next = f.suggestNext(pl)
	return exit.WithWriteError(cmp.Or(verdict, exitOfPlan(pl.Plan)), printPlan(ctx, a, f, pl.Plan, pl.Dir, f.suggestSaving(pl, pl.Plan)))
}

// startPlanner returns the planner for the scenario of some flags.
func startPlanner(a *app, f *planFlags, dir string) (*planrun.Planner, error) {
	pl, err := interrupt.Call(a.interrupted, f.newPlanner)
	if err != nil {
		return nil, err
	}
	a.warnOfLimits(f.slos)
	if f.trafficDescription != "" {
		fmt.Fprintln(a.stderr, f.trafficDescription)
	}

	pl.Dir = dir
	pl.Progress = simulationProgress(a, f)
	pl.Ceiling = func(p *profile.Profile) experiment.Ceiling { return a.ceiling(&f.seriesFlags, p) }
	if f.profile != "" {
		pl.UseProfile(f.source, f.servers.brokerURI())
	}
	return pl, nil
}

// planning is a planrun.Planner or a planrun.List.
type planning interface {
	Measure(context.Context, profile.Source, []string, planrun.RunOptions) error
	FromRuns(from, sets []string) error
	WhyNotRun() string
	Verify(context.Context, planrun.VerifyOptions) error
}

// computePlan makes the runs of a profile, or reads those of --from. first is the planner of the first scenario.
func computePlan(ctx context.Context, a *app, f *planFlags, p planning, first *planrun.Planner) (err error) {
	if err := cmp.Or(checkPlanFiles(a, first.Dir), checkWritable(f.markdown, f.junit)); err != nil {
		return err
	}
	if len(f.from) == 0 {
		err = p.Measure(ctx, f.source, f.allSets(), planRunOptions(a, f))
	} else {
		err = interrupt.Do(a.interrupted, func() error { return p.FromRuns(f.from, f.allSets()) })
	}
	if err != nil {
		return err
	}

	for _, warning := range loader.Warnings(first.Base.Profile) {
		a.printOnce(warning)
	}
	return nil
}

// verifyPlan makes the runs of --verify. Its error replaces the exit code of the verdict.
func verifyPlan(ctx context.Context, a *app, f *planFlags, p planning) error {
	switch why := p.WhyNotRun(); {
	case f.verify && why == "":
		return p.Verify(ctx, planrun.VerifyOptions{RunOptions: planRunOptions(a, f), Length: f.verifyFor, ExplainsBusyMachine: !f.json})
	case f.verify:
		a.warn("--verify: %s, so nothing is run", why)
	}
	return nil
}

func exitOfPlan(answer *plan.Plan) error {
	switch {
	case answer.Met:
		return nil
	case answer.Undecided != "":
		return exit.Silent(result.ExitInvalid)
	default:
		return exit.Silent(result.ExitMissed)
	}
}

func planRunOptions(a *app, f *planFlags) planrun.RunOptions {
	startRunner := func(ctx context.Context, p *profile.Profile) (*experiment.Runner, error) {
		return a.newRunner(ctx, &f.seriesFlags, "plan", p)
	}
	return planrun.RunOptions{Loader: a.profileLoader(), URI: f.servers.brokerURI(), StartRunner: startRunner, WillVerify: f.verify}
}

// checkPlanFiles returns, before any run or simulation, the error that saving the plan would.
func checkPlanFiles(a *app, dir string) error {
	return cmp.Or(checkAnswerDir(dir, "plan"), a.checkAnswerFiles(dir), checkOwned(a.ownedDir(dir), owned.NoMarker, deploy.FileScaler, deploy.FileAlerts))
}

// checkAnswerDir refuses a directory in which a command would replace the results of another.
func checkAnswerDir(dir, command string) error {
	answer, err := report.ReadAnswer(dir)
	holdsOtherAnswer := err == nil && answer.Command != command
	if holdsOtherAnswer || fspath.Exists(filepath.Join(dir, result.FileResult)) {
		return exit.InvalidUsagef("-o %s holds a run or the result of another command; choose another directory", profile.Printable(dir))
	}
	return nil
}

// simulationProgress returns where a long simulation reports, or nil. Scripts read the verdict in the first line of
// standard output.
func simulationProgress(a *app, f *planFlags) io.Writer {
	if f.hidesProgress() {
		return nil
	}
	return a.stderr
}

// printPlan saves and prints the answer.
func printPlan(ctx context.Context, a *app, f *planFlags, answer *plan.Plan, dir, save string) error {
	filesErr := saveDeployment(ctx, answer, dir)
	return cmp.Or(
		giveAnswer(ctx, a.stdout, answer, answerOutput{dir: dir, json: f.json, verbose: f.verbose, save: save}),
		filesErr,
		writeFile(f.markdown, markdownOf(ctx, answer, dir)),
		writeFile(f.junit, func(w io.Writer) error { return report.PlanJUnit(secret.From(ctx).Documents(w), answer) }),
	)
}

// suggestSaving returns the command that writes the settings of a plan, or the fix of a check, into the profile. It may be "".
func (f *planFlags) suggestSaving(pl *planrun.Planner, answer *plan.Plan) string {
	sets := fixSets(answer)
	if recommends := answer.Met || (answer.Undecided != "" && len(answer.MissingRunSets) == 0); recommends {
		sets = answer.Sets()
	}

	var secrets secret.Set
	pl.Base.Profile.AddSecrets(&secrets)
	given := commandLine{profile: f.profile, names: pl.Base.Profile}.withSets(maskFlags(&secrets, "set", f.allSets())...)
	if f.isCheck && answer.Met { // what was given is then the change
		sets = f.sets
	}
	return given.formatAsSave(sets)
}

// saveDeployment writes the files that deploy a plan, and lists them in the plan. It removes such files
// of an earlier plan, but leaves the user's own.
func saveDeployment(ctx context.Context, answer *plan.Plan, path string) error {
	files, err := deploy.Files(answer)
	if err != nil {
		return err
	}

	dir := owned.In(ctx, path)
	for _, name := range []string{deploy.FileScaler, deploy.FileAlerts} {
		if files[name] != nil {
			if err := checkOwned(dir, deploy.Header, name); err != nil {
				return err
			}
			err = dir.Write(owned.File{Name: name, Data: []byte(secret.From(ctx).Redact(string(files[name])))})
			answer.Fleet.Files = append(answer.Fleet.Files, name)
		} else if dir.Check(deploy.Header, name) == nil {
			err = dir.Remove(name)
		}
		if err != nil {
			return exit.Environment(err)
		}
	}
	return nil
}
