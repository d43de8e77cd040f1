package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"spillway/internal/result"
	"spillway/internal/stack"
)

func (a *app) newStack() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "stack",
		Short: "Run RabbitMQ, PostgreSQL and Prometheus on this machine",
		Long: `Run real servers on this machine: RabbitMQ, PostgreSQL and Prometheus as child processes on free loopback ports, and NATS
JetStream, Kafka or ElasticMQ (for Amazon SQS) where they are asked for.

"run" starts its own and stops them again; a stack that is up already is used instead, which saves the start.`,
		Example: `  spillway stack setup               # installs the servers; the first run does that, too
  spillway stack up --detach         # servers in the background, for an hour
  eval "$(spillway stack env)"       # their addresses, for this shell
  spillway stack down`,
	}
	cmd.AddCommand(a.newStackSetup(), a.newStackUp(), a.newStackDown(), a.newStackStatus(), a.newStackLogs(), a.newStackEnv())
	return cmd
}

func (a *app) newStackSetup() *cobra.Command {
	var with []string
	var source string
	cmd := &cobra.Command{
		Use:   "setup",
		Short: "Install the servers into spillway's cache, unless they are there",
		Long: `Install RabbitMQ, PostgreSQL and Prometheus into spillway's cache: Debian's packages are downloaded with apt and unpacked
(150 MB of download, 370 MB on disk). This needs no privileges and changes nothing else on the machine. What is there already
is left alone, so a second call is quick.

No packages are installed where $SPILLWAY_STACK_ROOT names a root, with --source host or compose, or on a machine without apt.

Kafka and ElasticMQ, for sqs, run on Java, which takes 0.3 GB more. Their jars are fetched by Maven, which must be on PATH.`,
		Example: "  spillway stack setup\n  spillway stack setup --with jetstream   # a NATS server, too\n  spillway stack setup --with kafka,sqs",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return a.stackSetup(cmd.Context(), source, with) },
	}
	cmd.Flags().StringSliceVar(&with, "with", nil, "add servers that few need: jetstream, kafka, sqs")
	cmd.Flags().StringVar(&source, "source", "", sourceUsage)
	return cmd
}

const (
	sourceUsage = "where spillway's own servers come from: root (Debian's packages in its cache), host (programs on PATH) or compose; default: the first that is usable"
	rootUsage   = "directory of installed servers, in place of the one in the cache ($SPILLWAY_STACK_ROOT)"
)

func (a *app) stackSetup(ctx context.Context, source string, with []string) error {
	if err := errors.Join(checkSource(source), checkServices("--with", with)); err != nil {
		return usageError(err)
	}
	o := stack.Options{Root: a.getenv("SPILLWAY_STACK_ROOT"), Source: stack.Source(source), Progress: a.stderr}
	if o.Services = with; o.Root == "" { // a root that is named need only have what is asked for
		o.Services = slices.DeleteFunc(stack.AllServices(), func(s string) bool {
			return !slices.Contains(with, s) && !slices.Contains(stack.DefaultServices(), s)
		})
	}
	picked, err := stack.Pick(ctx, o)
	if err == nil {
		o.Source = picked.Source
		err = stack.Install(ctx, o)
	}
	switch {
	case ctx.Err() != nil:
		return exitWith(result.ExitInterrupted)
	case err != nil:
		return environmentError(err)
	}
	fmt.Fprintf(a.stdout, "servers: %s\n", picked)
	return nil
}

type stackFlags struct {
	stack      stack.Options
	source     string
	ttl        time.Duration
	detach     bool
	asJSON     bool
	supervisor bool   // print one line for the program that started this one
	lifeline   bool   // end with standard input
	socket     string // control socket; empty for the usual one
}

