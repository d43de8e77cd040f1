package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/ui/report"
)

type planFlags struct {
	from      []string
	predict   string
	rate      float64
	size      string
	outage    time.Duration
	slos      []string
	sets      []string
	brokers   int
	queues    int
	disk      string
	memory    string
	day       []float64
	json      bool
	backlog   int64
	within    time.Duration
	verify    bool
	verifyFor time.Duration
	out       string
	quiet     bool
	servers   serverFlags
	export    exportFlags
}

func (a *app) newPlan() *cobra.Command {
	var f planFlags
	cmd := &cobra.Command{
		Use:   "plan --from RESULT... --rate MSG/S",
		Short: "Say how many workers a load or a backlog needs, what an outage does, and what breaks first",
		Long: `Plan from measured runs: the fewest workers that meet every objective, with their prefetch, database connections and retry settings.
For a service of your own, the plan is in instances, and needs runs at two or more values of service.count.

RESULT is the directory of a run, of several runs, of a search or of a sweep. The plan begins with the settings of the first run, or with
those that a sweep recommends. --set changes them, and the plan keeps what you set. Settings that the model ignores are named.
Only a run that saturated the broker or the database shows their limit; a plan that needs more than any run reached is undecided.

Messages arrive at random, unless you give --set load.arrivals=constant. An objective has the syntax of a threshold.

--backlog prints the drain time by number of workers; with --within it finds the workers for a drain time.
--verify runs the recommendation and prints predicted beside measured. That run decides the exit code.
--predict searches for nothing, and prints what a run of a profile should show.

Exit codes: 0 met, 2 usage or profile, 3 missed, 5 undecided or nothing to plan from. With --verify also: 4 a guarantee broke,
5 an invalid run, 6 environment, 130 interrupted.`,
		Example: `  spillway plan --from results/steady --rate 300 --slo 'latency_seconds.sojourn.p99<1s' --verify
  spillway plan --from results/steady --backlog 180000 --rate 50 --within 15m
  spillway plan --from results/steady --rate 8000 --size 2KB --outage 10m --slo 'oldest_age_seconds.unsettled.max<15m' --disk 50GB
  spillway plan --from results/steady --rate 11600 --day 0.3,0.2,0.5,1,0.9,0.6
  spillway plan --from results/steady --predict outage --json`,
		RunE: func(cmd *cobra.Command, args []string) error {
			f.from = append(f.from, args...)
			if err := f.alone(cmd.Flags()); err != nil {
				return usageError(err)
			}
			if f.predict != "" {
				return onlyReading(a, func() error { return a.predict(&f) })
			}
			return a.plan(cmd.Context(), &f)
		},
	}
	f.register(cmd, a.getenv)
	return cmd
}

func (f *planFlags) register(cmd *cobra.Command, getenv func(string) string) {
	flags := cmd.Flags()
	flags.StringArrayVar(&f.from, "from", nil, "directory of a run, of several, of a search or of a sweep; more may follow")
	ownVariable(flags, "plan", "from")
	flags.StringVar(&f.predict, "predict", "", "say what a run of this `profile` should show, and look for nothing")
	flags.Float64VarP(&f.rate, "rate", "r", 0, "messages per second to plan for, in total")
	flags.StringVarP(&f.size, "size", "s", "", "body size, such as 2KB (default that of the first result)")
	durationVar(flags, &f.outage, "outage", 0, "how long the database is away, such as 10m")
	flags.StringArrayVar(&f.slos, "slo", nil, "objective, such as 'oldest_age_seconds.unsettled.max<15m'; repeatable")
	flags.IntVar(&f.brokers, "brokers", 1, "brokers, each with a database, that share the load")
	flags.IntVar(&f.queues, "queues", 1, "work queues of each broker that share its load")
	flags.StringVar(&f.disk, "disk", "", "free on a broker's disk until its alarm, such as 50GB")
	flags.StringVar(&f.memory, "memory", "", "memory that a broker may use until its alarm, such as 4GB")
	flags.Float64SliceVar(&f.day, "day", nil, "the load over a day in equal parts, as shares of the rate")
	flags.BoolVar(&f.json, "json", false, "print JSON")
	flags.Int64Var(&f.backlog, "backlog", 0, "messages that are waiting; --rate is then what still arrives")
	durationVar(flags, &f.within, "within", 0, "time in which --backlog has to drain, such as 15m")
	flags.BoolVar(&f.verify, "verify", false, "run the recommendation, and print predicted beside measured")
	durationVar(flags, &f.verifyFor, "verify-for", 0, "how long --verify runs, after the outage if there is one (default 30s, longer for slow loads)")
	flags.StringVarP(&f.out, "out", "o", "", "directory for the answer, its page and the run of --verify (default results/plan-<id>)")
	ownVariable(flags, "plan", "out")
	flags.BoolVar(&f.quiet, "quiet", false, "no progress, only the answer")
	addSetFlag(cmd, &f.sets)
	f.export.register(flags)
	f.servers.register(flags, getenv)
}

