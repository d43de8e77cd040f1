package cli

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/builtin"
	"spillway/internal/analysis/plan/userservice"
	"spillway/internal/analysis/series"
	"spillway/internal/experiment"
	"spillway/internal/input/secret"
	"spillway/internal/loader"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/sys/interrupt"
)

// verifyOverhead is the estimated time that a run takes in addition to its load, for the progress
// bar.
const verifyOverhead = 5 * time.Second

// verify runs the plan's settings and judges the plan by that run. On error the verdict is unchanged.
func (a *app) verify(ctx context.Context, f *planFlags, pl *planning) error {
	check, err := interrupt.Call(a.interrupted, func() (*plan.Check, error) {
		if pl.service != nil {
			return pl.service.NewCheck(f.verifyFor)
		}
		return builtin.NewCheck(pl.Plan, pl.req, pl.base.profile, pl.calibration, f.verifyFor)
	})
	if err != nil {
		return planError(err)
	}
	source := pl.source
	sets := pl.userSets
	if f.profile == "" {
		source, err = a.loader().Source(pl.base.file, nil)
		sets = pl.base.sets
	}
	if err != nil {
		return err
	}
	p, err := a.loader().ToRun(source, f.servers.overrides(slices.Concat(sets, check.Sets)))
	if err != nil {
		return err
	}
	runner, err := a.newRunner(ctx, &f.seriesFlags, "plan", p)
	if err != nil {
		return err
	}
	name := freeRunName(pl.dir, "verify")
	dir := filepath.Join(pl.dir, name)
	res, err := compare.ReadOrRun(ctx, dir, "", func(ctx context.Context, dir string) (*result.Result, error) {
		runner.Panel.BeginStep("verifying the plan", 0, 1, check.Length()+verifyOverhead)
		return runner.Run(ctx, p, strings.Join(pl.Sets(), " "), dir, experiment.EarlyEnd{})
	})
	closeErr := runner.Close()
	if err != nil {
		return exit.WithWriteError(experiment.RunError(ctx, err), closeErr)
	}
	pl.run = res
	switch {
	case res.BrokeGuarantee():
		err = exit.New(result.ExitBroken, fmt.Errorf("the verification run broke a guarantee; see %s", dir))
	case res.InvalidOnlyByHost() && !f.json: // the answer has cause and remedy
		err = exit.Silent(result.ExitInvalid)
	case !res.Measured():
		err = exit.Invalid(fmt.Errorf("the verification run is invalid, so the plan is not verified; see %s", dir))
	default:
		check.Judge(res, name)
	}
	if err != nil {
		pl.NoteUnusable(res)
	}
	return exit.WithWriteError(err, closeErr)
}

// freeRunName returns an unused directory name for a run. Existing runs may belong to
// another plan.
func freeRunName(dir, kind string) string {
	for n := 1; ; n++ {
		name := fmt.Sprintf("%s-%02d", kind, n)
		if _, err := os.Stat(filepath.Join(dir, name)); errors.Is(err, os.ErrNotExist) || n == math.MaxInt16 {
			return name
		}
	}
}

// reruns returns the given flags for another plan from the same runs, and those for a run or a search.
func (f *planFlags) reruns(pl *planning) (given, elsewhere rerun) {
	given = newRerunWithExports(pl.base.file, f.servers.flags, pl.base.profile).without("from", "verify")
	elsewhere = given.without("rate", "size", "backlog", "within", "outage", "outage-of", "brokers", "queues", "disk", "memory", "day", "verify-for",
		"peak", "peak-for", "traffic", "start-time", "max-connections")
	if f.profile == "" {
		return given, elsewhere
	}
	if f.profile != loader.Stdin {
		elsewhere.profile = f.profile
	}
	if f.rate == 0 && f.backlog == 0 && f.traffic == "" {
		given = given.with("rate", plainNumber(pl.req.Rate))
	}
	return given.unset(pl.measuredKeys()...), elsewhere
}

