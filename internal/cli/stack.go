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

	"spillway/internal/console"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/run/serverset"
	"spillway/internal/stack"
)

func newStack(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "stack",
		Short: "Manage local brokers, PostgreSQL and Prometheus",
		Long: `Run real servers on this machine, as child processes on free loopback ports. The default stack is
RabbitMQ, PostgreSQL and Prometheus. NATS JetStream, Kafka and ElasticMQ (for Amazon SQS) are
optional.

"spillway run" starts and stops its own servers. If a stack is already running, it uses that
instead, which saves the startup time.`,
		Example: `  spillway stack setup           # install the servers; the first run also does this
  spillway stack up --detach     # run them in the background for an hour
  eval "$(spillway stack env)"   # export their addresses in this shell
  spillway stack down`,
	}
	cmd.AddCommand(newStackSetup(a), newStackUp(a), newStackDown(a), newStackStatus(a), newStackLogs(a), newStackEnv(a.stdout))
	return cmd
}

func newStackSetup(a *app) *cobra.Command {
	var with []string
	var source string
	cmd := &cobra.Command{
		Use:   "setup",
		Short: "Install the servers into spillway's cache",
		Long: `Install RabbitMQ, PostgreSQL and Prometheus into spillway's cache. Debian packages are downloaded
with apt and unpacked (150 MB to download, 370 MB on disk). This needs no privileges and changes
nothing else on the machine. Servers that are already installed are skipped.

No packages are installed if $SPILLWAY_STACK_ROOT is set, with --source host or compose, or on a
machine without apt.

Kafka and ElasticMQ (for sqs) need Java, which takes another 0.3 GB. Their jars are fetched by
Maven, which must be on PATH.

Exit codes:
  0    the servers are installed
  2    invalid flags or arguments
  6    environment error
  130  interrupted`,
		Example: `  spillway stack setup
  spillway stack setup --with jetstream   # also install a NATS server
  spillway stack setup --with kafka,sqs`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return stackSetup(cmd.Context(), a, source, with) },
	}
	cmd.Flags().StringSliceVar(&with, "with", nil, "also install these optional `servers`: jetstream, kafka, sqs")
	cmd.Flags().StringVar(&source, "source", "", sourceUsage)
	return cmd
}

const (
	sourceUsage = "`source` of local servers: root (Debian packages in spillway's cache), host (programs on PATH) or compose (default: the first usable one)"
	rootUsage   = "`directory` of installed servers to use instead of the cache ($SPILLWAY_STACK_ROOT)"
)

func stackSetup(ctx context.Context, a *app, source string, with []string) error {
	if err := errors.Join(serverset.CheckSource(source), checkServices("--with", with)); err != nil {
		return exit.Usage(err)
	}
	o := stack.Options{Root: a.getenv("SPILLWAY_STACK_ROOT"), Source: stack.Source(source), Progress: a.stderr}
	o.Services = with
	o.OptionalPrometheus = !slices.Contains(with, stack.Prometheus)
	if o.Root == "" { // a custom root needs only the servers of --with; the cache also gets the default ones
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
		return exit.Silent(result.ExitInterrupted)
	case err != nil:
		return exit.Environment(err)
	}
	fmt.Fprintf(a.stdout, "server source %s\n", picked)
	return nil
}

type stackFlags struct {
	stack      stack.Options
	source     string
	ttl        time.Duration
	detach     bool
	asJSON     bool
	supervisor bool   // print one status line for the parent process
	parentPipe bool   // exit when standard input closes
	socket     string // control socket; "" for the default
}

