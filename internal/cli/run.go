package cli

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime/pprof"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"spillway/internal/experiment"
	"spillway/internal/measure/trace"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/ui/live"
)

type runFlags struct {
	servers serverFlags
	sets    []string
	export  exportFlags
	out     string
	keep    bool
	maxTime time.Duration
	quiet   bool
	cpu     string // where a CPU profile of the run goes
	observe string // whether anything hears of the messages
	ui      string // where the live page is served; "" is nowhere
	otlp    string // where traces go; "" is nowhere
	every   int64  // one message in so many has one

	instances instanceFlags
	upload    uploadFlag
}

// Values of --observers.
const (
	observersOn  = "on"
	observersOff = "off"
)

// shortcuts are the flags that stand for a key of the profile; the letters are those that users of RabbitMQ's own tools
// know.
var shortcuts = []struct{ name, short, path, usage string }{
	{"broker", "", "broker", "what messages go through: rabbitmq, jetstream, kafka or sqs; default: the broker of --uri"},
	{"rate", "r", "load.rate", "total offered rate, messages per second"},
	{"duration", "z", "load.duration", "measured load: 30 or 30s"},
	{"size", "s", "load.size", "body size in bytes"},
	{"confirm-window", "c", "load.confirm_window", "unconfirmed messages per publisher"},
	{"workers", "y", "workers.count", "workers, each with a connection of its own"},
	{"prefetch", "q", "workers.prefetch", "unacked deliveries per worker"},
}

func (a *app) newRun() *cobra.Command {
	var f runFlags
	cmd := &cobra.Command{
		Use:   "run PROFILE",
		Short: "Run one experiment and say what came of every message",
		Long: `Run one experiment: a profile's load through a retry topology into a PostgreSQL inbox, with its faults, and
then account for every message.

PROFILE is a file or the name of a built-in profile (see "spillway profile list"). Without --uri and --postgres real
servers are started on this machine and stopped again. Ctrl-C stops the offering, drains, audits and saves; a second one
aborts.

Exit codes: 0 pass, 2 usage or profile, 3 threshold missed, 4 guarantee broken, 5 measurement invalid, 6 environment,
130 interrupted.`,
		Example: `  spillway run steady
  spillway run profiles/outage.yaml -o results/outage
  spillway run steady -r 500 -z 10s --set workers.breaker.enabled=true
  spillway run steady --broker jetstream
  spillway run steady --uri amqp://user@broker.test:5672/ --allow-host broker.test
  spillway run steady --uri nats://user@localhost:4222   # the address says which broker it is`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: completeProfiles,
		RunE:              func(cmd *cobra.Command, args []string) error { return a.run(cmd, args[0], &f) },
	}
	flags := cmd.Flags()
	for _, s := range shortcuts {
		flags.StringP(s.name, s.short, "", s.usage+" ("+s.path+")")
	}
	addSetFlag(cmd, &f.sets)
	flags.StringVarP(&f.out, "out", "o", "", "folder for the run's files (default results/<run-id>)")
	flags.BoolVar(&f.keep, "keep", false, "leave the run's virtual host and schema on the servers")
	durationVar(flags, &f.maxTime, "max-time", 0, "end the offering after this time; a run cut short is invalid")
	flags.StringVar(&f.cpu, "cpuprofile", "", "write a CPU profile of this process to a file, for go tool pprof")
	flags.StringVar(&f.observe, "observers", observersOn, "off: no ledger, histograms or metrics hear of the messages, to see what they cost; the run is invalid")
	flags.BoolVar(&f.quiet, "quiet", false, "no progress, only the summary")
	flags.StringVar(&f.ui, "ui", "", "show the run in a browser while it goes on: at a free port of this machine, or at --ui=HOST:PORT; off when $CI is set")
	flags.Lookup("ui").NoOptDefVal = live.DefaultAddr
	flags.StringVar(&f.otlp, "otlp", "", "send traces of messages to this receiver of OpenTelemetry, such as http://127.0.0.1:4318; secrets in $OTEL_EXPORTER_OTLP_HEADERS")
	flags.Int64Var(&f.every, "otlp-every", 100, "one message in so many has a trace, beside the slowest, the parked and the lost")
	f.instances.register(flags)
	f.upload.register(flags)
	f.export.register(flags)
	f.servers.register(flags, a.getenv)
	return cmd
}

