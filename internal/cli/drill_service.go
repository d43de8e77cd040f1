package cli

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"spillway/internal/drill"
	"spillway/internal/experiment"
	"spillway/internal/experiment/drillrun"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/report"
	"spillway/internal/result/exit"
	"spillway/internal/run"
	"spillway/profiles"
)

// isProfileFile reports whether an argument of drill names a profile file. Built-in drill names
// take precedence over files.
func isProfileFile(arg string) bool {
	if _, err := profiles.Drill(profiles.DrillsOf(arg)[0]); err == nil {
		return false
	}

	info, err := os.Stat(arg)
	isFile := err == nil && !info.IsDir()
	hasYAMLSuffix := strings.HasSuffix(arg, ".yaml") || strings.HasSuffix(arg, ".yml")
	return arg == loader.Stdin || isFile || hasYAMLSuffix
}

// suiteRun runs the drills of a user's service.
type suiteRun struct {
	app    *app
	flags  *drillFlags
	source profile.Source
	sets   []profile.Set // from the command line; apply to every drill
	suite  drill.Suite
}

func drillService(a *app, cmd *cobra.Command, args []string, f *drillFlags) error {
	ctx := cmd.Context()
	r := &suiteRun{app: a, flags: f}
	dir := f.outputDir()
	drills, err := r.chooseDrills(args, cmd.InOrStdin())
	if err != nil {
		return err
	}
	if f.list {
		return listServiceDrills(a, drills, f.json == "-")
	}
	a.warnIgnoredInstances()
	if err := checkParallel(ctx, a, f.parallel, f.servers, &f.export, r.suite.Profile); err != nil {
		return err
	}
	if err := cmp.Or(f.checkOutput(dir), checkOwned(a.ownedDir(dir), report.PageMarker, report.FileSuite)); err != nil {
		return err
	}
	lock, err := run.LockDir(dir)
	if err != nil {
		return exit.Environment(err)
	}
	defer lock.Unlock()
	runner, err := newDrillRunner(ctx, a, f)
	if err != nil {
		return err
	}
	runner.DefaultDrain = r.suite.DefaultDrain
	outcomes, err := r.runAll(ctx, runner, dir, drills)
	err = errors.Join(err, runner.Close())
	if len(outcomes) == 0 {
		return err
	}
	answer := &drill.Answer{Report: drill.Report{Name: r.suite.Profile.Name, Drills: outcomes}}
	return exit.WithWriteError(f.exitStatus(ctx, outcomes), errors.Join(err, finishDrills(ctx, a, dir, answer, f)))
}

// chooseDrills reads the profile, and returns the drills of --only, or all, in the order of its suite.
func (r *suiteRun) chooseDrills(args []string, stdin io.Reader) ([]drill.ServiceDrill, error) {
	f := r.flags
	switch {
	case len(args) > 1 || f.all || f.random != 0:
		return nil, exit.InvalidUsagef("a profile cannot be combined with drill names, --all or --random; select its drills with --only")
	case f.maxReruns < 0:
		return nil, exit.InvalidUsagef("--again %d: want 0 or more", f.maxReruns)
	}
	drills := drill.ServiceDrills()
	if err := r.readProfile(args[0], stdin); err == nil {
		drills = drill.DrillsOf(r.suite.Profile)
	} else if !f.list { // the list of a consumer's drills needs no valid profile
		return nil, err
	}
	var names []string
	for i := range drills {
		names = append(names, drills[i].Name)
	}
	for _, name := range f.only {
		if !slices.Contains(names, name) {
			return nil, exit.InvalidUsagef("--only %q: want one of %s", name, strings.Join(names, ", "))
		}
	}
	if f.list {
		return slices.DeleteFunc(drills, func(d drill.ServiceDrill) bool { return len(f.only) > 0 && !slices.Contains(f.only, d.Name) }), nil
	}
	return drill.Select(r.suite.Profile, drills, f.only), nil
}

