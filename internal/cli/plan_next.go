package cli

import (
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
	"spillway/internal/experiment/planrun"
	"spillway/internal/input/secret"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// questionFlags are the flags of a plan that no command with runs of its own takes with the same meaning.
var questionFlags = []string{
	"rate", "size", "backlog", "within", "outage", "outage-of", "outage-class", "outage-calls", "brokers", "queues", "disk", "memory", "day", "verify-for",
	"peak", "peak-for", "traffic", "start-time", "max-connections",
}

// commandLines returns the flags that the user has typed in two forms: for another plan from the same
// runs, and for a run or a search.
func (f *planFlags) commandLines(pl *planrun.Planner) (forPlan, forRun commandLine) {
	forPlan = captureWithExports(pl.Base.File, f.servers.flags, pl.Base.Profile).withoutFlags("from", "verify")
	forRun = f.withSection(forPlan.withoutFlags(questionFlags...), pl)
	if f.profile == "" {
		return forPlan, forRun
	}
	if f.profile != loader.Stdin {
		forRun.profile = f.profile
	}
	if f.rate == 0 && f.backlog == 0 && f.traffic == "" && f.section == nil {
		forPlan = forPlan.withFlag("rate", plainNumber(pl.Request.Rate))
	}
	forPlan = forPlan.withoutSets(pl.MeasuredKeys()...)
	if pl.HasOutageFault { // the plan's own run had no fault
		forPlan = forPlan.withSets("faults=[" + builtin.FaultItem(&pl.Request, 0, min(time.Second, pl.Base.Profile.Load.Duration)) + "]")
	}
	return forPlan, forRun
}

// suggestNext returns the commands to run after a plan. Each keeps the given flags that apply to it.
func (f *planFlags) suggestNext(pl *planrun.Planner) []series.Next {
	if f.profile != "" { // its runs serve the next question
		f.from = []string{pl.Dir}
	}
	forPlan, forRun := f.commandLines(pl)
	switch verification := pl.Plan.Verification; {
	case pl.VerificationRun != nil && pl.VerificationRun.InvalidOnlyByHost():
		return []series.Next{{Why: acceptNoise, Command: planCommand(forPlan.withSets(compare.SetBusyMachine), f.from, true)}}
	case pl.VerificationRun != nil && verification == nil:
		return []series.Next{{Why: "Inspect the run", Command: shellCommand("report", pl.VerificationRun.Dir)}}
	case verification != nil && verification.Met && f.backlog == 0 && !pl.Plan.HasOutageTable() && pl.Plan.Fleet == nil && f.peak == 0 && f.traffic == "":
		forRun.profile = filepath.Join(pl.Dir, verification.Directory, result.FileProfile)
		return []series.Next{{Why: "Find the highest rate that these settings sustain", Command: forRun.formatAs("search")}}
	case verification != nil:
		return []series.Next{{Why: "See where the time went in that run", Command: shellCommand("report", filepath.Join(pl.Dir, verification.Directory))}}
	default:
		return f.suggestWithoutRun(pl, forPlan, forRun)
	}
}

// suggestWithoutRun is suggestNext for a plan that no run has verified.
func (f *planFlags) suggestWithoutRun(pl *planrun.Planner, forPlan, forRun commandLine) []series.Next {
	switch isConfirmed := pl.Plan.Met && pl.Plan.RunOfSettings != ""; {
	case pl.Plan.Offer != nil && loader.IsEditable(f.profile): // only a plan of the file can say how to save its settings
		return []series.Next{{Why: "Plan with the offer", Command: captureWithExports(f.profile, f.servers.flags, pl.Base.Profile).withSets(pl.Plan.Offer.Sets...).formatAs("plan")}}
	case pl.Plan.Offer != nil:
		return []series.Next{{Why: "Plan with the offer", Command: planCommand(forPlan.withSets(pl.Plan.Offer.Sets...), f.from, f.verify)}}
	case len(pl.Plan.MissingRunSets) > 0:
		out := filepath.Join(pl.Dir, "run")
		run := forRun.withoutFlags("slo").withoutSets(pl.UnmeasuredKeys()...).withoutSets(userservice.RetryKeys...)
		run = run.withSets(pl.Plan.MissingRunSets...).withFlag("out", out)
		return []series.Next{
			{Why: "Measure what the runs do not show", Command: run.formatAs("run")},
			{Why: "Plan again", Command: planCommand(forPlan, append(slices.Clone(f.from), out), f.verify)},
		}
	case pl.WhyNotRun() == "" && pl.Plan.Fleet != nil:
		return []series.Next{{Why: "Run the scenario scaled down, and compare" + f.lengthText(pl), Command: planCommand(forPlan, f.from, true)}}
	case pl.WhyNotRun() == "" && !isConfirmed:
		return []series.Next{{Why: "Run these settings and compare" + f.lengthText(pl), Command: planCommand(forPlan, f.from, true)}}
	case pl.Plan.HasOutageTable(), pl.Plan.Fleet != nil, pl.ExceedsRun(), isConfirmed, len(pl.Plan.Asked.Campaigns) > 0:
		return []series.Next{{Why: "See every figure and reason", Command: shellCommand("report", pl.Dir)}}
	default:
		return []series.Next{{Why: "Measure what these settings sustain", Command: f.searchCommand(forRun, pl)}}
	}
}

// lengthText says how long the verification takes, unless it is short.
func (f *planFlags) lengthText(pl *planrun.Planner) string {
	const short = 3 * time.Minute
	length := pl.VerificationLength(f.verifyFor)
	if length <= short {
		return ""
	}
	return " (about " + plan.RoundText(length.Round(time.Minute).Seconds()) + ")"
}

// planCommand formats a plan with the given flags.
func planCommand(forPlan commandLine, from []string, verify bool) string {
	words := slices.Concat([]string{"plan", "--from"}, from, forPlan.flagWords())
	if verify {
		words = append(words, "--verify")
	}
	return shellCommand(words...)
}

// searchCommand formats a search with the plan's settings.
func (f *planFlags) searchCommand(r commandLine, pl *planrun.Planner) string {
	var secrets secret.Set
	pl.Base.Profile.AddSecrets(&secrets)
	r = r.withSets(maskFlags(&secrets, "set", slices.Concat(pl.Base.Sets, pl.Plan.Sets()))...).withSets("faults=[]", "load.backlog=0")
	if f.rate > 0 {
		r = r.withSets("load.rate=" + strconv.FormatFloat(pl.Plan.Asked.RatePerSecond/float64(pl.Plan.Asked.Stacks*pl.Plan.Asked.Queues), 'f', -1, 64))
	}
	if f.outage > 0 {
		r = r.withFlag("for", "outage").withFlag("longest", f.outage.String())
	}
	return r.formatAs("search")
}

// sweepCommand formats a sweep over the instances of a service, at the highest rate of the request and with its
// objectives as thresholds.
func (f *planFlags) sweepCommand(pl *planrun.Planner) string {
	arg := f.profile
	if arg == "" {
		arg = pl.Base.File
	}

	var thresholds []string
	for _, slo := range pl.Request.SLOs {
		thresholds = append(thresholds, profile.WithShortNames(slo.Text))
	}

	sweep := f.withSection(captureCommandLine(arg, f.servers.flags), pl).withoutFlags(questionFlags...).withoutFlags("from", "slo", "verify")
	sweep = sweep.withoutSets("service.count").withFlag("vary", "service.count=1,2,4,8")
	sweep = sweep.withSets("load.rate="+plainNumber(max(pl.Request.Rate, f.peak)), "thresholds=["+strings.Join(thresholds, ", ")+"]")
	if f.backlog > 0 {
		sweep = sweep.withSets("load.backlog=" + strconv.FormatInt(f.backlog, 10))
	}
	return sweep.formatAs("sweep")
}
