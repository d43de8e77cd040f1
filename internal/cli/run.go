package cli

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime/pprof"
	"time"

	"github.com/spf13/cobra"

	"spillway/internal/analysis/plan/builtin"
	"spillway/internal/experiment"
	"spillway/internal/loader"
	"spillway/internal/observe/trace"
	"spillway/internal/profile"
	"spillway/internal/report/live"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/run"
	"spillway/internal/sys/buildinfo"
)

type runFlags struct {
	servers    serverFlags
	sets       []string
	slos       []string
	export     exportFlags
	out        string
	keep       bool
	strict     bool
	maxTime    time.Duration
	json       bool
	quiet      bool
	verbose    bool
	cpuProfile string // --cpuprofile
	observers  string // --observers
	ui         string // address of the live page; "" disables it
	otlp       string // trace endpoint; "" disables tracing
	otlpEvery  int64  // trace one in this many messages

	instances instanceFlags
	upload    uploadFlag
}

// Values of --observers.
const (
	observersOn  = "on"
	observersOff = "off"
)

func newRun(a *app) *cobra.Command {
	var f runFlags
	cmd := &cobra.Command{
		Use:   "run PROFILE",
		Short: "Run a profile and account for every message",
		Long: `Run a profile: publish its load, process it through the retry topology into a PostgreSQL inbox,
inject its faults, and then account for every message.

If the profile has a service section, your own service takes the place of the built-in workers and
their inbox. "spillway init" drafts such a profile; see docs/guides/service.md.

PROFILE is a file or the name of a built-in profile (see "spillway profile list"). Without --uri and
--postgres, spillway starts real servers on this machine and stops them afterwards.

The answer fits a screen. --verbose, or "spillway report" afterwards, prints every measurement.

Ctrl-C stops the load, then drains, audits and saves the run. A second Ctrl-C aborts.

Exit codes:
  0    pass
  2    invalid flags or profile
  3    a threshold was missed
  4    a guarantee was broken
  5    the measurement is invalid, or with --strict a check could not be made
  6    environment error
  130  interrupted`,
		Example: `  spillway run steady
  spillway run profiles/outage.yaml -o results/outage
  spillway run steady -r 500 -z 10s --prefetch 20 --concurrency 8 --breaker
  spillway run steady --slo 'p99<1s' --slo lost=0
  spillway run steady --broker jetstream
  spillway run steady --uri amqp://user@broker.test:5672/ --allow-host broker.test
  spillway run steady --uri nats://user@localhost:4222   # the scheme selects the broker`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: completeProfiles,
		RunE:              func(cmd *cobra.Command, args []string) error { return runProfile(a, cmd, args[0], &f) },
	}
	flags := cmd.Flags()
	addShortcutFlags(cmd)
	addSetFlag(cmd, &f.sets)
	addBusyMachineFlag(cmd, &f.sets)
	addThresholdFlag(cmd, &f.slos)
	flags.StringVarP(&f.out, "out", "o", "", "`directory` for the run's files; a finished run in it is replaced, with a warning (default results/<run-id>)")
	flags.BoolVar(&f.keep, "keep", false, "leave the run's queues and schema on the servers")
	flags.BoolVar(&f.strict, "strict", false, strictUsage)
	durationVar(flags, &f.maxTime, "max-time", 0, "stop the load after this time; a run that is cut short is invalid")
	flags.StringVar(&f.cpuProfile, "cpuprofile", "", "write a CPU profile of this process to this `file`, for go tool pprof")
	flags.StringVar(&f.observers, "observers", observersOn,
		"`on|off`: off disables per-message accounting, histograms and metrics to measure their overhead, and makes the run invalid")
	addJSONFlag(cmd, "run", &f.json, "print result.json instead of the progress and the answer")
	flags.BoolVar(&f.quiet, "quiet", false, "print only the answer, without progress")
	addVerboseFlag(cmd, &f.verbose)
	flags.StringVar(&f.ui, "ui", "", "serve a live page on a free local port, or on `HOST:PORT`; disabled if $CI is set")
	flags.Lookup("ui").NoOptDefVal = live.DefaultAddr
	flags.StringVar(&f.otlp, "otlp", "",
		"export message traces to this OTLP/HTTP `URL`, such as http://127.0.0.1:4318; put credentials in $OTEL_EXPORTER_OTLP_HEADERS")
	flags.Int64Var(&f.otlpEvery, "otlp-every", 100, "trace one in `N` messages, in addition to the slowest, parked and lost ones")
	acceptSuffixes(flags, profile.Count, "otlp-every")
	f.instances.addFlags(flags)
	f.upload.addFlags(flags)
	f.export.addFlags(flags)
	f.servers.addFlags(flags, a.getenv)
	return cmd
}

