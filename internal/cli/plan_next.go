package cli

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/userservice"
	"spillway/internal/analysis/series"
	"spillway/internal/experiment"
	"spillway/internal/experiment/planrun"
	"spillway/internal/loader"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/secret"
)

// questionFlags are the flags of a plan that no command with runs of its own takes with the same meaning.
var questionFlags = []string{
	"rate", "size", "backlog", "within", "outage", "outage-of", "outage-class", "outage-calls", "brokers", "queues", "disk", "memory", "day", "verify-for",
	"peak", "peak-for", "traffic", "start-time", "max-connections", "spare", "scenario", "markdown", "junit",
}

// commandLines returns the flags that the user has typed in two forms: for another plan from the same
// runs, and for a run or a search.
func (f *planFlags) commandLines(pl *planrun.Planner) (forPlan, forRun commandLine) {
	forPlan = captureWithExports(pl.Base.File, f.servers.flags, pl.Base.Profile).withoutFlags("from", "verify")
	forRun = f.withSection(forPlan.withoutFlags(questionFlags...), pl)
	forPlan.profile = ""
	if f.profile == "" {
		return forPlan, forRun
	}

	if f.profile != loader.Stdin {
		forRun.profile = f.profile
	}
	if len(f.from) > 0 { // the runs have other settings, so the next plan needs the profile too
		forPlan.profile = f.profile
		return forPlan, forRun
	}

	// This plan has run a profile. The next one reads that run instead, so its flags must state what the profile did.
	tookRateFromProfile := f.rate == 0 && pl.Request.Rate > 0 && !f.hasOtherSourceOfRate()
	if tookRateFromProfile {
		forPlan = forPlan.withFlag("rate", plainNumber(pl.Request.Rate))
	}
	forPlan = forPlan.withoutSets(pl.MeasuredKeys()...)

	length := min(time.Second, pl.Base.Profile.Load.Duration)
	faults := workermodel.WorkerFaultItem(&pl.Request.Scenario, length)
	if pl.HasOutageFault {
		faults = result.Joined(", ", workermodel.FaultItem(&pl.Request.Scenario, 0, length), faults)
	}
	if faults != "" { // the plan's own run had none
		forPlan = forPlan.withSets("faults=[" + faults + "]")
	}
	return forPlan, forRun
}

// suggestNext returns the commands to run after a plan. Each keeps the given flags that apply to it.
func (f *planFlags) suggestNext(pl *planrun.Planner) []series.Next {
	forPlan, forRun := f.commandLines(pl)
	if len(f.from) == 0 { // its runs serve the next question
		f.from = []string{pl.Dir}
	}

	// With --verify, a run has tried the plan's settings. There is no verification if that run could not be judged.
	run := pl.VerificationRun
	verification := pl.Plan.Verification
	switch {
	case run != nil && run.InvalidOnlyByHost():
		return suggestOne(acceptNoise, planCommand(forPlan.withSets(compare.SetBusyMachine), f.from, true))
	case run != nil && verification == nil:
		return suggestOne("Inspect the run", shellCommand("report", run.Dir))
	case verification == nil:
		return f.suggestWithoutRun(pl, forPlan, forRun)
	case verification.Met && f.plansSteadyRate(pl.Plan) && !pl.Ceiling(pl.Base.Profile).NeedsMaxRate():
		forRun.profile = filepath.Join(pl.Dir, verification.Directory, result.FileProfile)
		return suggestOne("Find the highest rate that these settings sustain", forRun.formatAs("search"))
	default:
		return suggestOne("See where the time went in that run", shellCommand("report", filepath.Join(pl.Dir, verification.Directory)))
	}
}

// plansSteadyRate reports whether a plan is for a constant rate and nothing else, which is what a search measures.
func (f *planFlags) plansSteadyRate(p *plan.Plan) bool {
	loadVaries := f.backlog != 0 || f.peak != 0 || f.traffic != ""
	return !loadVaries && !p.HasOutageTable() && !p.IsForFleet()
}

