package cli

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"

	"spillway/internal/analysis/plan"
	"spillway/internal/experiment/planrun"
	"spillway/internal/loader"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
)

// newPlanner returns a planner with the question that the flags ask. Its errors have an exit code.
func (f *planFlags) newPlanner() (*planrun.Planner, error) {
	req, err := f.parseRequest()
	if err == nil && f.traffic != "" {
		err = f.readTraffic(req)
	}
	if err != nil {
		return nil, exit.Usage(err)
	}

	q := &f.question
	req.Name = q.Name
	req.Conditions = q.Conditions
	if q.Slower != 1 {
		req.Slower = q.Slower
		req.SlowerClass = q.SlowerClass
	}
	pl := &planrun.Planner{Request: *req, Question: planrun.Question{Path: q.Path, OutageClass: f.outageClass, OutageCalls: f.outageCalls}}
	if f.section != nil || f.isCheck { // either makes objectives of the thresholds
		pl.Question.Section = &q.Plan
	}
	statesRate := f.isTyped("rate") || q.Rate != nil
	hasProfile := f.profile != "" || pl.Question.Section != nil // the rate of mere runs says nothing about production
	pl.Question.OnlyBacklog = f.backlog != 0 && f.rate == 0 && (statesRate || !hasProfile)
	return pl, nil
}

func (f *planFlags) parseRequest() (*plan.Request, error) {
	describesCalls := f.outageClass != "" || f.outageCalls != ""
	if describesCalls && !f.isTyped("outage-of") && !slices.Contains(f.takenKeys, "outage-of") {
		f.outageOf = model.OfDependency
	}
	req := &plan.Request{
		Rate: f.rate, Outage: f.outage, OutageOf: f.outageOf, Stacks: f.brokers, Queues: f.queues, Day: f.day, Backlog: f.backlog, Within: f.within,
		Peak: f.peak, PeakFor: f.peakFor, StartTime: f.startTime, MaxConnections: f.maxConnections, Spare: f.spare,
	}
	if err := cmp.Or(f.checkOutage(), f.checkValues()); err != nil {
		return nil, err
	}
	slos, err := parseSLOs(f.slos)
	if err != nil {
		return nil, err
	}
	req.SLOs = slos
	size, err := parseBytesFlag("--size", f.size)
	req.Size = int(size)
	if err == nil {
		req.Disk, err = parseBytesFlag("--disk", f.disk)
	}
	if err == nil {
		req.Memory, err = parseBytesFlag("--memory", f.memory)
	}
	return req, err
}

func (f *planFlags) checkOutage() error {
	switch describesCalls := f.outageClass != "" || f.outageCalls != ""; {
	case f.outageOf != model.OfDatabase && f.outageOf != model.OfDependency:
		return fmt.Errorf("%w: --outage-of %q: want %s or %s; for an API that fails or hangs, give --outage-calls fail or --outage-calls hang instead",
			exit.ErrUsage, f.outageOf, model.OfDatabase, model.OfDependency)
	case !slices.Contains([]string{"", profile.CallsFail, profile.CallsHang}, f.outageCalls):
		return fmt.Errorf("%w: --outage-calls %q: want %s or %s", exit.ErrUsage, f.outageCalls, profile.CallsFail, profile.CallsHang)
	case describesCalls && f.outageOf == model.OfDatabase:
		return fmt.Errorf("%w: --outage-class and --outage-calls describe an outage of the dependency; remove --outage-of database", exit.ErrUsage)
	case f.outageOf == model.OfDependency && f.outage == 0:
		return fmt.Errorf("%w: --outage-of, --outage-class and --outage-calls need the length of the outage, such as --outage 10m", exit.ErrUsage)
	default:
		return nil
	}
}

func (f *planFlags) checkValues() error {
	needsRate := !f.hasOtherSourceOfRate() && f.profile == "" && f.backlog == 0
	switch {
	case !(f.rate > 0) && (needsRate || f.rate != 0):
		return fmt.Errorf("%w: --rate %g: want messages per second above 0, or --backlog", exit.ErrUsage, f.rate)
	case f.verifyFor < 0:
		return fmt.Errorf("%w: --verify-for %v: want a duration above 0", exit.ErrUsage, f.verifyFor)
	}
	for _, level := range f.day {
		if !(level >= 0) || math.IsInf(level, 1) {
			return fmt.Errorf("%w: --day %g: want a fraction of the rate, 0 or more", exit.ErrUsage, level)
		}
	}
	return nil
}

// hasOtherSourceOfRate reports whether a traffic file or the profile's section plan can stand in for --rate.
func (f *planFlags) hasOtherSourceOfRate() bool {
	return f.traffic != "" || f.section != nil || f.isCheck
}

// parseBytesFlag parses a size with an optional unit. It returns 0 for "".
func parseBytesFlag(flag, text string) (float64, error) {
	if text == "" {
		return 0, nil
	}
	x, ok := profile.ParseBytes(text)
	if !ok || !(x > 0 && x < 1e18) {
		return 0, fmt.Errorf("%w: %s %q: want bytes above 0, such as 512, 2KB or 50GB", exit.ErrUsage, flag, text)
	}
	return x, nil
}

// takeArguments takes the first argument for a profile, unless it is a stored result. Without --from, it must be the only one.
func (f *planFlags) takeArguments(args []string) {
	mayHaveProfile := f.predict == "" && (len(args) == 1 || (len(args) > 1 && len(f.from) > 0))
	if mayHaveProfile && filepath.Base(args[0]) != result.FileResult {
		info, err := os.Stat(args[0])
		isFile := err == nil && !info.IsDir()
		if isFile || args[0] == loader.Stdin || (err != nil && len(f.from) == 0) {
			f.profile = args[0]
			args = args[1:]
		}
	}
	f.from = append(f.from, args...)
}

// readTraffic reads the file of --traffic. A rate from the environment is meant for runs, and one from the section plan
// for that section's traffic, so neither scales another file.
func (f *planFlags) readTraffic(req *plan.Request) (err error) {
	mean := f.rate
	isOfSection := slices.Contains(f.takenKeys, "rate") && slices.Contains(f.takenKeys, "traffic")
	if !f.isTyped("rate") && !isOfSection {
		mean = 0
	}
	f.trafficDescription, err = planrun.ReadTraffic(req, f.traffic, mean)
	return err
}
