package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"spillway/internal/plan"
	"spillway/internal/profile"
	"spillway/internal/result"
)

type planFlags struct {
	from    []string
	predict string
	rate    float64
	size    string
	outage  time.Duration
	slos    []string
	sets    []string
	brokers int
	queues  int
	disk    string
	memory  string
	day     []float64
	json    bool
}

func (a *app) newPlan() *cobra.Command {
	var f planFlags
	cmd := &cobra.Command{
		Use:   "plan --from RESULT... --rate MSG/S",
		Short: "Say how many workers a load needs, what an outage does, and what breaks first",
		Long: `Plan from measured results: the fewest workers with which every objective is met, their prefetch, batches and retry tiers, and what
to expect of an outage of the database. Formulas and a simulation answer both; where they differ, both are shown.

RESULT is the folder of a run, of several runs, or of a sweep. The first run says which settings to begin with (--set changes them), of a
sweep the one that it recommends; all say how fast handlers and servers were. Results from other hardware than the first are left out, and
named. The best calibration is a calm run, and one with a backlog in spite of many handlers: what no result shows broker and database to do,
no plan counts on.

Messages arrive at random, unless --set load.arrivals=constant says otherwise.

An objective has the syntax of a threshold. With --predict nothing is looked for: the plan is what a run of that profile should show.

Exit codes: 0 met, 2 usage or profile, 3 an objective is missed, 5 undecided: nothing to plan from, an objective on a measure that plans do
not predict, or servers that would have to do more than any result shows.`,
		Example: `  spillway plan --from results/steady --rate 8000 --size 2KB --outage 10m --slo 'oldest_age_seconds.unsettled.max<15m'
  spillway plan --from results/steady results/outage --rate 8000 --outage 10m --set workers.breaker.enabled=true --disk 50GB
  spillway plan --from results/sweep-20261201t101500-1a2b --rate 3000
  spillway plan --from results/steady --rate 11600 --day 0.3,0.2,0.5,1,0.9,0.6
  spillway plan --from results/steady --predict outage --json`,
		RunE: func(cmd *cobra.Command, args []string) error {
			f.from = append(f.from, args...)
			if err := f.alone(cmd.Flags()); err != nil {
				return usageError(err)
			}
			return onlyReading(a, func() error { return a.plan(&f) })
		},
	}
	flags := cmd.Flags()
	flags.StringArrayVar(&f.from, "from", nil, "folder of a run, of several, or of a sweep to plan from; more may follow")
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
	addSetFlag(cmd, &f.sets)
	return cmd
}

// alone refuses what --predict would not look at. What stands in the environment is for other calls, too.
func (f *planFlags) alone(flags *pflag.FlagSet) error {
	for _, name := range []string{"rate", "size", "outage", "slo", "brokers", "queues", "disk", "memory", "day"} {
		if f.predict != "" && flags.Changed(name) && variableFrom(flags.Lookup(name)) == "" {
			return fmt.Errorf("%w: --%s: --predict plays the profile as it is; change that with --set", errFlag, name)
		}
	}
	return nil
}

func (a *app) plan(f *planFlags) error {
	ask, err := f.ask()
	if err != nil {
		return usageError(err)
	}
	runs, settings, err := f.runs()
	if err != nil {
		return err
	}
	calibration, err := plan.Calibrate(runs)
	if err != nil {
		return planError(err)
	}
	if f.predict != "" {
		return a.predict(f, calibration)
	}
	if f.size == "" {
		ask.Size = settings.Load.Size
	}
	if slices.ContainsFunc(f.sets, func(set string) bool { return strings.HasPrefix(set, "load.arrivals=") }) {
		ask.Arrivals = settings.Load.Arrivals
	}
	made, err := plan.Make(*ask, settings, calibration)
	if err != nil {
		return planError(err)
	}
	if f.json {
		err = printJSON(a.stdout, made)
	} else {
		err = plan.Write(a.stdout, made)
	}
	switch {
	case err != nil || made.Met:
		return err
	case made.Undecided != "":
		return exitWith(result.ExitInvalid)
	default:
		return exitWith(result.ExitMissed)
	}
}

// planError gives an error its exit code: what was not measured decides nothing.
func planError(err error) error {
	if errors.Is(err, plan.ErrNoMetric) || errors.Is(err, plan.ErrNoRun) {
		return &exitError{result.ExitInvalid, err}
	}
	return usageError(err)
}

func (f *planFlags) ask() (*plan.Ask, error) {
	ask := &plan.Ask{Rate: f.rate, Outage: f.outage, Stacks: f.brokers, Queues: f.queues, Day: f.day}
	switch {
	case len(f.from) == 0:
		return nil, fmt.Errorf("%w: --from is missing: name the directories of runs to plan from, or set $SPILLWAY_PLAN_FROM", errFlag)
	case f.predict == "" && !(f.rate > 0):
		return nil, fmt.Errorf("%w: --rate %g: want messages per second above 0", errFlag, f.rate)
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
func (a *app) predict(f *planFlags, c *plan.Calibration) error {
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
		fmt.Fprintf(a.stdout, "%-44s %s\n", m.Path, m.Text())
	}
	for _, what := range forecast.Missing {
		fmt.Fprintf(a.stdout, "the model leaves out %s\n", what)
	}
	return nil
}

func printJSON(w io.Writer, v any) error {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	return e.Encode(v)
}