// traceConfig returns the trace configuration, or nil without --otlp.
func (f *runFlags) traceConfig(getenv func(string) string) (*run.Traces, error) {
	if f.otlp == "" {
		return nil, nil //nolint:nilnil // without traces there is no exporter
	}
	if f.otlpEvery < 1 {
		return nil, exit.InvalidUsagef("--otlp-every %d: want 1 or more", f.otlpEvery)
	}
	if f.observers == observersOff {
		return nil, exit.InvalidUsagef("--otlp cannot be combined with --observers off, since tracing observes every message")
	}
	to, err := trace.ParseEndpoint(f.otlp, getenv)
	if err != nil {
		return nil, exit.Usage(fmt.Errorf("--otlp: %w", err))
	}
	return &run.Traces{To: to, Every: f.otlpEvery}, nil
}

// labelOverrides returns the labels that override the profile's. An explicit --set overrides a
// label from the environment.
func (f *runFlags) labelOverrides(p *profile.Profile) map[string]string {
	labels := maps.Clone(f.export.labels)
	maps.DeleteFunc(labels, func(name, _ string) bool {
		_, exists := p.Labels[name]
		return f.servers.overriddenBySet("label", f.sets, "labels."+name+"=") || (exists && f.servers.overriddenBySet("label", f.sets, "labels="))
	})
	return labels
}

// keepPolicy says whether the run leaves its resources on the servers.
func (f *runFlags) keepPolicy() run.Keep {
	if f.keep {
		return run.KeepAll
	}
	return run.KeepFailed
}

// check validates the flags before anything is started.
func (f *runFlags) check() error {
	if f.maxTime < 0 {
		return exit.InvalidUsagef("--max-time %v: want 0 or more", f.maxTime)
	}
	if f.observers != observersOn && f.observers != observersOff {
		return exit.InvalidUsagef("--observers %q: want %s or %s", f.observers, observersOn, observersOff)
	}
	if err := f.upload.check(f.servers.allowHosts); err != nil {
		return err
	}
	if f.ui == "" {
		return nil
	}
	if err := live.CheckAddr(f.ui); err != nil {
		return exit.Usage(fmt.Errorf("--ui %q: %w", f.ui, err))
	}
	return nil
}

// outputDir returns the directory for a run's files, after checking that it is usable.
func (f *runFlags) outputDir(id string, p *profile.Profile) (string, error) {
	out := cmp.Or(f.out, filepath.Join("results", id))
	if err := run.CheckDir(out); err != nil {
		return "", exit.Environment(err)
	}
	return out, f.upload.checkBeforeRun(out, p, f.maxTime)
}