// next returns the commands to run after a plan. Each keeps the given flags that apply to it.
func (f *planFlags) next(pl *planning) []series.Next {
	if f.profile != "" { // its runs serve the next question
		f.from = []string{pl.dir}
	}
	given, elsewhere := f.reruns(pl)
	switch v := pl.Verification; {
	case pl.run != nil && pl.run.InvalidOnlyByHost():
		return []series.Next{{Why: acceptNoise, Command: planCommand(given.set(compare.SetBusyMachine), f.from, true)}}
	case pl.run != nil && v == nil:
		return []series.Next{{Why: "Inspect the run", Command: shellCommand("report", pl.run.Dir)}}
	case v != nil && v.Met && f.backlog == 0 && len(pl.Retries) == 0 && pl.Fleet == nil:
		elsewhere.profile = filepath.Join(pl.dir, v.Directory, result.FileProfile)
		return []series.Next{{Why: "Find the highest rate that these settings sustain", Command: elsewhere.command("search")}}
	case v != nil:
		return []series.Next{{Why: "See where the time went in that run", Command: shellCommand("report", filepath.Join(pl.dir, v.Directory))}}
	default:
		return f.nextWithoutRun(pl, given, elsewhere)
	}
}

// nextWithoutRun is next for a plan that no run has verified.
func (f *planFlags) nextWithoutRun(pl *planning, given, elsewhere rerun) []series.Next {
	switch {
	case len(pl.MissingRunSets) > 0:
		out := filepath.Join(pl.dir, "run")
		run := elsewhere.without("slo").unset(pl.unmeasuredKeys()...).unset(userservice.RetryKeys...).set(pl.MissingRunSets...).with("out", out)
		why := "Measure with a different number of instances"
		if f.outage > 0 {
			why = "Measure what the runs do not show"
		}
		return []series.Next{
			{Why: why, Command: run.command("run")},
			{Why: "Plan again", Command: planCommand(given, append(slices.Clone(f.from), out), f.verify)},
		}
	case pl.whyNotRun() == "" && pl.Fleet != nil:
		return []series.Next{{Why: "Run the scenario scaled down, and compare", Command: planCommand(given, f.from, true)}}
	case pl.whyNotRun() == "":
		return []series.Next{{Why: "Run these settings and compare", Command: planCommand(given, f.from, true)}}
	case len(pl.Retries) > 0, pl.Fleet != nil, pl.service != nil && pl.service.ExceedsRun():
		return []series.Next{{Why: "See every figure and reason", Command: shellCommand("report", pl.dir)}}
	default:
		return []series.Next{{Why: "Measure what these settings sustain", Command: f.searchCommand(elsewhere, pl)}}
	}
}

// planCommand formats a plan with the given flags.
func planCommand(given rerun, from []string, verify bool) string {
	words := slices.Concat([]string{"plan", "--from"}, from, given.words())
	if verify {
		words = append(words, "--verify")
	}
	return shellCommand(words...)
}

// searchCommand formats a search with the plan's settings.
func (f *planFlags) searchCommand(r rerun, pl *planning) string {
	var secrets secret.Set
	pl.base.profile.AddSecrets(&secrets)
	r = r.set(maskFlags(&secrets, "set", slices.Concat(pl.base.sets, pl.Sets()))...).set("faults=[]", "load.backlog=0")
	if f.rate > 0 {
		r = r.set("load.rate=" + strconv.FormatFloat(f.rate/float64(pl.Asked.Stacks*pl.Asked.Queues), 'f', -1, 64))
	}
	if f.outage > 0 {
		r = r.with("for", "outage").with("longest", f.outage.String())
	}
	return r.command("search")
}

// measuredKeys returns the keys of --set with which the command has made its runs, and which the plan does not need again.
func (pl *planning) measuredKeys() (keys []string) {
	for _, set := range pl.userSets {
		if key, _, _ := strings.Cut(set, "="); !slices.Contains(pl.base.fixed, key) {
			keys = append(keys, key)
		}
	}
	return keys
}

// unmeasuredKeys returns the keys of --set in which the plan differs from its runs. A further run with
// them could not be compared with those, and would be excluded.
func (pl *planning) unmeasuredKeys() []string {
	return slices.DeleteFunc(slices.Clone(pl.base.fixed), func(key string) bool {
		return !slices.ContainsFunc(pl.Certainty.Ignored, func(setting string) bool {
			path, _, _ := strings.Cut(setting, "=")
			return strings.HasPrefix(key+".", path+".") || strings.HasPrefix(path, key+".")
		})
	})
}