func (a *app) newStackUp() *cobra.Command {
	var f stackFlags
	cmd := &cobra.Command{
		Use:   "up",
		Short: "Start the servers and hold them until Ctrl-C, or in the background with --detach",
		Example: `  spillway stack up
  spillway stack up --detach --ttl 4h
  spillway stack up --nodes 3           # a cluster of RabbitMQ
  spillway stack up --nodes 3 --services jetstream,postgres
  spillway stack up --source host       # programs on PATH
  spillway stack up --source compose    # containers`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.stackUp(cmd.Context(), f) },
	}
	flags := cmd.Flags()
	flags.BoolVar(&f.detach, "detach", false, "return when all is up and leave the servers to a supervisor")
	durationVar(flags, &f.ttl, "ttl", 0, "end after this time; 0 means never, but an hour with --detach")
	flags.StringVar(&f.source, "source", "", sourceUsage)
	flags.StringVar(&f.stack.Root, "root", a.getenv("SPILLWAY_STACK_ROOT"), rootUsage)
	flags.IntVar(&f.stack.Nodes, "nodes", 1, fmt.Sprintf("nodes of RabbitMQ, JetStream and Kafka, up to %d; several form a cluster (not with compose)", stack.MaxNodes))
	flags.BoolVar(&f.stack.Fsync, "fsync", false, "JetStream and Kafka write a message to disk before they confirm it, as RabbitMQ does")
	flags.StringSliceVar(&f.stack.Services, "services", nil, "rabbitmq, jetstream, kafka, sqs, postgres, prometheus; default: rabbitmq, postgres, prometheus")
	flags.BoolVar(&f.asJSON, "json", false, "print the state as JSON, credentials included")
	flags.BoolVar(&f.supervisor, "supervisor", false, "")
	flags.BoolVar(&f.lifeline, "lifeline", false, "")
	flags.StringVar(&f.socket, "socket", "", "")
	for _, internal := range []string{"supervisor", "lifeline", "socket"} {
		_ = flags.MarkHidden(internal) // fails only for an unknown flag
	}
	return cmd
}

// detachedTTL keeps a forgotten stack from running for ever.
const detachedTTL = time.Hour

func (a *app) stackUp(ctx context.Context, f stackFlags) error {
	if err := checkStackFlags(f); err != nil {
		return usageError(err)
	}
	f.stack.Source = stack.Source(f.source)
	f.stack.Progress = a.stderr
	if f.detach {
		return a.stackDetach(ctx, f)
	}
	return a.stackHold(ctx, f)
}

var errFlag = errors.New("bad flag")

// checkSource refuses a --source that is none.
func checkSource(source string) error {
	switch stack.Source(source) {
	case stack.SourceAuto, stack.SourceRoot, stack.SourceHost, stack.SourceCompose:
		return nil
	default:
		return fmt.Errorf("%w: --source %q: want root, host or compose", errFlag, source)
	}
}

func checkStackFlags(f stackFlags) error {
	if err := checkSource(f.source); err != nil {
		return err
	}
	if f.ttl < 0 {
		return fmt.Errorf("%w: --ttl %v: want 0 or more", errFlag, f.ttl)
	}
	if f.stack.Nodes < 1 || f.stack.Nodes > stack.MaxNodes {
		return fmt.Errorf("%w: --nodes %d: want 1 to %d", errFlag, f.stack.Nodes, stack.MaxNodes)
	}
	if err := checkServices("--services", f.stack.Services); err != nil {
		return err
	}
	if f.stack.Nodes > 1 && !stack.HasClusterOf(f.stack.Services) {
		return fmt.Errorf("%w: --nodes %d: %s has one node here; only rabbitmq, jetstream and kafka can have several", errFlag, f.stack.Nodes, strings.Join(f.stack.Services, ", "))
	}
	return nil
}

func checkServices(flag string, services []string) error {
	for _, s := range services {
		if !slices.Contains(stack.AllServices(), s) {
			return fmt.Errorf("%w: %s %q: want some of %s", errFlag, flag, s, strings.Join(stack.AllServices(), ", "))
		}
	}
	return nil
}

// stackDetach starts a supervisor; a stack that is up already is as good.
func (a *app) stackDetach(ctx context.Context, f stackFlags) error {
	if f.ttl == 0 {
		f.ttl = detachedTTL
	}
	if err := f.stack.CheckRoot(); err != nil {
		return environmentError(err)
	}
	remote, up, err := stack.Attach(ctx)
	if err != nil {
		return environmentError(err)
	}
	if up {
		fmt.Fprintln(a.stderr, "a stack is up already")
		return a.stackShow(ctx, remote, f.asJSON, f.asJSON)
	}
	state, err := stack.Detach(ctx, stack.SuperviseOptions{Stack: f.stack, TTL: f.ttl})
	if err != nil {
		return environmentError(err)
	}
	return printState(a.stdout, state, f.asJSON, f.asJSON)
}