// alone refuses what --predict would not look at. What stands in the environment is for other calls, too.
func (f *planFlags) alone(flags *pflag.FlagSet) error {
	for _, name := range []string{"rate", "size", "outage", "slo", "brokers", "queues", "disk", "memory", "day", "backlog", "within", "verify", "verify-for", "out"} {
		if f.predict != "" && flags.Changed(name) && variableFrom(flags.Lookup(name)) == "" {
			return fmt.Errorf("%w: --%s: --predict plays the profile as it is; change that with --set", errFlag, name)
		}
	}
	if len(f.from) == 0 {
		return fmt.Errorf("%w: --from is missing: name the directories of runs to plan from, or set $SPILLWAY_PLAN_FROM", errFlag)
	}
	return nil
}

// planning is a plan with what it was made from.
type planning struct {
	*plan.Plan

	ask         plan.Ask
	base        *planBase
	calibration *plan.Calibration // nil for a user's service
	dir         string            // of the answer
}

func (a *app) plan(ctx context.Context, f *planFlags) error {
	made, err := reading(a, f.plan)
	if err != nil {
		return err
	}
	if fileExists(filepath.Join(made.dir, result.FileResult)) || holdsOtherAnswer(made.dir) {
		return usageError(fmt.Errorf("%w: -o %s holds a run or the answer of another command; give another directory", errFlag, profile.Printable(made.dir)))
	}
	var verdict error
	switch {
	case f.verify && made.Verifiable():
		verdict = a.verify(ctx, f, made)
	case f.verify:
		a.warn("--verify: the plan recommends no settings, so nothing is run")
	}
	switch {
	case verdict != nil, made.Met:
	case made.Undecided != "":
		verdict = exitWith(result.ExitInvalid)
	default:
		verdict = exitWith(result.ExitMissed)
	}
	made.Next = f.next(made)
	return withWriteError(verdict, a.printPlan(ctx, f, made))
}

// plan reads the runs and makes the plan.
func (f *planFlags) plan() (*planning, error) {
	ask, err := f.ask()
	if err != nil {
		return nil, usageError(err)
	}
	runs, err := f.runs()
	if err != nil {
		return nil, err
	}
	made := &planning{ask: *ask, dir: cmp.Or(f.out, filepath.Join("results", "plan-"+newRunID(time.Now())))}
	if made.base, err = newPlanBase(runs[0], f.sets); err != nil {
		return nil, err
	}
	if err := made.base.complete(&made.ask); err != nil {
		return nil, usageError(err)
	}
	p := made.base.profile
	if p.Service.Given() {
		made.Plan, err = plan.MakeInstances(made.ask, p, runs)
	} else if made.calibration, err = plan.Calibrate(runs); err == nil {
		made.Plan, err = plan.Make(made.ask, p, made.calibration)
	}
	if err != nil {
		return nil, planError(err)
	}
	return made, nil
}

func holdsOtherAnswer(dir string) bool {
	answer, err := report.ReadAnswer(dir)
	return err == nil && answer.Command != "plan"
}