func newStackUp(a *app) *cobra.Command {
	var f stackFlags
	cmd := &cobra.Command{
		Use:   "up",
		Short: "Start the servers, in the foreground or with --detach",
		Long: `Start the servers and keep them running until Ctrl-C, or in the background with --detach. Their data
is removed when they stop.

Exit codes:
  0    the servers were started (--detach), or stopped normally
  2    invalid flags or arguments
  6    environment error, or a server of the running stack has died
  130  interrupted during startup`,
		Example: `  spillway stack up
  spillway stack up --detach --ttl 4h
  spillway stack up --nodes 3          # a RabbitMQ cluster
  spillway stack up --nodes 3 --services jetstream,postgres
  spillway stack up --source host      # programs on PATH
  spillway stack up --source compose   # containers`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return stackUp(cmd.Context(), a, f) },
	}
	flags := cmd.Flags()
	flags.BoolVar(&f.detach, "detach", false, "return once the servers are ready and leave them running in the background")
	durationVar(flags, &f.ttl, "ttl", 0, "stop the servers after this time (default: never, or 1h with --detach)")
	flags.StringVar(&f.source, "source", "", sourceUsage)
	flags.StringVar(&f.stack.Root, "root", a.getenv("SPILLWAY_STACK_ROOT"), rootUsage)
	flags.IntVar(&f.stack.Nodes, "nodes", 1, fmt.Sprintf("number of RabbitMQ, JetStream or Kafka nodes, up to %d; compose supports only 1", stack.MaxNodes))
	flags.BoolVar(&f.stack.Fsync, "fsync", false, "make JetStream and Kafka sync a message to disk before confirming it, as RabbitMQ does")
	flags.StringSliceVar(&f.stack.Services, "services", nil,
		"comma-separated `servers` to start: rabbitmq, jetstream, kafka, sqs, postgres, prometheus (default: rabbitmq, postgres, prometheus)")
	flags.BoolVar(&f.asJSON, "json", false, "print the state as JSON, including credentials")
	flags.BoolVar(&f.supervisor, "supervisor", false, "")
	flags.BoolVar(&f.parentPipe, "lifeline", false, "")
	flags.StringVar(&f.socket, "socket", "", "")
	for _, internal := range []string{"supervisor", "lifeline", "socket"} {
		_ = flags.MarkHidden(internal) // fails only for an unknown flag
	}
	return cmd
}

// detachedTTL is the default of --ttl with --detach, so that a forgotten stack eventually stops.
const detachedTTL = time.Hour

func stackUp(ctx context.Context, a *app, f stackFlags) error {
	if err := checkStackFlags(f); err != nil {
		return exit.Usage(err)
	}
	f.stack.Source = stack.Source(f.source)
	f.stack.Progress = a.stderr
	if f.detach {
		return stackDetach(ctx, a, f)
	}
	return stackSupervise(ctx, a, f)
}

func checkStackFlags(f stackFlags) error {
	if err := serverset.CheckSource(f.source); err != nil {
		return err
	}
	if f.ttl < 0 {
		return fmt.Errorf("%w: --ttl %v: want 0 or more", exit.ErrUsage, f.ttl)
	}
	if f.stack.Nodes < 1 || f.stack.Nodes > stack.MaxNodes {
		return fmt.Errorf("%w: --nodes %d: want 1 to %d", exit.ErrUsage, f.stack.Nodes, stack.MaxNodes)
	}
	if err := checkServices("--services", f.stack.Services); err != nil {
		return err
	}
	if f.stack.Nodes > 1 && !stack.SupportsCluster(f.stack.Services) {
		return fmt.Errorf("%w: --nodes %d: %s cannot be clustered; only rabbitmq, jetstream and kafka can",
			exit.ErrUsage, f.stack.Nodes, strings.Join(f.stack.Services, ", "))
	}
	return nil
}

func checkServices(flag string, services []string) error {
	for _, s := range services {
		if !slices.Contains(stack.AllServices(), s) {
			return fmt.Errorf("%w: %s %q: want one or more of %s", exit.ErrUsage, flag, s, strings.Join(stack.AllServices(), ", "))
		}
	}
	return nil
}

// stackDetach starts a supervisor, the process that runs the servers, in the background, unless a
// stack is already running.
func stackDetach(ctx context.Context, a *app, f stackFlags) error {
	if f.ttl == 0 {
		f.ttl = detachedTTL
	}
	if err := f.stack.CheckRoot(); err != nil {
		return exit.Environment(err)
	}
	remote, up, err := stack.Attach(ctx)
	if err != nil {
		return exit.Environment(err)
	}
	if up {
		fmt.Fprintln(a.stderr, "a stack is already running")
		return stackShow(ctx, a, remote, f.asJSON, f.asJSON)
	}
	state, err := stack.Detach(ctx, stack.SuperviseOptions{Stack: f.stack, TTL: f.ttl})
	if err != nil {
		return exit.Environment(err)
	}
	return printState(a.stdout, state, f.asJSON, f.asJSON)
}

