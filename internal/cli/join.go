package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"github.com/spf13/cobra"

	"spillway/internal/experiment/instances"
	"spillway/internal/profile"
	"spillway/internal/result"
)

type joinFlags struct {
	role, name string
	patience   time.Duration
	servers    serverFlags
}

func (a *app) newJoin() *cobra.Command {
	var f joinFlags
	cmd := &cobra.Command{
		Use:   "join LEAD",
		Short: "Publish or work for a run that another machine leads",
		Long: `Publish or work for a run that another machine leads.

LEAD is host:port of "spillway run --load-instances N --work-instances M --listen ...", or of a search or sweep with these flags.
This instance calls until the lead is there, does its share of each run, and ends after the last. The results are with the lead.

Both need the same secret of 32 characters or more in $SPILLWAY_TOKEN, and the same build of spillway. This instance has its own
addresses of broker and database, and its own --allow-host, which also applies to effect.url. It checks its servers before the load,
and runs no command that the lead sends.

Exit codes: 0 the last run is over, whatever its verdict, 2 usage, 6 no lead, refused, or the lead is gone, 130 interrupted.`,
		Example: `  spillway join lead.test:7070 --role load --uri amqp://user@broker.test:5672/ --allow-host broker.test`,
		Args:    cobra.ExactArgs(1),
		RunE:    func(cmd *cobra.Command, args []string) error { return a.join(cmd.Context(), args[0], &f) },
	}
	flags := cmd.Flags()
	flags.StringVar(&f.role, "role", "", "load: publish; work: consume; required")
	flags.StringVar(&f.name, "name", "", "name in the result, of no other instance of the run (default: the machine's)")
	durationVar(flags, &f.patience, "join-timeout", joinTimeout, "how long to call until the lead is there")
	f.servers.registerGiven(flags)
	return cmd
}

func (a *app) join(ctx context.Context, lead string, f *joinFlags) error {
	if f.role != instances.RoleLoad && f.role != instances.RoleWork {
		return usageError(fmt.Errorf("%w: --role %q: want %s or %s", errFlag, f.role, instances.RoleLoad, instances.RoleWork))
	}
	if f.patience <= 0 {
		return usageError(fmt.Errorf("%w: --join-timeout %v: want more than 0", errFlag, f.patience))
	}
	if err := checkToken(a.getenv); err != nil {
		return err
	}
	if _, _, err := net.SplitHostPort(lead); err != nil {
		lead = net.JoinHostPort(lead, joinPort)
	}
	if f.name == "" {
		f.name, _ = os.Hostname() // without one the next line says so
	}
	if err := instances.CheckName(f.name); err != nil {
		return usageError(fmt.Errorf("--name, which is that of the machine by default: %w", err))
	}
	err := instances.Join(ctx, instances.Options{
		Lead: lead, Role: f.role, Name: f.name, Token: a.getenv(tokenVariable), Build: build(), Patience: f.patience, AllowHosts: f.servers.allowHosts,
		Reach: func(p *profile.Profile) (instances.Servers, error) { return a.reach(f.servers, p) },
		Say:   func(format string, args ...any) { fmt.Fprintf(a.stderr, format+"\n", args...) },
	})
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errInterrupted):
		return exitWith(result.ExitInterrupted)
	default:
		return environmentError(err)
	}
}

// reach returns this machine's own addresses of the servers.
func (a *app) reach(f serverFlags, p *profile.Profile) (instances.Servers, error) {
	f, err := a.forBroker(f, p.Broker)
	if err != nil {
		return instances.Servers{}, err
	}
	given, err := a.given(f, p)
	if err == nil {
		err = checkGiven(given, f)
	}
	return instances.Servers{Broker: given.Broker, Postgres: given.Postgres}, err
}