// suggestWithoutRun is suggestNext for a plan that no run has verified.
func (f *planFlags) suggestWithoutRun(pl *planrun.Planner, forPlan, forRun commandLine) []series.Next {
	if pl.Plan.Offer != nil {
		return suggestOne("Plan with the offer", f.offerCommand(pl, forPlan))
	}
	ceiling := pl.Ceiling(pl.Base.Profile)
	if len(pl.Plan.MissingRunSets) > 0 && ceiling == (experiment.Ceiling{}) { // the command run has no ceiling
		return f.suggestMissingRun(pl, forPlan, forRun)
	}

	var length time.Duration
	canVerify := pl.WhyNotRun() == ""
	if canVerify {
		length, canVerify = pl.VerificationLength(f.verifyFor)
	}
	isConfirmed := pl.Plan.Met && pl.Plan.RunOfSettings != "" // an earlier run had these settings
	switch {
	case len(pl.Plan.MissingRunSets) > 0:
		return suggestOne("See every figure; a plan of your profile makes the missing run, within --max-rate", shellCommand("report", pl.Dir))
	case canVerify && pl.Plan.IsForFleet():
		return suggestOne("Run the scenario scaled down, and compare"+lengthText(length), planCommand(forPlan, f.from, true))
	case canVerify && !isConfirmed:
		return suggestOne("Run these settings and compare"+lengthText(length), planCommand(forPlan, f.from, true))
	case isConfirmed || isBeyondSearch(pl) || ceiling.NeedsMaxRate():
		return suggestOne("See every figure and reason", shellCommand("report", pl.Dir))
	default:
		return suggestOne("Measure what these settings sustain", f.searchCommand(forRun, pl))
	}
}

// isBeyondSearch reports whether a plan is about more than a search with its settings could measure.
func isBeyondSearch(pl *planrun.Planner) bool {
	hasScenario := pl.Plan.HasOutageTable() || pl.Plan.IsForFleet() || len(pl.Plan.Asked.Campaigns) > 0
	return hasScenario || pl.ExceedsRun()
}

// offerCommand formats the same plan with the settings that it offers as an alternative.
func (f *planFlags) offerCommand(pl *planrun.Planner, forPlan commandLine) string {
	sets := pl.Plan.Offer.Sets
	if loader.IsEditable(f.profile) { // only a plan of the file can say how to save its settings
		return captureWithExports(f.profile, f.servers.flags, pl.Base.Profile).withSets(sets...).formatAs("plan")
	}
	return planCommand(forPlan.withSets(sets...), f.from, f.verify)
}

// suggestMissingRun returns a run that measures what the plan lacks, and the same plan with that run added.
func (f *planFlags) suggestMissingRun(pl *planrun.Planner, forPlan, forRun commandLine) []series.Next {
	out := filepath.Join(pl.Dir, "run")
	run := forRun.withoutFlags("slo").withoutSets(pl.UnmeasuredKeys()...).withoutSets(userservice.RetryKeys...)
	run = run.withSets(pl.Plan.MissingRunSets...).withFlag("out", out)

	return []series.Next{
		{Why: "Measure what the runs do not show", Command: run.formatAs("run")},
		{Why: "Plan again", Command: planCommand(forPlan, append(slices.Clone(f.from), out), f.verify)},
	}
}

func suggestOne(why, command string) []series.Next {
	return []series.Next{{Why: why, Command: command}}
}

// lengthText says how long the verification takes, unless it is short.
func lengthText(length time.Duration) string {
	const short = 3 * time.Minute
	if length <= short {
		return ""
	}
	return " (about " + format.RoundDuration(length.Round(time.Minute).Seconds()) + ")"
}

// planCommand formats a plan with the given flags.
func planCommand(forPlan commandLine, from []string, verify bool) string {
	words := slices.Concat([]string{"plan", "--from"}, from, forPlan.flagWords())
	if forPlan.profile != "" {
		words = slices.Insert(words, 1, forPlan.profile)
	}
	if verify {
		words = append(words, "--verify")
	}
	return shellCommand(words...)
}

// searchCommand formats a search with the plan's settings.
func (f *planFlags) searchCommand(r commandLine, pl *planrun.Planner) string {
	var secrets secret.Set
	pl.Base.Profile.AddSecrets(&secrets)
	settings := maskFlags(&secrets, "set", slices.Concat(pl.Base.Sets, pl.Plan.Sets()))
	r = r.withSets(settings...).withSets("faults=[]", "load.backlog=0")

	if f.rate > 0 {
		asked := pl.Plan.Asked
		ratePerQueue := asked.RatePerSecond / float64(asked.Stacks*asked.Queues)
		r = r.withSets("load.rate=" + strconv.FormatFloat(ratePerQueue, 'f', -1, 64))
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
