package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/profile"
)

type initFlags struct {
	servers   serverFlags
	queue     string
	running   bool
	framework string
	uriSet    bool // --uri was set; with --framework, the broker is queried only then
}

// brokerFlagNames are the server flags that init uses.
var brokerFlagNames = []string{"uri", "management", "username", "password-file", "prefer-env-login", "tls-ca", "tls-cert", "tls-key", "tls-server-name", "allow-host"}

func (a *app) newInit() *cobra.Command {
	var f initFlags
	cmd := &cobra.Command{
		Use:   "init (--framework NAME | --queue NAME --uri ADDRESS) [DIR]",
		Short: "Create a profile for your own service",
		Long: `Write a profile that puts your own service under load, and a message template to fill in. The files
go into DIR, or the current directory. Existing files are never overwritten.

With --framework, the message has that framework's envelope. No broker is needed, since the service
declares its own queues. With --uri, init also exports the queue definitions from RabbitMQ. It
changes nothing on the broker.

Exit codes:
  0    the files were written
  2    invalid flags or arguments
  6    environment error`,
		Example: `  spillway init --framework celery load
  spillway init --framework spring --queue inventory.orders load
  spillway init --uri amqp://user@localhost --queue inventory.orders load
  spillway init --uri amqp://user@localhost --queue inventory.orders --running load`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			f.uriSet = cmd.Flags().Changed("uri")
			return a.init(cmd.Context(), cmp.Or(strings.Join(args, ""), "."), &f)
		},
	}
	cmd.Flags().StringVar(&f.queue, "queue", "", "`name` of the queue that the service consumes; celery and dramatiq have a default")
	cmd.Flags().StringVar(&f.framework, "framework", "", "`name` of the service's framework: "+frameworkNames())
	cmd.Flags().BoolVar(&f.running, "running", false, "measure a service that is already running, instead of starting one")
	allServerFlags := pflag.NewFlagSet("", pflag.ContinueOnError)
	f.servers.register(allServerFlags, a.getenv)
	for _, name := range brokerFlagNames {
		cmd.Flags().AddFlag(allServerFlags.Lookup(name))
	}
	cmd.Flags().Lookup("uri").Usage = "`URI` of the broker that has the queue, including its virtual host; repeat for the nodes of a cluster"
	return cmd
}

func (a *app) init(ctx context.Context, dir string, f *initFlags) error {
	fw, err := frameworkOf(f.framework)
	if err != nil {
		return usageError(err)
	}
	queue := cmp.Or(f.queue, fw.queue)
	switch {
	case f.framework == "" && (queue == "" || len(f.servers.uris) == 0):
		return usageError(fmt.Errorf("%w: give --framework, or both --queue and --uri", errFlag))
	case queue == "":
		return usageError(fmt.Errorf("%w: %s has no default queue; give --queue with %s", errFlag, f.framework, fw.queueHint))
	}
	d := newDraft(fw, queue, f.running)
	if f.framework == "" || f.uriSet {
		plan, err := a.exportPlan(ctx, queue, f)
		if err != nil {
			return err
		}
		if err := d.usePlan(plan); err != nil {
			return err
		}
	}
	return a.writeDraft(dir, d)
}

// exportPlan reads a queue's topology from the broker.
func (a *app) exportPlan(ctx context.Context, queue string, f *initFlags) (*topology.Plan, error) {
	servers, err := a.externalServers(f.servers, &profile.Profile{Broker: f.servers.broker()})
	if err != nil {
		return nil, err
	}
	broker, err := f.servers.openBroker(servers.Broker)
	if err != nil {
		return nil, err
	}
	defer broker.Close()
	source, ok := broker.(admin.Exporter)
	if !ok {
		return nil, usageError(fmt.Errorf("%s: %w", f.servers.origin("uri"), errNotRabbitMQ))
	}
	if err := checkExternal(servers, f.servers); err != nil {
		return nil, err
	}
	text, err := source.Definitions(ctx)
	if err != nil {
		return nil, environmentError(err)
	}
	path := topology.Path{Work: queue}
	if path.Policies, err = admin.EffectivePolicies(ctx, broker, ""); err != nil && !errors.Is(err, errors.ErrUnsupported) {
		return nil, environmentError(err)
	}
	plan, err := topology.FromDefinitions(text, path)
	if err != nil {
		return nil, usageError(fmt.Errorf("--queue: %w; correct the name, or the virtual host at the end of %s, which is %q", err, f.servers.origin("uri"), broker.Attach("").Scope()))
	}
	return plan, nil
}

var errNotRabbitMQ = errors.New("init can read queue definitions from RabbitMQ only; give an amqp:// or amqps:// address")
