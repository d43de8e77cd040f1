package cli

import (
	"context"
	"fmt"
	"strings"

	"spillway/internal/drill"
	"spillway/internal/experiment/drillrun"
	"spillway/internal/profile"
	"spillway/internal/result/exit"
	"spillway/internal/stack"
	"spillway/internal/sut/process"
)

// newDrillRunner sets up the export of metrics, and opens the progress panel. The caller must close
// the runner.
func newDrillRunner(ctx context.Context, a *app, f *drillFlags) (*drillrun.Runner, error) {
	export, err := a.newExporter(ctx, &f.export, "drill")
	if err != nil {
		return nil, err
	}
	panel := a.newPanel(f.quiet || f.json == "-")
	panel.ShowFaults()
	return drillrun.New(drillrun.Options{Panel: panel, Exporter: export, Files: a.files, Servers: a.serverAccess(f.servers), Keep: f.keep, Warnf: a.warn}), nil
}

// newSeries returns a series of drills with the settings of the flags.
func (f *drillFlags) newSeries(runner *drillrun.Runner, dir string) *drill.Series {
	s := runner.NewSeries(dir)
	s.MaxRepeats = f.maxReruns
	s.RepeatMissed = !f.maxRerunsGiven
	s.ReplayFlags = f.replayFlags()
	return s
}

// outputDir returns the directory for the drills.
func (f *drillFlags) outputDir() string {
	return outputDir(f.out, "drill")
}

// replayFlags returns the flags needed to reproduce a random drill, each preceded by a space.
func (f *drillFlags) replayFlags() string {
	var flags strings.Builder
	if f.broker != "" {
		flags.WriteString(" --broker " + f.broker)
	}
	for _, set := range f.sets {
		flags.WriteString(" --set " + profile.ShellWord(set))
	}
	return flags.String()
}

const parallelUsage = "run up to `N` drills side by side, each on servers of its own; one that does not pass is repeated alone"

// checkParallel refuses --parallel n for the drills of a profile, if the lanes are known to clash or not to fit.
func checkParallel(ctx context.Context, a *app, n int, f serverFlags, export *exportFlags, p *profile.Profile) error {
	if n < 1 {
		return exit.InvalidUsagef("--parallel %d: want 1 or more", n)
	}
	if n == 1 {
		return nil
	}
	f, err := addressesForBroker(f, p.Broker, a.getenv)
	if err != nil {
		return err
	}
	if why := laneClash(ctx, &f, export, p); why != "" {
		return exit.InvalidUsagef("--parallel %d: %s; change that, or run one drill at a time", n, why)
	}
	if err := drillrun.CheckLanesFit(n); err != nil {
		return exit.Environment(fmt.Errorf("--parallel %d: %w", n, err))
	}
	return nil
}

// laneClash returns what the lanes would have to share, or "".
func laneClash(ctx context.Context, f *serverFlags, export *exportFlags, p *profile.Profile) string {
	const needsOwn = "each lane needs servers of its own, but "
	switch why := process.Exclusive(p); {
	case why != "":
		return why
	case len(f.uris) > 0:
		return needsOwn + f.originOf("uri") + " names a broker"
	case f.postgres != "":
		return needsOwn + f.originOf("postgres") + " names a database"
	case export.addr != "":
		return "each lane serves its metrics on a port of its own, but " + f.originOf("metrics-addr") + " names one"
	case stack.Source(f.source) != stack.SourceAuto:
		return ""
	}
	if _, running, _ := stack.Attach(ctx); running { // starting the servers reports an error
		return needsOwn + "drills use the running stack until `spillway stack down`, unless --source is set"
	}
	return ""
}
