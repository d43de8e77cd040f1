package planrun

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/builtin"
	"spillway/internal/analysis/plan/userservice"
	"spillway/internal/analysis/sweep"
	"spillway/internal/experiment/sweeprun"
	"spillway/internal/loader"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/sut/process"
	"spillway/internal/upgrade"
	"spillway/internal/upgrade/retired"
)

// FromRuns computes the plan from the runs below some directories, with --set arguments.
func (pl *Planner) FromRuns(from, sets []string) error {
	notes, err := fromRuns(pl, []*Planner{pl}, from, sets)
	if err == nil {
		pl.Plan.Notes = append(pl.Plan.Notes, notes...)
	}
	return err
}

// UseProfile makes FromRuns start from a profile, and take only the calibration from the runs.
func (pl *Planner) UseProfile(source profile.Source, uri loader.BrokerURI) {
	pl.source = &source
	pl.uri = uri
}

func fromRuns(s subject, planners []*Planner, from, sets []string) (notes []string, err error) {
	runs, notes, err := readRuns(from)
	if err != nil {
		return nil, err
	}

	for _, r := range runs { // a series that ends early would pass for a shorter run
		if _, err := result.ReadWholeSeries(r.Result); errors.Is(err, result.ErrDamaged) {
			return nil, exit.Environment(fmt.Errorf("%s: %w; repeat that run, or leave it out", profile.Printable(r.Result.Dir), err))
		}
	}
	return notes, s.computePlan(runs, takeSets(planners, runs[0].Profile, sets))
}

// takeSets gives each planner the arguments of --set, and returns those that are for the profile.
func takeSets(planners []*Planner, p *profile.Profile, sets []string) (others []string) {
	ofRetries := slices.ContainsFunc(planners, func(pl *Planner) bool { return pl.Request.Outage > 0 || pl.Request.HasTraffic() })
	for _, pl := range planners {
		others = pl.moveSetsToRequest(p, sets, ofRetries)
		if pl.source != nil {
			pl.userSets = others
		}
	}
	return others
}

// moveSetsToRequest moves some --set arguments from a service's profile into the request: the retry settings,
// which the profile may reject, and a count of instances that no run can start. It returns the others.
func (pl *Planner) moveSetsToRequest(p *profile.Profile, sets []string, simulatesRetries bool) (others []string) {
	req := &pl.Request
	service := p.Service.Configured()
	for _, set := range sets {
		key, value, _ := strings.Cut(set, "=")
		n, _ := profile.Count.Parse(value) // the profile's rules report what is no number
		isRetrySetting := slices.Contains(userservice.RetryKeys, key)
		isWhole := n == float64(int32(n))
		exceedsRun := key == "service.count" && n > float64(userservice.MaxRunInstances())

		switch {
		case service && isRetrySetting && simulatesRetries:
			req.StatedRetries = append(req.StatedRetries, set)
		case service && exceedsRun && isWhole:
			req.Instances = int(n)
		default:
			others = append(others, set)
		}
	}
	return others
}

// prepare sets Base, and completes the request. sets apply to the profile of the first run, or to that of UseProfile.
func (pl *Planner) prepare(runs []model.Run, sets []string) (err error) {
	if pl.source != nil && !pl.hasOwnRuns {
		pl.Base, err = baseOfSource(*pl.source, pl.uri, sets)
	} else {
		pl.Base, err = baseOfRun(runs[0], sets)
	}
	if err != nil {
		return err
	}

	if err := pl.Base.completeRequest(&pl.Request); err != nil {
		return exit.Usage(err)
	}
	if err := pl.takeQuestion(pl.Base.Profile, runs...); err != nil {
		return err
	}
	pl.takeGivenSettings()
	return nil
}

func (pl *Planner) computePlan(runs []model.Run, sets []string) (err error) {
	if err := pl.prepare(runs, sets); err != nil {
		return err
	}

	progress := startProgress(pl.Progress)
	defer progress.stop()
	pl.Request.OnStep = progress.setStep
	if p := pl.Base.Profile; p.Service.Configured() {
		if pl.service, err = userservice.Build(pl.Request, p, runs); err == nil {
			pl.Plan = pl.service.Plan
			noteMix(pl.Plan, p)
			pl.noteMissedThresholds(runs)
		}
	} else if pl.calibration, err = workermodel.Calibrate(runs); err == nil {
		pl.Plan, err = builtin.Build(pl.Request, p, pl.calibration)
	}
	if err != nil {
		return explainedPlanError(err, runs)
	}
	pl.Plan.Before = pl.Plan.Baseline() // the JSON states an unknown baseline too
	pl.noteUnpredicted()
	return nil
}

