// Package cli implements the command line. It parses flags, calls the packages that do the work, and
// prints their results. The files of a command start with its name.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"spillway/internal/console"
	"spillway/internal/experiment"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/secret"
	"spillway/internal/sys/interrupt"
	"spillway/internal/sys/owned"
	"spillway/internal/sys/walltime"
	"spillway/internal/traffic"
)

// app holds the output streams and environment that all commands share.
type app struct {
	stdout io.Writer
	stderr io.Writer
	getenv func(string) string
	args   []string
	status *console.StatusLine // nil unless stdout is a terminal

	interrupted    <-chan struct{} // closed when the command's context is done; may be nil
	files          traffic.Files   // files that this command's profiles refer to
	builder        experiment.Builder
	reuse          experiment.Reuse
	printedNotices []string // notices and warnings, so that each is printed once
	machineLock    experiment.MachineLock
}

// Run executes one command line and returns the exit code. It prints errors to stderr and never
// calls os.Exit. The first Ctrl-C should cancel ctx with the cause interrupt.ErrInterrupted; see Signals.
func Run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	out := console.NewOutput(stdout, os.Getenv)
	secrets := secretsOf(args)
	status := console.NewStatusLine(stdout, os.Getenv, secrets.Redact)
	ctx = secret.NewContext(ctx, secrets)
	stderr = secrets.Messages(status.Above(stderr))
	a := &app{stdout: secrets.Documents(out), stderr: stderr, getenv: os.Getenv, args: args, status: status, interrupted: ctx.Done(), files: traffic.Files{}}
	ctx = owned.NewContext(ctx, a.reportBackup)
	root := a.newRoot()
	root.SetArgs(withJSONSwitch(root, args))
	err := out.Finish(root.ExecuteContext(ctx))
	if errors.Is(err, interrupt.ErrAborted) {
		return result.ExitInterrupted
	}
	if e, hasCode := errors.AsType[*exit.Error](err); err != nil && (!hasCode || e.Err != nil) {
		fmt.Fprintf(stderr, "spillway: %v\n", err)
	}
	return exit.Code(err)
}

// newPanel starts the display of progress. The caller must close it.
func (a *app) newPanel(quiet bool) *console.Panel {
	return console.NewPanel(console.PanelOptions{Out: a.stdout, Getenv: a.getenv, Status: a.status, Interrupted: a.interrupted, Quiet: quiet})
}

// profileLoader returns the loader of the profiles that the command runs.
func (a *app) profileLoader() *loader.Loader {
	return &loader.Loader{Files: a.files, Interrupted: a.interrupted, Notify: a.printOnce}
}

// secretsOf returns the secrets in the arguments and the environment. A run adds those of its
// profile and its servers.
func secretsOf(args []string) *secret.Set {
	secrets := &secret.Set{}
	secrets.ScanEnvironment(os.Environ())
	for _, arg := range args {
		secrets.Scan("", arg)
	}
	return secrets
}

func (a *app) newRoot() *cobra.Command {
	root := &cobra.Command{
		Use:   "spillway",
		Short: "Load and backpressure benchmark for reliable messaging",
		Long: `spillway is a load and backpressure benchmark for reliable messaging on RabbitMQ, NATS JetStream,
Kafka and Amazon SQS. It sends load through retry queues into a PostgreSQL inbox or your own
service, injects faults, and accounts for every message.

A profile is a YAML file that describes the load, the workers and the faults of a run. A message is
due at its scheduled send time. Its effect is the change that it makes in the database.

Exit codes:
  0    success
  1    internal error: a bug of spillway, such as a crash
  2    invalid flags or profile
  3    a threshold, objective or gate was missed
  4    a guarantee was broken: a message was lost, or an effect is duplicated or missing
  5    the measurement is invalid or undecided
  6    environment error, such as an unreachable server or an unwritable file
  130  interrupted`,
		Example: `  spillway run steady                    # steady load, on local servers
  spillway run outage                    # the same with a database outage
  spillway search steady                 # find the highest sustained rate
  spillway init --framework celery load  # create a profile for your own service`,
		Version:       versionLine(),
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	root.Flags().Bool("version", false, "print the version") // cobra's own would also take -v
	root.SetVersionTemplate("{{.Version}}\n")
	root.SetOut(a.stdout) // before configure: the completion command captures the writer when it is created
	root.SetErr(a.stderr)
	addCommandGroup(root, "Run benchmarks", newRun(a), newDrill(a), newInit(a), newJoin(a))
	addCommandGroup(root, "Find limits and regressions", newSearch(a), newSweep(a), newPlan(a), newCompare(a), newGate(a))
	addCommandGroup(root, "Inspect and export results", newReport(a), newExplain(a), newPush(a), newDashboards(a))
	addCommandGroup(root, "Set up and operate", newProfile(a), newStack(a), newDoctor(a), newRedrive(a))
	root.AddCommand(newVersion(a.stdout), newMan())
	a.configureRoot(root)
	return root
}

// errUnknownCommand is returned for an unknown subcommand.
var errUnknownCommand = errors.New("unknown command")

// configureRoot applies the shared behaviour to all commands: command-line mistakes are usage errors
// with a suggestion, flags can be set in the environment, and a parent command without arguments
// prints its help.
func (a *app) configureRoot(root *cobra.Command) {
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	root.SetFlagErrorFunc(a.flagError)
	root.SetUsageFunc(printUsage)
	a.configureCommand(root)
}

func (a *app) configureCommand(cmd *cobra.Command) {
	for _, child := range cmd.Commands() {
		a.configureCommand(child)
	}
	if cmd.HasSubCommands() {
		if !cmd.Runnable() {
			cmd.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
		}
		cmd.Args = rejectUnknownCommand
		return
	}
	completeFlags(cmd)
	if cmd.Args != nil {
		cmd.Args = usageArgs(cmd.Args)
	}
	run := cmd.RunE
	if run == nil {
		return
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := applyEnvironment(cmd, a.getenv); err != nil {
			return err
		}
		defer a.machineLock.Release()
		defer accountForWallTime(cmd, a.stderr)()
		err := run(cmd, args)
		a.reuse.Finish(exit.Code(err))
		return mentionVariables(cmd, err)
	}
}

// accountForWallTime starts the account of a command, and returns the function that prints it with --verbose.
func accountForWallTime(cmd *cobra.Command, stderr io.Writer) (printAccount func()) {
	ctx, account := walltime.NewContext(cmd.Context())
	cmd.SetContext(ctx)
	return func() {
		verbose, _ := cmd.Flags().GetBool("verbose") // false for a command without that flag
		if summary := account.Summary(); verbose && summary != "" {
			fmt.Fprintln(stderr, summary)
		}
	}
}

// rejectUnknownCommand is the Args check of parent commands, where any argument is an unknown
// subcommand.
func rejectUnknownCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	var names []string
	for _, c := range cmd.Commands() {
		if c.IsAvailableCommand() {
			names = append(names, c.Name())
		}
	}
	advice := fmt.Sprintf("see %q", cmd.CommandPath()+" --help")
	if near := profile.Suggest(args[0], names); near != "" {
		advice = fmt.Sprintf("did you mean %q?", near)
	}
	return exit.Usage(fmt.Errorf("%w %q for %q; %s", errUnknownCommand, args[0], cmd.CommandPath(), advice))
}