// traces returns where traces go; nil for nowhere.
func (f *runFlags) traces(getenv func(string) string) (*experiment.Traces, error) {
	if f.otlp == "" {
		return nil, nil //nolint:nilnil // without traces there is nothing to say
	}
	if f.every < 1 {
		return nil, usageError(fmt.Errorf("%w: --otlp-every %d: want 1 or more", errFlag, f.every))
	}
	if f.observe == observersOff {
		return nil, usageError(fmt.Errorf("%w: --otlp hears of every message, and --observers off lets nobody hear; leave one out", errFlag))
	}
	to, err := trace.ParseEndpoint(f.otlp, getenv)
	if err != nil {
		return nil, usageError(fmt.Errorf("--otlp: %w", err))
	}
	return &experiment.Traces{To: to, Every: f.every}, nil
}

// givenLabels returns those that win over the profile's. One from the environment gives way to a setting that was typed.
func (f *runFlags) givenLabels(p *profile.Profile) map[string]string {
	labels := maps.Clone(f.export.labels)
	maps.DeleteFunc(labels, func(name, _ string) bool {
		_, there := p.Labels[name]
		return f.servers.overruled("label", f.sets, "labels."+name+"=") || there && f.servers.overruled("label", f.sets, "labels=")
	})
	return labels
}

// keepOf says after which runs what they made stays: after all with --keep.
func keepOf(all bool, otherwise experiment.Keep) experiment.Keep {
	if all {
		return experiment.KeepAll
	}
	return otherwise
}

// check refuses what the flags cannot mean, before anything is started.
func (f *runFlags) check() error {
	if f.maxTime < 0 {
		return usageError(fmt.Errorf("%w: --max-time %v: want 0 or more", errFlag, f.maxTime))
	}
	if f.observe != observersOn && f.observe != observersOff {
		return usageError(fmt.Errorf("%w: --observers %q: want %s or %s", errFlag, f.observe, observersOn, observersOff))
	}
	if err := f.upload.check(f.servers.allowHosts); err != nil {
		return err
	}
	if f.ui == "" {
		return nil
	}
	if err := live.CheckAddr(f.ui); err != nil {
		return usageError(fmt.Errorf("--ui %q: %w", f.ui, err))
	}
	return nil
}

// folder returns where the files of a run go, if they can.
func (f *runFlags) folder(id string, p *profile.Profile) (string, error) {
	out := cmp.Or(f.out, filepath.Join("results", id))
	if err := experiment.CheckFolder(out); err != nil {
		return "", environmentError(err)
	}
	return out, f.upload.fits(out, p, f.maxTime)
}