// takeGivenSettings tells the request which arguments of --set are settings of the system, and what the user's profile is without
// them. That profile is the one that was measured, or else that of the first run.
func (pl *Planner) takeGivenSettings() {
	sets := pl.Base.Sets
	read := func(sets []string) (*profile.Profile, error) { return loader.Read(pl.Base.File, sets) }
	if pl.source != nil { // the profiles of its runs have every --set, and the instances of a probe
		sets = pl.userSets
		read = func(sets []string) (*profile.Profile, error) {
			return loader.Parse(*pl.source, loader.Overrides{URI: pl.uri, Sets: sets})
		}
	}

	given, before := loader.GivenSettings(pl.Base.Profile, sets, read)
	pl.Request.Before = before
	pl.Request.Given = nil
	for _, change := range given {
		pl.Request.Given = append(pl.Request.Given, plan.Setting{Path: change.Key, Value: change.To, Reason: plan.GivenReason, Before: &change.From})
	}
}

// noteMix says that a plan for a user's service does not tell its classes apart.
func noteMix(answer *plan.Plan, p *profile.Profile) {
	if names := p.Load.ClassNames(); len(names) > 0 {
		answer.Notes = append(answer.Notes, "the classes "+strings.Join(names, ", ")+" are treated as one mix, so one of them may wait longer")
	}
}

// isAboutFaults takes a key, or an argument of --set.
func isAboutFaults(set string) bool { return strings.HasPrefix(set, "faults") }

func busyOf(runs []model.Run) compare.Busy {
	results := make([]*result.Result, len(runs))
	for i, r := range runs {
		results[i] = r.Result
	}
	return compare.BusyOf(results...)
}

// readRuns reads the results with their profiles. Runs that ended early or were interrupted are left out, with a note.
func readRuns(paths []string) (runs []model.Run, notes []string, err error) {
	shortened := 0
	for _, from := range paths {
		dirs, err := runsBelow(from)
		if err != nil {
			return nil, nil, exit.Usage(fmt.Errorf("--from %w", err))
		}
		for _, dir := range dirs {
			r, err := upgrade.ReadResult(dir)
			if err != nil {
				return nil, nil, exit.Invalid(err)
			}
			if r.Interrupted() {
				notes = append(notes, "run "+result.Plain(r.Run.ID)+" was interrupted, and did not count")
				continue
			}
			if r.Run.Shortened != nil {
				shortened++
				continue
			}
			measured, err := loader.Read(filepath.Join(dir, result.FileProfile), nil)
			if err != nil {
				return nil, nil, err
			}
			runs = append(runs, model.Run{Result: r, Profile: measured})
		}
	}
	switch {
	case len(runs) == 0 && shortened == 0:
		return nil, nil, exit.Invalid(errInterrupted)
	case len(runs) == 0:
		return nil, nil, exit.Invalid(errShortened)
	case shortened > 0:
		notes = append(notes, result.RunsText(shortened)+" ended early, and did not count; repeat the search or the sweep with --stop-early=false to use overloads")
	}
	return runs, notes, nil
}

var errInterrupted = errors.New("every run was interrupted, so none can calibrate a plan; let a run finish")

var errShortened = errors.New("every run was ended early, so none can calibrate a plan; repeat the search or the sweep with --stop-early=false")

// Base is the profile that a plan starts from: that of the first run, with --set applied.
type Base struct {
	File      string
	Sets      []string // path=value: those of impliedSets, then the user's
	fixedKeys []string // paths that the user has set, which the plan must not change
	Profile   *profile.Profile
}

func baseOfRun(first model.Run, userSets []string) (*Base, error) {
	sets, err := loader.ParseSets(userSets)
	if err != nil {
		return nil, exit.Usage(err)
	}
	b := &Base{File: filepath.Join(first.Result.Dir, result.FileProfile)}
	for _, set := range sets {
		b.Sets = append(b.Sets, impliedSets(&first.Profile.Workers, set)...)
	}
	b.Sets = append(b.Sets, userSets...)
	if b.Profile, err = loader.Read(b.File, b.Sets); err != nil {
		return nil, err
	}
	b.complete(userSets)
	return b, nil
}

