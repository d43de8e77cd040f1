// Package cli is the command line: one file per verb, and the composition root that joins the parts of a run. Nothing
// here decides anything about messages.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"spillway/internal/experiment/load"
	"spillway/internal/input/secret"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/profiles"
)

// app is what every verb gets: where to print, and where the environment comes from.
type app struct {
	stdout io.Writer
	stderr io.Writer
	getenv func(string) string
	status *statusLine // nil unless stdout is a terminal

	interrupted <-chan struct{} // closed at the end of the call's context; nil for never
	files       load.Files      // that the profiles of this call name
	described   []string        // what was said of them
}

// Run executes one command line and returns the exit code. It prints errors on stderr, one sentence each, and never
// calls os.Exit. The context ends with the cause errInterrupted on the first Ctrl-C (see Signals).
func Run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	out := &output{to: stdout}
	secrets := secretsOf(args)
	status := newStatusLine(stdout, os.Getenv, secrets.Redact)
	ctx, stderr = secret.NewContext(ctx, secrets), secrets.Messages(status.above(stderr))
	a := &app{stdout: secrets.Documents(out), stderr: stderr, getenv: os.Getenv, status: status, interrupted: ctx.Done(), files: load.Files{}}
	root := a.newRoot()
	root.SetArgs(args)
	err := out.finish(root.ExecuteContext(ctx))
	if errors.Is(err, errCutShort) {
		return result.ExitInterrupted
	}
	if e, is := errors.AsType[*exitError](err); err != nil && (!is || e.err != nil) {
		fmt.Fprintf(stderr, "spillway: %v\n", err)
	}
	return exitCode(err)
}

// secretsOf returns the secrets in the arguments and the environment. A run adds those of its profile and its servers.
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
		Use:           "spillway",
		Short:         "Load and backpressure benchmark for reliable messaging on RabbitMQ and PostgreSQL",
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	root.SetOut(a.stdout) // before finish: completion scripts go where output goes at that moment
	root.SetErr(a.stderr)
	root.AddCommand(a.newRun(), a.newJoin(), a.newInit(), a.newDrill(), a.newRedrive(), a.newCompare(), a.newGate(), a.newPlan(), a.newSearch(), a.newSweep(), a.newReport(), a.newExplain(), a.newPush(), a.newDashboards(), a.newVersion(), a.newStack(), a.newDoctor(), a.newProfile(), a.newMan())
	a.finish(root)
	return root
}

// errUnknownVerb is returned for a word that is no verb where one was expected.
var errUnknownVerb = errors.New("unknown verb")

// finish gives every verb below root what all have in common: mistakes on the command line are usage errors with a
// suggestion, flags come from the environment too, and a group of verbs alone prints its help.
func (a *app) finish(root *cobra.Command) {
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	root.SetFlagErrorFunc(flagError)
	root.SetUsageTemplate(root.UsageTemplate() + environmentHelp)
	a.finishVerb(root)
}

func (a *app) finishVerb(cmd *cobra.Command) {
	for _, child := range cmd.Commands() {
		a.finishVerb(child)
	}
	if cmd.HasSubCommands() {
		if !cmd.Runnable() {
			cmd.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
		}
		cmd.Args = knownVerb
		return
	}
	if cmd.Args != nil {
		cmd.Args = usageArgs(cmd.Args)
	}
	run := cmd.RunE
	if run == nil {
		return
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := a.applyEnvironment(cmd); err != nil {
			return err
		}
		return nameVariables(cmd, run(cmd, args))
	}
}

// usageArgs marks a wrong number of arguments as a usage error.
func usageArgs(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if err := check(cmd, args); err != nil {
			return usageError(err)
		}
		return nil
	}
}

// knownVerb refuses the arguments of a group of verbs: the first would have been a verb of it.
func knownVerb(cmd *cobra.Command, args []string) error {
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
	return usageError(fmt.Errorf("%w %q for %q; %s", errUnknownVerb, args[0], cmd.CommandPath(), advice))
}

// flagError marks what is wrong with a flag as a usage error, and suggests a flag for one that does not exist.
func flagError(cmd *cobra.Command, err error) error {
	var unknown *pflag.NotExistError
	if !errors.As(err, &unknown) {
		return usageError(err)
	}
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			names = append(names, f.Name)
		}
	})
	if near := profile.Suggest(unknown.GetSpecifiedName(), names); near != "" {
		return usageError(fmt.Errorf("%w; did you mean --%s?", err, near))
	}
	return usageError(fmt.Errorf("%w; see %q", err, cmd.CommandPath()+" --help"))
}

// completeProfiles completes the argument that names a profile: a built-in one, or a file.
func completeProfiles(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return profiles.List(), cobra.ShellCompDirectiveDefault
}