// printPlan saves and prints the answer. Without -o, a directory that cannot be written is only a warning.
func (a *app) printPlan(ctx context.Context, f *planFlags, made *planning) error {
	page, saveErr := saveAnswer(ctx, made.dir, made.Plan)
	if saveErr != nil && f.out == "" {
		a.warn("the answer was not saved: %v", saveErr)
		saveErr = nil
	}
	if f.json {
		return errors.Join(saveErr, printJSON(a.stdout, made.Plan))
	}
	err := plan.Write(a.stdout, made.Plan)
	if page != "" {
		fmt.Fprintf(a.stdout, "\nReport:  %s\n", result.Plain(page))
	}
	fmt.Fprint(a.stdout, "\nNext\n")
	for _, next := range made.Next {
		fmt.Fprintf(a.stdout, "  # %s\n  %s\n", next.Why, result.Plain(next.Command))
	}
	return errors.Join(saveErr, err)
}

// planError gives an error its exit code: what was not measured decides nothing.
func planError(err error) error {
	if errors.Is(err, plan.ErrNoMetric) || errors.Is(err, plan.ErrNoRun) {
		return &exitError{result.ExitInvalid, err}
	}
	return usageError(err)
}

func (f *planFlags) ask() (*plan.Ask, error) {
	ask := &plan.Ask{Rate: f.rate, Outage: f.outage, Stacks: f.brokers, Queues: f.queues, Day: f.day, Backlog: f.backlog, Within: f.within}
	switch {
	case !(f.rate > 0) && (f.backlog == 0 || f.rate != 0):
		return nil, fmt.Errorf("%w: --rate %g: want messages per second above 0, or --backlog", errFlag, f.rate)
	case f.verifyFor < 0:
		return nil, fmt.Errorf("%w: --verify-for %v: want a duration above 0", errFlag, f.verifyFor)
	}
	slos, err := parseSLOs(f.slos)
	if err != nil {
		return nil, err
	}
	ask.SLOs = slos
	for _, level := range f.day {
		if !(level >= 0) {
			return nil, fmt.Errorf("%w: --day: %g is no share of the rate", errFlag, level)
		}
	}
	size, err := bytesOf("--size", f.size)
	ask.Size = int(size)
	if err == nil {
		ask.Disk, err = bytesOf("--disk", f.disk)
	}
	if err == nil {
		ask.Memory, err = bytesOf("--memory", f.memory)
	}
	return ask, err
}

// bytesOf reads a number of bytes, which may have a unit; "" is 0.
func bytesOf(flag, text string) (float64, error) {
	if text == "" {
		return 0, nil
	}
	x, ok := profile.ParseBytes(text)
	if !ok || !(x > 0 && x < 1e18) {
		return 0, fmt.Errorf("%w: %s %q: want bytes above 0, such as 512, 2KB or 50GB", errFlag, flag, text)
	}
	return x, nil
}

// predict prints what a run of a profile should show: a result of which only what the model knows is filled.
func (a *app) predict(f *planFlags) error {
	runs, err := f.runs()
	if err != nil {
		return err
	}
	c, err := plan.Calibrate(runs)
	if err != nil {
		return planError(err)
	}
	p, err := readProfile(f.predict, f.sets)
	if err != nil {
		return err
	}
	forecast, err := plan.Predict(p, c, plan.FinalEvents)
	if err != nil {
		return planError(err)
	}
	measures := forecast.Measures()
	if f.json {
		return printJSON(a.stdout, measures)
	}
	for _, m := range measures {
		unsure := ""
		if m.Unsure != "" && len(forecast.Missing) == 0 {
			unsure = "  (unsure: " + m.Unsure + ")"
		}
		fmt.Fprintf(a.stdout, "%-44s %s%s\n", m.Path, m.Text(), unsure)
	}
	for _, what := range forecast.Missing {
		fmt.Fprintf(a.stdout, "the model ignores %s\n", result.Plain(what))
	}
	return nil
}

func printJSON(w io.Writer, v any) error {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	return e.Encode(v)
}