func (a *app) run(cmd *cobra.Command, arg string, f *runFlags) error {
	if err := cmp.Or(f.check(), f.instances.check(a.getenv)); err != nil {
		return err
	}
	export, err := a.newExporter(cmd.Context(), &f.export, "run")
	if err != nil {
		return err
	}
	defer export.close()
	traces, err := f.traces(a.getenv)
	if err != nil {
		return err
	}
	source, err := a.profileSource(arg, cmd.InOrStdin())
	if err != nil {
		return err
	}
	settings := overridesOf(cmd, f.sets)
	settings.servers = &f.servers
	p, err := a.profileToRun(source, settings)
	if err == nil {
		p, err = a.forInstances(source, settings, p, f)
	}
	if err != nil {
		return err
	}
	id := newRunID(time.Now())
	out, err := f.folder(id, p)
	if err != nil {
		return err
	}
	panel := a.newPanel(f.quiet)
	defer panel.close()
	panel.say("run %s: %s", id, p.Name)
	ui, err := a.openUI(cmd.Context(), f.ui, out, panel)
	if err != nil {
		return err
	}
	servers, stop, err := a.servers(cmd.Context(), f.servers, p, panel)
	if err != nil {
		return ui.finish(nil, runError(cmd.Context(), err))
	}
	stopProfile, err := profileCPU(f.cpu)
	if err != nil {
		return errors.Join(ui.finish(nil, err), stop())
	}
	defer stopProfile()
	res, err := experiment.Run(cmd.Context(), experiment.Options{
		Profile: p, Servers: servers, RunID: id, Dir: out, Labels: f.givenLabels(p), Version: version, Revision: revision(),
		Keep: keepOf(f.keep, experiment.KeepFailed), AllowHosts: f.servers.allowHosts, Unobserved: f.observe == observersOff, Metrics: export.endpoint, Traces: traces, MaxTime: f.maxTime,
		Instances: f.instances.config(a.getenv),
		Files:     a.files, Log: panel, Progress: panel.show, Page: ui.shown(),
	})
	export.stopServing()
	panel.close()
	export.close()
	err = errors.Join(ui.finish(res, runError(cmd.Context(), err)), stop())
	if res == nil {
		return err
	}
	err = errors.Join(err, result.Summary(a.stdout, res))
	export.printLink(a.stdout, []string{id}, time.Now())
	return endOf(res, errors.Join(err, f.upload.send(cmd.Context(), res, a.stdout)))
}

// endOf returns how a call ends that has a result. What went wrong with its files changes the exit code of a pass alone.
func endOf(res *result.Result, err error) error {
	if res.Run.ExitCode == result.ExitPass {
		return err
	}
	return withWriteError(exitWith(res.Run.ExitCode), err)
}

// runError gives the error of a run that has no result its exit code. What fails before the load after Ctrl-C does so
// because of it.
func runError(ctx context.Context, err error) error {
	early := errors.Is(err, experiment.ErrEnvironment) || exitCode(err) == result.ExitEnvironment
	switch {
	case err == nil:
		return nil
	case early && errors.Is(context.Cause(ctx), errInterrupted):
		return &exitError{result.ExitInterrupted, errInterruptedEarly}
	case early, errors.Is(err, experiment.ErrUnsaved):
		return environmentError(err)
	default:
		return err
	}
}

var errInterruptedEarly = errors.New("interrupted before the load began; nothing was measured")

// overridesOf returns the settings over the profile. Shortcut flags win over --set, which wins over the environment.
func overridesOf(cmd *cobra.Command, sets []string) overrides {
	o := overrides{sets: sets}
	for _, s := range shortcuts {
		flag := cmd.Flags().Lookup(s.name)
		value := flag.Value.String()
		switch variable := variableFrom(flag); {
		case variable != "":
			o.environment = append(o.environment, profile.Set{Path: s.path, Value: value, Words: variable + "=" + value})
		case flag.Changed:
			o.flags = append(o.flags, profile.Set{Path: s.path, Value: value, Words: "--" + s.name + " " + value})
		}
	}
	return o
}

// runIDBytes of chance keep two runs of one second apart.
const runIDBytes = 2

// newRunID returns an id that sorts by time and fits into names of vhosts, schemas and files.
func newRunID(now time.Time) string {
	var chance [runIDBytes]byte
	_, _ = rand.Read(chance[:]) // never fails, see crypto/rand
	return strings.ToLower(now.UTC().Format("20060102t150405")) + "-" + hex.EncodeToString(chance[:])
}

// profileCPU writes a CPU profile to a file until the returned function is called; without a file it does nothing.
func profileCPU(path string) (stop func(), err error) {
	if path == "" {
		return func() {}, nil
	}
	file, err := os.Create(path)
	if err != nil {
		return nil, usageError(fmt.Errorf("--cpuprofile: %w", err))
	}
	if err := pprof.StartCPUProfile(file); err != nil {
		_ = file.Close() // the error that matters is the profile's
		return nil, fmt.Errorf("--cpuprofile: %w", err)
	}
	return func() {
		pprof.StopCPUProfile()
		_ = file.Close() // a profile cut short is seen by its reader
	}, nil
}
