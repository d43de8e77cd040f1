package planrun

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/builtin"
	"spillway/internal/analysis/plan/userservice"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/sys/fspath"
)

// Question has the parts of a question that become a request only together with the profile.
type Question struct {
	Section     *profile.Plan // with the keys of the scenario; nil if the profile has no section plan
	Path        string        // of the scenario in the profile
	OutageClass string        // "" for that of the profile's fault, or else all
	OutageCalls string        // profile.CallsFail or CallsHang; "" for what the profile's fault does, or else CallsFail

	// OnlyBacklog says that no messages arrive while the backlog drains. Otherwise a rate of 0 stands for load.rate.
	OnlyBacklog bool
}

// IsItem reports whether the question is an item of plan.scenarios.
func (q *Question) IsItem() bool { return strings.HasPrefix(q.Path, "plan.") }

// FirstProfile returns the stored profile that a plan from some directories starts from, or "". FromRuns reports why there
// is none.
func FirstProfile(from []string) string {
	if len(from) == 0 {
		return ""
	}
	dirs, err := runsBelow(from[0])
	if err != nil || !fspath.Exists(filepath.Join(dirs[0], result.FileProfile)) {
		return ""
	}
	return filepath.Join(dirs[0], result.FileProfile)
}

// takeQuestion completes the request from the profile that the plan starts from, and from the runs so far. Measure calls it
// before its first run, whose stored profile lacks the thresholds, so only the first call takes the question itself.
func (pl *Planner) takeQuestion(p *profile.Profile, runs ...model.Run) error {
	if p.PublishesOnly() {
		return exit.InvalidUsagef("a plan starts from measured workers, and workers.count is 0; set it to 1 or more")
	}

	req := &pl.Request
	p, err := req.In(p)
	if err != nil {
		return exit.Usage(err)
	}
	pl.takeConditions(p)

	hasOtherFault := slices.ContainsFunc(p.Faults, func(f profile.Fault) bool { return !f.HitsSomeWorkers() })
	if (req.OutageOf == model.OfDependency || !hasOtherFault) && !p.Service.Configured() { // so that --set may describe a fault
		req.KeysSetByUser = slices.DeleteFunc(slices.Clone(req.KeysSetByUser), isAboutFaults)
	}
	if pl.hasQuestion {
		return nil
	}
	pl.hasQuestion = true

	if req.Rate == 0 && !pl.Question.OnlyBacklog {
		req.Rate = p.Load.Rate
		pl.storeInSection("rate=" + format.Exact(req.Rate))
	}
	if req.Rate == 0 && req.Backlog == 0 {
		return exit.InvalidUsagef("the profile has no load.rate; give --rate, or the file of a replay as --traffic")
	}
	if i := slices.IndexFunc(p.Faults, profile.Fault.HitsSomeWorkers); i >= 0 {
		req.WorkerFault = p.Faults[i]
	}
	if err := pl.takeDependency(p, runs); err != nil {
		return exit.Usage(err)
	}

	pl.takeObjectives(p)
	makePeakConstant(req, p)
	return nil
}

// takeConditions makes the plan keep what a scenario sets, as it does for --set. p has those conditions.
func (pl *Planner) takeConditions(p *profile.Profile) {
	req := &pl.Request
	for _, set := range req.Conditions {
		key, _, _ := strings.Cut(set, "=")
		if key == "load.arrivals" {
			req.Arrivals = p.Load.Arrivals
		}
		if !isAboutFaults(key) {
			req.KeysSetByUser = append(slices.Clone(req.KeysSetByUser), p.IndexedPath(key))
		}
	}
}

func (pl *Planner) storeInSection(set string) {
	if pl.Question.Section != nil {
		pl.sectionSets = append(pl.sectionSets, pl.Question.Path+"."+set)
	}
}

// takeDependency says how the dependency of the built-in workers is down: as in the first fault that hits their handlers, unless
// the question says otherwise.
func (pl *Planner) takeDependency(p *profile.Profile, runs []model.Run) error {
	req, q := &pl.Request, &pl.Question
	switch {
	case req.OutageOf != model.OfDependency:
		return nil
	case p.Service.Configured() && (q.OutageClass != "" || q.OutageCalls == profile.CallsHang):
		return fmt.Errorf("%w: the dependency of your own service fails every call at once; --outage-class and --outage-calls hang are for the built-in workers",
			model.ErrRequest)
	case p.Service.Configured():
		return nil
	}
	if err := p.Load.CheckClassName(q.OutageClass); q.OutageClass != "" && err != nil {
		return fmt.Errorf("--outage-class: %w", err)
	}

	faults := slices.Clone(p.Faults)
	for _, r := range runs {
		faults = append(faults, r.Profile.Faults...)
	}
	if i := slices.IndexFunc(faults, func(f profile.Fault) bool { return f.HitsHandlers() && !f.HitsSomeWorkers() }); i >= 0 {
		req.Dependency = &faults[i]
		pl.HasOutageFault = true
	}
	if q.OutageClass != "" || q.OutageCalls != "" {
		req.Dependency = q.describeCalls(req.Dependency, p.Workers.HandlerTimeout)
	}
	return nil
}