// stackHold is the supervisor, in the foreground or behind --detach.
func (a *app) stackHold(ctx context.Context, f stackFlags) error {
	o := stack.SuperviseOptions{Stack: f.stack, TTL: f.ttl, Socket: f.socket}
	if f.lifeline {
		o.Lifeline = os.Stdin
	}
	ready := false
	o.Ready = func(s stack.State) {
		ready = true
		_ = a.stackReady(s, f) // a reader that has gone does not stop the servers
	}
	err := stack.Supervise(ctx, o)
	if err != nil && f.supervisor && !ready {
		_ = stack.Report(a.stdout, stack.State{}, err) // as above
	}
	switch {
	case err == nil:
		return nil
	case !ready && ctx.Err() != nil: // Ctrl-C is how a stack that is up ends, but not how one comes up
		return exitWith(result.ExitInterrupted)
	default:
		return environmentError(err)
	}
}

func (a *app) stackReady(s stack.State, f stackFlags) error {
	if f.supervisor {
		return stack.Report(unredacted(a.stdout), s, nil)
	}
	if err := printState(a.stdout, s, f.asJSON, f.asJSON); err != nil {
		return err
	}
	_, err := fmt.Fprintln(a.stderr, "Ctrl-C stops the servers and removes their data")
	return err
}

func (a *app) newStackDown() *cobra.Command {
	return &cobra.Command{
		Use:   "down",
		Short: "Stop the stack that is up and remove its data",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			remote, up, err := stack.Attach(cmd.Context())
			switch {
			case err != nil:
				return environmentError(err)
			case !up:
				return a.stackDownLeftovers(cmd.Context())
			}
			if err := remote.Down(cmd.Context()); err != nil {
				return environmentError(err)
			}
			fmt.Fprintln(a.stdout, "the stack is down")
			return nil
		},
	}
}

// stackDownLeftovers ends the containers of a spillway that was killed: they outlive it, as children do not.
func (a *app) stackDownLeftovers(ctx context.Context) error {
	projects, err := stack.TakeDownLeftovers(ctx)
	if projects > 0 {
		fmt.Fprintf(a.stdout, "containers of a spillway that was killed are taken down; compose projects: %d\n", projects)
	}
	if err != nil {
		return environmentError(err)
	}
	fmt.Fprintln(a.stdout, "no stack is up")
	return nil
}

func (a *app) newStackStatus() *cobra.Command {
	var secrets, asJSON bool
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show what is up: addresses, versions, processes, age",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			remote, err := attached(cmd.Context())
			if err != nil {
				return err
			}
			return a.stackShow(cmd.Context(), remote, asJSON, secrets)
		},
	}
	cmd.Flags().BoolVar(&secrets, "show-secrets", false, "show passwords")
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return cmd
}

var errNoStack = errors.New("no stack is up; start one with: spillway stack up --detach")

// attached finds the stack that is up; its absence is an error of the environment.
func attached(ctx context.Context) (*stack.Remote, error) {
	remote, up, err := stack.Attach(ctx)
	if err != nil {
		return nil, environmentError(err)
	}
	if !up {
		return nil, environmentError(errNoStack)
	}
	return remote, nil
}

func (a *app) stackShow(ctx context.Context, remote *stack.Remote, asJSON, secrets bool) error {
	state, err := remote.State(ctx)
	if err != nil {
		return environmentError(err)
	}
	return printState(a.stdout, state, asJSON, secrets)
}

func printState(w io.Writer, s stack.State, asJSON, secrets bool) error {
	if !secrets {
		s.Addresses = s.Addresses.Redacted()
	}
	w = unredacted(w)
	if asJSON {
		return printJSON(w, s)
	}
	return printStateText(w, s, time.Now())
}
