package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/run/instances"
	"spillway/internal/sys/interrupt"
)

type joinFlags struct {
	role, name string
	timeout    time.Duration
	servers    serverFlags
}

func newJoin(a *app) *cobra.Command {
	var f joinFlags
	cmd := &cobra.Command{
		Use:   "join LEAD",
		Short: "Publish or consume for a run that another machine leads",
		Long: `Publish or consume for a run that another machine leads. LEAD is the host:port of a run, search or
sweep that was started with --load-instances or --work-instances, and --listen.

This instance retries until the lead is reachable, does its share of each run, and exits after the
last one. The lead writes the results.

Both sides need the same build of spillway, and the same secret of at least 32 characters in
$SPILLWAY_TOKEN. This instance uses its own broker and database addresses and its own --allow-host,
which also applies to the HTTP endpoint in the profile's effect.url. It checks its servers before
the load starts, and never executes a command that the lead sends.

Exit codes:
  0    the last run finished, whatever its verdict
  2    invalid flags or arguments
  6    the lead is unreachable, rejected this instance, or disconnected
  130  interrupted`,
		Example: `  spillway join lead.test:7070 --role load --uri amqp://user@broker.test/ --allow-host broker.test`,
		Args:    cobra.ExactArgs(1),
		RunE:    func(cmd *cobra.Command, args []string) error { return runJoin(cmd.Context(), a, args[0], &f) },
	}
	flags := cmd.Flags()
	flags.StringVar(&f.role, "role", "", "`role` of this instance: load (publish) or work (consume); required")
	flags.StringVar(&f.name, "name", "", "unique `name` of this instance in the result (default: the host name)")
	durationVar(flags, &f.timeout, "join-timeout", joinTimeout, "how long to keep trying to connect to the lead")
	f.servers.addExternalFlags(flags)
	return cmd
}

func runJoin(ctx context.Context, a *app, lead string, f *joinFlags) error {
	if f.role != instances.RoleLoad && f.role != instances.RoleWork {
		return exit.InvalidUsagef("--role %q: want %s or %s", f.role, instances.RoleLoad, instances.RoleWork)
	}
	if f.timeout <= 0 {
		return exit.InvalidUsagef("--join-timeout %v: want more than 0", f.timeout)
	}
	if err := checkToken(a.getenv); err != nil {
		return err
	}
	if f.name == "" {
		f.name, _ = os.Hostname() // CheckName reports an empty name
	}
	if err := instances.CheckName(f.name); err != nil {
		return exit.Usage(fmt.Errorf("--name (default: the host name): %w", err))
	}
	err := instances.Join(ctx, instances.Options{
		Lead: withJoinPort(lead), Role: f.role, Name: f.name, Token: a.getenv(tokenVariable), Build: buildID(), Timeout: f.timeout, AllowHosts: f.servers.allowHosts,
		ServersFor: func(p *profile.Profile) (instances.Servers, error) { return a.instanceServers(f.servers, p) },
		Logf:       func(format string, args ...any) { fmt.Fprintf(a.stderr, format+"\n", args...) },
	})
	switch {
	case err == nil:
		return nil
	case errors.Is(err, interrupt.ErrInterrupted):
		return exit.Silent(result.ExitInterrupted)
	default:
		return exit.Environment(err)
	}
}

// instanceServers returns this instance's own addresses of the servers.
func (a *app) instanceServers(f serverFlags, p *profile.Profile) (instances.Servers, error) {
	spec, err := a.serverSpec(f, p)
	if err != nil {
		return instances.Servers{}, err
	}
	return instances.Servers{Broker: spec.External.Broker, Postgres: spec.External.Postgres}, spec.CheckExternal()
}

// withJoinPort adds the default port to an address that has none.
func withJoinPort(address string) string {
	if _, _, err := net.SplitHostPort(address); err == nil {
		return address
	}
	return net.JoinHostPort(strings.Trim(address, "[]"), joinPort)
}