// describeCalls returns a fault, which may be nil, with the calls and the class of the question.
func (q *Question) describeCalls(given *profile.Fault, handlerTimeout time.Duration) *profile.Fault {
	failsAtOnce := profile.Fault{Kind: profile.FaultWorkersFail, Fail: profile.Fail{Transient: 1, Time: time.Millisecond}}
	fault := *cmp.Or(given, &failsAtOnce)
	class := cmp.Or(q.OutageClass, fault.Class)
	switch q.OutageCalls {
	case profile.CallsFail:
		fault = failsAtOnce
	case profile.CallsHang:
		fault = profile.Fault{Kind: profile.FaultWorkersSlow, Delay: max(time.Minute, handlerTimeout)}
	}
	fault.Class = class
	return &fault
}

// takeObjectives adds the objectives of the section plan to those of --slo, which replace the ones on their own paths. If the
// section has none, they are the thresholds that the plan can predict. Any other such threshold is only watched.
func (pl *Planner) takeObjectives(p *profile.Profile) {
	req, section := &pl.Request, pl.Question.Section
	req.SLOs = withPlannedStorm(req.SLOs)
	predicted, unpredicted := splitByPrediction(*req, p)

	var objectives []profile.Threshold
	switch {
	case section == nil:
	case len(section.SLO) > 0:
		objectives = withPlannedStorm((&profile.Profile{Thresholds: section.SLO}).ParsedThresholds())
	default:
		objectives = predicted
		predicted = nil
		pl.unpredicted = unpredicted
		for i, t := range objectives {
			pl.storeInSection(fmt.Sprintf("slo.%d=%s", i, t.Text))
		}
	}

	isReplaced := func(t profile.Threshold) bool {
		return slices.ContainsFunc(req.SLOs, func(given profile.Threshold) bool { return given.Path == t.Path })
	}
	req.SLOs = append(slices.DeleteFunc(objectives, isReplaced), req.SLOs...)
	req.LimitDrainOfOutage()
	req.Thresholds = slices.DeleteFunc(predicted, func(t profile.Threshold) bool { return slices.Contains(req.SLOs, t) })
}

// withPlannedStorm turns each limit on the size of the retry storm into one on the peak of the outage, which a plan predicts. With
// one fault, they are the same.
func withPlannedStorm(limits []profile.Threshold) []profile.Threshold {
	limits = slices.Clone(limits)
	for i, t := range limits {
		if t.Path == result.StormPath || t.Path == result.UnsmoothedStormPath {
			limits[i].Path = model.StormPath
		}
	}
	return limits
}

// splitByPrediction returns the thresholds that a request could have as objectives, and the texts of the others.
func splitByPrediction(req plan.Request, p *profile.Profile) (predicted []profile.Threshold, others []string) {
	thresholds := withPlannedStorm(p.ParsedThresholds())
	ageLimits := slices.DeleteFunc(slices.Clone(thresholds), func(t profile.Threshold) bool { return t.Path != model.OldestPath })
	isTaken := func(objectives ...profile.Threshold) bool {
		trial := req
		trial.SLOs = slices.Concat(req.SLOs, objectives)
		makePeakConstant(&trial, p)
		return checkRequest(&trial, p) == nil
	}

	for _, t := range thresholds {
		if t.Word == "" && (isTaken(t) || isTaken(append([]profile.Threshold{t}, ageLimits...)...)) { // a service in varying traffic needs a limit on the age
			predicted = append(predicted, t)
		} else {
			others = append(others, t.Text)
		}
	}
	return predicted, others
}

func checkRequest(req *plan.Request, p *profile.Profile) error {
	if p.Service.Configured() {
		return userservice.CheckRequest(req, p)
	}
	return builtin.CheckRequest(req, p)
}

// makePeakConstant applies Request.MakePeakConstant for a user's service, except to an outage, in which no
// percentile is predicted at any rate. A plan for the built-in workers compares that with another way.
func makePeakConstant(req *plan.Request, p *profile.Profile) {
	if p.Service.Configured() && req.Outage == 0 {
		req.MakePeakConstant()
	}
}

// noteMissedThresholds judges the thresholds of a user's service by a run of the planned settings, or else by the plan's figures.
func (pl *Planner) noteMissedThresholds(runs []model.Run) {
	if i := slices.IndexFunc(runs, func(r model.Run) bool { return r.Result.Run.ID == pl.Plan.RunOfSettings }); i >= 0 && pl.Plan.RunOfSettings != "" {
		pl.Plan.NoteMissedThresholds(result.Evaluate(pl.Request.Thresholds, runs[i].Result))
		return
	}

	var outcomes []result.ThresholdOutcome
	for _, t := range pl.Request.Thresholds {
		outcomes = append(outcomes, result.Judge(t, result.Exactly(pl.Plan.Simulated.At(t.Path))))
	}
	pl.Plan.NoteMissedThresholds(outcomes)
}

// noteUnpredicted names the thresholds that are no objectives, although the others are.
func (pl *Planner) noteUnpredicted() {
	if len(pl.unpredicted) > 0 {
		pl.Plan.Notes = append(pl.Plan.Notes, "only a run can check "+strings.Join(pl.unpredicted, ", "))
	}
}