func listServiceDrills(a *app, drills []drill.ServiceDrill, asJSON bool) error {
	var list []listEntry
	for i := range drills {
		list = append(list, listEntry{drills[i].Name, drills[i].Doc})
	}
	return printList(a, list, asJSON)
}

// readProfile reads the user's profile, without the faults and thresholds that the drills replace.
func (r *suiteRun) readProfile(arg string, stdin io.Reader) (err error) {
	if r.source, err = r.app.profileLoader().Source(arg, stdin); err != nil {
		return err
	}
	sets, err := loader.ParseSets(r.flags.sets)
	if err != nil {
		return exit.Usage(err)
	}
	if r.flags.broker != "" {
		sets = append(sets, profile.Set{Path: "broker", Value: r.flags.broker, Origin: "--broker " + r.flags.broker})
	}
	for _, s := range sets {
		switch {
		case loader.IsAtOrBelow(s.Path, "faults") && s.Value != "[]":
			return exit.InvalidUsagef("--set %s: each drill has its own faults; choose drills with --only, or use spillway run", s.Path)
		case !loader.IsAtOrBelow(s.Path, "faults") && !loader.IsAtOrBelow(s.Path, "load.bad"):
			// Only the poison-message drills may get load.bad, and they read it from suite.Profile.
			r.sets = append(r.sets, s)
		}
	}
	r.suite.DefaultDrain = !loader.SetsDrainTimeout(r.source, sets)
	r.suite.DefaultCount = !loader.SetsServiceCount(r.source, sets)
	replaced := []profile.Set{{Path: "faults", Value: "[]"}, {Path: "thresholds", Value: "[]"}}
	if r.suite.Profile, err = r.profileWith(replaced, sets); err != nil {
		return err
	}
	r.suite.TemplatePaths = r.app.files.BodyPaths(r.suite.Profile)
	r.suite.HasJSONText = r.app.files.HasJSONText(r.suite.Profile)
	r.suite.UnspoiledTexts = r.app.files.UnspoiledTexts
	if !r.suite.Profile.Service.Configured() {
		return exit.InvalidUsagef("%s defines no service (service.queue); use spillway run, or a built-in drill (see --list)",
			profile.Printable(r.source.Name))
	}
	return nil
}

// profileWith applies settings to the user's profile. Later settings override earlier ones.
func (r *suiteRun) profileWith(sets ...[]profile.Set) (*profile.Profile, error) {
	return r.app.profileLoader().ToRun(r.source, r.flags.servers.overridesWith(nil).WithFlags(slices.Concat(sets...)...))
}

// runAll starts the servers, unless no drill can run, and returns an outcome for every drill. It
// fails only if the build fails, or the servers do not start.
func (r *suiteRun) runAll(ctx context.Context, runner *drillrun.Runner, dir string, drills []drill.ServiceDrill) (_ []drill.Result, err error) {
	var servers run.Servers
	ideal := drill.Suite{Profile: r.suite.Profile, OwnBroker: true, OwnDatabase: true} // no drill is skipped for its servers
	canRun := func(d drill.ServiceDrill) bool {
		_, skip := ideal.Settings(&d)
		return d.IsNamed() && skip == ""
	}
	if slices.ContainsFunc(drills, canRun) {
		if err := r.app.builder.Build(ctx, runner.Log(), r.suite.Profile); err != nil {
			return nil, err
		}
		if servers, err = runner.StartLanes(ctx, drillrun.LanesFor(r.flags.parallel, r.suite.Profile, drills), r.suite.Profile); err != nil {
			return nil, experiment.RunError(ctx, err)
		}
	}
	r.suite.OwnBroker, r.suite.OwnDatabase = drillrun.OwnServers(servers, r.suite.Profile)
	series := r.flags.newSeries(runner, dir)
	derive := drillrun.DeriveProfiles(&r.suite, func(sets []profile.Set) (*profile.Profile, error) { return r.profileWith(sets, r.sets) })
	series.RunSuite(ctx, &r.suite, drills, servers.Persistent, derive)
	return series.Results, nil
}
