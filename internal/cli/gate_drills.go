package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/drill"
	"spillway/internal/input/secret"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/target/process"
	"spillway/internal/validate/trial"
)

// Values of --drills besides the names of drills.
const (
	drillsNone = "none"
	drillsAll  = "all"
)

// drillNames returns the drills that a gate with --base runs on the candidate p.
func (f *gateFlags) drillNames(p *profile.Profile) ([]string, error) {
	var known []string
	for _, d := range drill.DrillsOf(p) {
		known = append(known, d.Name)
	}
	switch {
	case f.base == "", slices.Equal(f.drills, []string{drillsNone}):
		return nil, nil
	case !p.Service.Configured() && f.pairs.servers.onCommandLine("drills"):
		return nil, exit.Usage(fmt.Errorf("%w: --drills needs a profile with a service", exit.ErrUsage))
	case !p.Service.Configured():
		return nil, nil
	case len(f.drills) == 0:
		return drill.Essential(p), nil
	case slices.Equal(f.drills, []string{drillsAll}):
		return known, nil
	}
	for _, name := range f.drills {
		if !slices.Contains(known, name) {
			return nil, exit.Usage(fmt.Errorf("%w: --drills %q: want %s, %s, or some of %s", exit.ErrUsage, name, drillsNone, drillsAll, strings.Join(known, ", ")))
		}
	}
	return f.drills, nil
}

// gateDrills runs the drills of a gate on the servers of its pairs. The keys of its maps are the sides.
type gateDrills struct {
	app      *app
	flags    *gateFlags
	runner   *runner
	profiles map[string]*profile.Profile
	seed     uint64 // of both sides, so that their counts can be compared

	suites map[string]*drill.Suite // each keeps its reference runs for the repeats
	series map[string]int          // how many a side has had
}

// run implements gate.Drills.Run.
func (g *gateDrills) run(ctx context.Context, side string, names []string) (outcomes []gate.DrillOutcome, _ error) {
	rn := g.runner.forSide(side)
	p := g.profiles[side]
	if g.suites[side] == nil || slices.Contains(names, trial.SteadyLoad) {
		g.suites[side] = newGateSuite(rn, p)
		g.suites[side].SharedSeed = g.seed
	}
	g.series[side]++
	runner := &drillRunner{
		app: g.app, flags: &drillFlags{servers: g.flags.pairs.servers}, panel: rn.panel, export: rn.export, servers: &drillServers{current: rn.servers, nodes: p.Topology.Nodes},
		files: rn.files, checkout: rn.checkout, defaultDrain: g.suites[side].DefaultDrain,
	}
	drills := g.suites[side].Select(names)
	if len(names) > 1 { // the further lanes start only now, so that they disturb no pair
		_, _ = runner.startLanes(ctx, lanesFor(g.flags.parallel, p, drills), p) // the first lane has its servers, so it cannot fail
	}
	series := runner.series(filepath.Join(g.flags.pairs.out, "drills-"+side, strconv.Itoa(g.series[side])))
	series.Progress = func(step string, done, total int, left time.Duration) {
		rn.panel.BeginStep(gateSideNames[side]+", "+step, done, total, left)
	}
	source := profile.Source{Name: "the profile of the " + gateSideNames[side], Data: profile.MarshalWithSecrets(p)}
	derive := drillProfiles(g.suites[side], func(sets []profile.Set) (*profile.Profile, error) {
		return loader.Parse(source, loader.Overrides{Flags: sets}, process.Check(rn.checkout))
	})
	series.RunSuite(ctx, g.suites[side], drills, rn.servers.Persistent, derive)
	stopErr := runner.stopLanes()
	for _, name := range names { // a consumer has other drills than a producer
		if !slices.ContainsFunc(series.Outcomes, func(o drill.Outcome) bool { return o.Name == name }) {
			series.Outcomes = append(series.Outcomes, drill.NewOutcome(name, nil, errNoSuchDrill, 0))
		}
	}
	for i := range series.Outcomes {
		outcomes = append(outcomes, gateOutcome(&series.Outcomes[i]))
	}
	return outcomes, cmp.Or(context.Cause(ctx), stopErr)
}

func gateOutcome(o *drill.Outcome) gate.DrillOutcome {
	out := gate.DrillOutcome{
		Name: o.Name, Status: o.Status, ExitCode: o.ExitCode, Summary: o.Line(), Problem: o.Advice(), Details: o.Details,
		Checks: o.Checks, Stimuli: o.Stimuli, Messages: o.Messages,
	}
	if o.Status == drill.Pass && o.RepeatedAlone {
		out.Summary += "; attempt 1 " + o.Earlier[0]
	}
	return out
}

var errNoSuchDrill = errors.New("its kind of load has no such drill")

var gateSideNames = map[string]string{compare.A: "baseline", compare.B: "candidate"}

func newGateSuite(rn *runner, p *profile.Profile) *drill.Suite {
	i := slices.IndexFunc(profile.Fields(), func(f profile.Field) bool { return f.Path == "drain.timeout" })
	usualDrain, _ := profile.ParseDuration(profile.Fields()[i].Default)
	s := &drill.Suite{Profile: p, DefaultDrain: p.Drain.Timeout == usualDrain, HasJSONText: rn.files.HasJSONText(p), SeeksFailures: true}
	s.OwnBroker, s.OwnDatabase = ownServers(rn.servers, p)
	return s
}

// blameFailedStarts marks the errors of the runs whose service has failed to start by itself.
func blameFailedStarts(s *compare.Series) {
	run := s.Run
	s.Run = func(ctx context.Context, step compare.Step, dir string) (*result.Result, error) {
		r, err := run(ctx, step, dir)
		if cause, notReady := errors.AsType[process.NotReadyError](err); notReady {
			err = &gate.StartError{Cause: secret.From(ctx).Redact(cause.Error()), Err: err}
		}
		return r, err
	}
}