// baseOfSource gives a service the load that it has in the runs of a plan.
func baseOfSource(source profile.Source, uri loader.BrokerURI, userSets []string) (b *Base, err error) {
	b = &Base{File: source.Name, Sets: userSets}
	if b.Profile, err = loader.Parse(source, loader.Overrides{URI: uri, Sets: userSets}); err != nil {
		return nil, err
	}
	if b.Profile.Service.Configured() {
		sets := slices.Concat(userSets, plan.MixingSets(b.Profile), []string{"topology.time_scale=1"})
		if b.Profile, err = loader.Parse(source, loader.Overrides{URI: uri, Sets: sets}); err != nil {
			return nil, err
		}
	}
	b.complete(userSets)
	return b, nil
}

func (b *Base) complete(userSets []string) {
	for _, set := range userSets {
		key, _, _ := strings.Cut(set, "=")
		b.fixedKeys = append(b.fixedKeys, b.Profile.IndexedPath(retired.Key(key)))
	}
	// This reads the templates of service.files, which may pass the retry settings to the service. A plan
	// works without them, so problems are ignored.
	process.Check(nil)(b.Profile, func(_, _ string) {})
}

// impliedSets returns the further settings that keep a saved profile valid once the user's setting
// is applied: a plan raises the prefetch to a given concurrency or ack batch.
func impliedSets(saved *profile.Workers, set profile.Set) []string {
	n, err := profile.Count.Parse(set.Value) // an error is reported by the profile's rules
	isBoundByPrefetch := set.Path == "workers.concurrency" || set.Path == "workers.ack_batch"
	if err == nil && isBoundByPrefetch && n > float64(saved.Prefetch) {
		return []string{saved.PrefetchKey() + "=" + set.Value}
	}
	return nil
}

// completeRequest fills in the parts of the request that come from the profile.
func (b *Base) completeRequest(req *plan.Request) error {
	load := &b.Profile.Load
	if req.Size != 0 && req.Size != load.Size && slices.Contains(b.fixedKeys, "load.size") {
		return fmt.Errorf("%w: --size and --set load.size differ; give one of them", exit.ErrUsage)
	}
	req.KeysSetByUser = b.fixedKeys
	req.Size = cmp.Or(req.Size, load.Size)
	if slices.Contains(b.fixedKeys, "load.arrivals") {
		req.Arrivals = load.Arrivals
	}
	return nil
}

var errNoResult = errors.New("no result.json found; want the directory of a run, several runs or a sweep")

// runsBelow returns the run directories at or below path, sorted by name. Those of a sweep's
// recommended setting come first.
func runsBelow(path string) (dirs []string, err error) {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target // WalkDir does not follow a symlink at its root
	}
	err = filepath.WalkDir(path, func(file string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && entry.Name() == result.FileResult {
			dirs = append(dirs, filepath.Dir(file))
		}
		return err
	})
	if errors.Is(err, fs.ErrNotExist) || (err == nil && len(dirs) == 0) {
		return nil, fmt.Errorf("%s: %w", path, errNoResult)
	}
	if best := recommendedDir(path); best != "" {
		slices.SortStableFunc(dirs, func(a, b string) int { return oneIfBelow(b, best) - oneIfBelow(a, best) })
	}
	return dirs, err
}

// oneIfBelow returns 1 if path is below dir and 0 otherwise, for sorting.
func oneIfBelow(path, dir string) int {
	if strings.HasPrefix(path, dir+string(filepath.Separator)) {
		return 1
	}
	return 0
}

// recommendedDir returns the directory of the cell (a combination of settings) that a sweep
// recommends, or of its best cell if the final round was undecided. It returns "" if dir is not a
// sweep or has no choice.
func recommendedDir(dir string) string {
	data, err := os.ReadFile(filepath.Join(dir, sweeprun.FileJSON))
	if err != nil {
		return ""
	}
	var report struct {
		Choice  *sweep.Choice  `json:"choice"`
		Outcome sweep.Decision `json:"outcome"`
	}
	if json.Unmarshal(data, &report) != nil || report.Choice == nil {
		return ""
	}
	if report.Outcome != sweep.Recommended {
		return sweeprun.CellDir(dir, report.Choice.Best)
	}
	return sweeprun.CellDir(dir, report.Choice.Winner())
}