// stackSupervise runs the supervisor, in the foreground or as the child of --detach.
func stackSupervise(ctx context.Context, a *app, f stackFlags) error {
	o := stack.SuperviseOptions{Stack: f.stack, TTL: f.ttl, Socket: f.socket}
	if f.parentPipe {
		o.ParentPipe = os.Stdin
	}
	ready := false
	o.Ready = func(s stack.State) {
		ready = true
		_ = stackReady(a, s, f) // an output error must not stop the servers
	}
	err := stack.Supervise(ctx, o)
	if err != nil && f.supervisor && !ready {
		_ = stack.WriteReport(a.stdout, stack.State{}, err) // best effort: if the parent process has gone, nobody is left to tell
	}
	switch {
	case err == nil:
		return nil
	case !ready && ctx.Err() != nil: // Ctrl-C is the normal way to stop, but not during startup
		return exit.Silent(result.ExitInterrupted)
	default:
		return exit.Environment(err)
	}
}

func stackReady(a *app, s stack.State, f stackFlags) error {
	if f.supervisor {
		return stack.WriteReport(console.Unredacted(a.stdout), s, nil)
	}
	if err := printState(a.stdout, s, f.asJSON, f.asJSON); err != nil {
		return err
	}
	_, err := fmt.Fprintln(a.stderr, "Ctrl-C stops the servers and removes their data")
	return err
}

func newStackDown(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "down",
		Short: "Stop the running stack and remove its data",
		Long: `Stop the running stack and remove its data. If none is running, remove the containers that a killed
spillway left behind.

Exit codes:
  0    the stack was stopped, or none was running
  6    environment error`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			remote, up, err := stack.Attach(cmd.Context())
			switch {
			case err != nil:
				return exit.Environment(err)
			case !up:
				return stackDownLeftovers(cmd.Context(), a.stdout)
			}
			if err := remote.Down(cmd.Context()); err != nil {
				return exit.Environment(err)
			}
			fmt.Fprintln(a.stdout, "the stack is down")
			return nil
		},
	}
}

// stackDownLeftovers removes the containers of a killed spillway. Unlike child processes, they
// outlive it.
func stackDownLeftovers(ctx context.Context, w io.Writer) error {
	projects, err := stack.TakeDownLeftovers(ctx)
	if projects > 0 {
		fmt.Fprintf(w, "removed the containers of a killed spillway process; compose projects: %d\n", projects)
	}
	if err != nil {
		return exit.Environment(err)
	}
	fmt.Fprintln(w, "no stack is running")
	return nil
}

func newStackStatus(a *app) *cobra.Command {
	var showSecrets, asJSON bool
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the running stack's addresses, versions, processes and uptime",
		Long: `Show the running stack's addresses, versions, processes and uptime. Passwords are masked unless you
give --show-secrets.

Exit codes:
  0    success
  6    no stack is running, it is unreachable, or one of its servers has died`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			remote, err := attachStack(cmd.Context())
			if err != nil {
				return err
			}
			return stackShow(cmd.Context(), a, remote, asJSON, showSecrets)
		},
	}
	cmd.Flags().BoolVar(&showSecrets, "show-secrets", false, "show passwords")
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the state as JSON")
	return cmd
}

var errNoStack = errors.New("no stack is running; start one with: spillway stack up --detach")

// attachStack returns the running stack, or an environment error if there is none.
func attachStack(ctx context.Context) (*stack.Remote, error) {
	remote, up, err := stack.Attach(ctx)
	if err != nil {
		return nil, exit.Environment(err)
	}
	if !up {
		return nil, exit.Environment(errNoStack)
	}
	return remote, nil
}

func stackShow(ctx context.Context, a *app, remote *stack.Remote, asJSON, showSecrets bool) error {
	state, err := remote.State(ctx)
	if err != nil {
		return exit.Environment(err)
	}
	err = printState(a.stdout, state, asJSON, showSecrets)
	if deaths := stack.Deaths(state.Services); len(deaths) > 0 {
		return exit.Environment(fmt.Errorf("%w: %v; %s", errServerDied, deaths[0], stack.DeathRemedy(deaths[0].Service)))
	}
	return err
}

var errServerDied = errors.New("the stack is broken")

func printState(w io.Writer, s stack.State, asJSON, showSecrets bool) error {
	if !showSecrets {
		s.Addresses = s.Addresses.Redacted()
	}
	w = console.Unredacted(w)
	if asJSON {
		return printJSON(w, s)
	}
	return printStateText(w, s, time.Now())
}