func runProfile(a *app, cmd *cobra.Command, arg string, f *runFlags) error {
	if err := cmp.Or(f.check(), f.instances.check(a.getenv)); err != nil {
		return err
	}
	export, err := a.newExporter(cmd.Context(), &f.export, "run")
	if err != nil {
		return err
	}
	defer export.Close()
	traces, err := f.traceConfig(a.getenv)
	if err != nil {
		return err
	}
	source, err := a.profileLoader().Source(arg, cmd.InOrStdin())
	if err != nil {
		return err
	}
	settings := overridesOf(cmd, f.sets).WithFlags(thresholdSets(f.slos)...)
	settings.URI = f.servers.brokerURI()
	p, err := profileOfRun(a, source, settings, f)
	if err != nil {
		return err
	}
	sets, _ := settings.Settings() // an error was reported with the profile
	id := experiment.NewRunID(time.Now())
	out, err := f.outputDir(id, p)
	if err != nil {
		return err
	}
	warnIfReplacing(a, out)
	panel := a.newPanel(f.quiet || f.json)
	defer panel.Close()
	if f.verbose {
		panel.ShowEverySecond()
	}
	panel.Logf("run %s: %s", id, p.Name)
	if err := a.builder.Build(cmd.Context(), panel, p); err != nil {
		return err
	}
	ui, err := a.openUI(cmd.Context(), f.ui, out, panel)
	if err != nil {
		return err
	}
	servers, stop, err := a.acquireServers(cmd.Context(), f.servers, p, panel)
	if err != nil {
		return ui.finish(nil, experiment.RunError(cmd.Context(), err))
	}
	stopProfile, err := profileCPU(f.cpuProfile)
	if err != nil {
		return errors.Join(ui.finish(nil, err), stop())
	}
	defer stopProfile()
	res, err := run.Run(cmd.Context(), run.Options{
		Profile: p, Servers: servers, RunID: id, Dir: out, Labels: f.labelOverrides(p), Version: buildinfo.Version(), Revision: buildinfo.Revision(),
		Keep: f.keepPolicy(), AllowHosts: f.servers.allowHosts, Unobserved: f.observers == observersOff, MaxTime: f.maxTime,
		Metrics: export.Endpoint(), Traces: traces, Instances: f.instances.runConfig(a.getenv),
		Strict: f.strict, DefaultDrain: !loader.SetsDrainTimeout(source, sets),
		Files: a.files, Log: panel.Log, Progress: panel.Show, Page: ui.livePage(), Simulate: builtin.Advise,
	})
	export.StopServing()
	panel.Close()
	export.Close()
	err = errors.Join(ui.finish(res, experiment.RunError(cmd.Context(), err)), stop())
	if res == nil {
		return err
	}
	next := suggestAfterRun(cmd, arg, p, res, a.ceiling(&seriesFlags{servers: f.servers}, p).NeedsMaxRate())
	err = errors.Join(err, printRun(a.stdout, res, f, suggestSaving(cmd, arg, p, res), next, export.Link([]string{id}, time.Now())))
	return runExit(res, errors.Join(err, f.upload.sendRun(cmd.Context(), res, a.remarkWriter(f.json))))
}

// runExit returns the exit status of a run that has a result. An output error changes the exit code
// only if the run passed.
func runExit(res *result.Result, err error) error {
	if res.Run.ExitCode == result.ExitPass {
		return err
	}
	if res.Verdict == result.Pass && res.Run.ExitCode == result.ExitInvalid {
		return exit.WithWriteError(strictExit(res.Checks), err)
	}
	return exit.WithWriteError(exit.Silent(res.Run.ExitCode), err)
}

// profileOfRun returns the profile of the command run, with its notices printed.
func profileOfRun(a *app, source profile.Source, settings loader.Overrides, f *runFlags) (*profile.Profile, error) {
	p, err := a.profileLoader().ToRun(source, settings, result.CheckThresholdSections)
	if err != nil {
		return nil, err
	}
	a.warnIgnoredShortcuts(settings, p)
	return a.adaptToInstances(source, settings, p, &f.servers, &f.instances)
}

// warnIfReplacing names the finished run in dir, if there is one.
func warnIfReplacing(a *app, dir string) {
	if earlier := run.FinishedRunIn(dir); earlier != "" {
		a.warn("this run will replace %s; to keep that, copy %s before this run ends", earlier, profile.Printable(dir))
	}
}

// profileCPU writes a CPU profile to a file until the returned function is called; without a file
// it does nothing.
func profileCPU(path string) (stop func(), err error) {
	if path == "" {
		return func() {}, nil
	}
	file, err := os.Create(path)
	if err != nil {
		return nil, exit.Environment(fmt.Errorf("--cpuprofile: %w", err))
	}
	if err := pprof.StartCPUProfile(file); err != nil {
		_ = file.Close() // report the profiler's error instead
		return nil, fmt.Errorf("--cpuprofile: %w", err)
	}
	return func() {
		pprof.StopCPUProfile()
		_ = file.Close() // pprof detects a truncated profile
	}, nil
}
