package gaterun

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/drill"
	"spillway/internal/experiment"
	"spillway/internal/experiment/drillrun"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/report/gatedoc"
	"spillway/internal/result"
	"spillway/internal/secret"
	"spillway/internal/sut/process"
	"spillway/internal/sys/owned"
	"spillway/internal/validate/trial"
	"spillway/internal/validate/values"
)

// DrillOptions configure the drills of a gate.
type DrillOptions struct {
	Sides

	Dir      string // the gate's output directory
	MaxLanes int    // the value of --parallel
	Servers  drillrun.ServerAccess
	Ask      Ask
	Warnf    func(format string, args ...any)
}

// RunSeries runs the pairs of s, and then the drills that g names, and returns the report of g. s must
// come from rn.
func RunSeries(ctx context.Context, g gate.Gate, rn *experiment.Runner, s *compare.Series, o DrillOptions) (*gate.Report, error) {
	drills := &gateDrills{options: o, runner: rn, seed: uint64(time.Now().UnixMicro()), suites: map[string]*drill.Suite{}, seriesCount: map[string]int{}}
	g.Drills.Run = drills.runOnSide
	g.Drills.OnFailedPairs = func(r *gate.Report) {
		rn.Panel.Logf("the pairs have failed the gate: %s; the drills can only add to that, and --drills none skips them", result.Plain(gatedoc.Reason(r)))
	}
	g.Model = modelOf(rn, o, len(g.Metrics) > 0)
	rn.AwaitsProgress = o.hasDefaultDrain
	if rn.Base != nil {
		blameFailedStarts(s)
		g.Drain = (&backlogs{runner: rn, options: o}).drain
	}
	if rn.Base != nil && o.Profiles[compare.B].Service.Configured() {
		kept := &keptValues{runs: map[string]*values.Run{}, redact: secret.From(ctx).Redact}
		kept.dirAt = func(path string) owned.Dir { return owned.In(ctx, path) }
		rn.KeepValues = kept.keep
		g.CompareValues = kept.comparePair
	}

	report, err := g.RunSeries(ctx, s)
	if ctx.Err() != nil && len(drills.seriesCount) > 0 { // the drills learn from each other, and that is not saved
		rn.Panel.Logf("note: a continued gate reuses its pairs, but starts its drills again")
	}
	return report, err
}

// gateDrills runs the drills of a gate on the servers of its pairs. The keys of its maps are the sides.
type gateDrills struct {
	options DrillOptions
	runner  *experiment.Runner
	seed    uint64 // of both sides, so that their counts can be compared

	suites      map[string]*drill.Suite // a suite keeps its reference runs for repeated drills
	seriesCount map[string]int          // the number of series of drills that each side has run
}

// runOnSide implements gate.Drills.Run.
func (g *gateDrills) runOnSide(ctx context.Context, side string, names []string) (outcomes []gate.DrillOutcome, _ error) {
	rn := g.runner.ForSide(side)
	p := g.options.Profiles[side]
	if g.suites[side] == nil || slices.Contains(names, trial.SteadyLoad) {
		g.suites[side] = g.newSuite(p)
		g.suites[side].SharedSeed = g.seed
	}
	g.seriesCount[side]++
	runner := drillrun.NewOnServers(drillrun.Options{
		Panel: rn.Panel, Exporter: rn.Exporter, Files: rn.Files, Checkout: rn.Checkout, Servers: g.options.Servers, Warnf: g.options.Warnf,
	}, rn.Servers, p.Topology.Nodes)
	runner.DefaultDrain = g.suites[side].DefaultDrain
	drills := g.suites[side].Select(names)
	if len(names) > 1 { // the further lanes start only now, so that they disturb no pair
		_, _ = runner.StartLanes(ctx, drillrun.LanesFor(g.options.MaxLanes, p, drills), p) // the first lane has its servers, so it cannot fail
	}
	series := runner.NewSeries(filepath.Join(g.options.Dir, "drills-"+side, strconv.Itoa(g.seriesCount[side])))
	series.Progress = func(step string, done, total int, left time.Duration) {
		rn.Panel.BeginStep(SideNames[side]+", "+step, done, total, left)
	}
	source := profile.Source{Name: "the profile of the " + SideNames[side], Data: profile.MarshalWithSecrets(p)}
	derive := drillrun.DeriveProfiles(g.suites[side], func(sets []profile.Set) (*profile.Profile, error) {
		return loader.Parse(source, loader.Overrides{Flags: sets}, process.Check(rn.Checkout))
	})
	series.RunSuite(ctx, g.suites[side], drills, rn.Servers.Persistent, derive)
	stopErr := runner.StopLanes()
	for _, name := range names { // a consumer has other drills than a producer
		if !slices.ContainsFunc(series.Results, func(o drill.Result) bool { return o.Name == name }) {
			series.Results = append(series.Results, drill.NewResult(name, nil, errNoSuchDrill, 0))
		}
	}
	for i := range series.Results {
		outcomes = append(outcomes, gateOutcome(&series.Results[i]))
	}
	return outcomes, cmp.Or(context.Cause(ctx), stopErr)
}

func gateOutcome(o *drill.Result) gate.DrillOutcome {
	out := gate.DrillOutcome{
		Name: o.Name, Status: o.Status, ExitCode: o.ExitCode, Summary: o.Line(), Problem: o.Advice(), Details: o.Details,
		Checks: o.Checks, Stimuli: o.Stimuli, Messages: o.Messages, ChannelErrors: o.ChannelErrors, EventIDs: o.EventIDs,
	}
	if o.Status == drill.Pass && o.RepeatedAlone {
		out.Summary += "; attempt 1 " + o.Earlier[0]
	}
	return out
}

var errNoSuchDrill = errors.New("its kind of load has no such drill")

// SideNames has the names of the sides of a gate.
var SideNames = map[string]string{compare.A: "baseline", compare.B: "candidate"}

func (g *gateDrills) newSuite(p *profile.Profile) *drill.Suite {
	rn := g.runner
	s := &drill.Suite{Profile: p, DefaultDrain: g.options.hasDefaultDrain(p), HasJSONText: rn.Files.HasJSONText(p), SeeksFailures: true}
	s.UnspoiledTexts = rn.Files.UnspoiledTexts
	s.MaxRate = rn.Ceiling.MaxRate
	if rn.Ceiling.NeedsMaxRate() {
		s.MaxRate = cmp.Or(p.Load.Rate, 1) // a profile without a rate allows no drill, since each needs more
	}
	s.OwnBroker, s.OwnDatabase = drillrun.OwnServers(rn.Servers, p)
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
