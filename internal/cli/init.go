package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/profile"
	"spillway/internal/result/exit"
	"spillway/internal/sys/interrupt"
	"spillway/internal/traffic/sample"
)

type initFlags struct {
	servers   serverFlags
	queue     string
	broker    string
	messages  []string // files with samples
	request   string   // URL; "" for a consumer
	running   bool
	framework string
	uriSet    bool // --uri was set; the broker is queried only then
}

// brokerFlagNames are the server flags that init uses.
var brokerFlagNames = []string{"uri", "management", "username", "password-file", "prefer-env-login", "tls-ca", "tls-cert", "tls-key", "tls-server-name", "allow-host"}

func (a *app) newInit() *cobra.Command {
	var f initFlags
	cmd := &cobra.Command{
		Use:   "init (--queue NAME | --framework NAME) [DIR]",
		Short: "Create a profile for your own service",
		Long: `Write a profile that puts your own service under load, a message template, and the schema for your
editor. The files go into DIR, or the current directory. Existing files are never overwritten.

--queue alone drafts a consumer in any language, on the broker of --broker. With --request, the load
is HTTP requests to a producer, whose events must reach that queue. With --framework, the message
has that framework's envelope. --message takes a sample, and proposes its id and its key.
Repeat it for the messages that one order gets in sequence, such as created, paid and shipped.

No server is needed. With --uri, init also exports the queue definitions from RabbitMQ. It changes
nothing on the broker.

Exit codes:
  0    the files were written
  2    invalid flags or arguments
  6    environment error`,
		Example: `  spillway init --queue orders --message sample.json load
  spillway init --queue orders --message created.json --message paid.json load
  spillway init --queue orders --broker kafka load
  spillway init --queue shipping --request 'http://127.0.0.1:{{port}}/orders' load
  spillway init --framework celery load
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
	cmd.Flags().StringVar(&f.framework, "framework", "", "`name` of the service's framework: "+strings.Join(frameworkNames(), ", "))
	cmd.Flags().StringVar(&f.broker, "broker", profile.BrokerRabbitMQ, "broker `name`: rabbitmq, jetstream, kafka or sqs")
	cmd.Flags().StringArrayVar(&f.messages, "message", nil, "`file` with one JSON message, or the body of a request; repeatable")
	keepVariableWhole(cmd.Flags(), "message")
	cmd.Flags().StringVar(&f.request, "request", "", "send HTTP requests to this `URL` instead of messages; {{port}} is a free port")
	for _, name := range []string{"broker", "message", "request"} {
		useCommandVariable(cmd.Flags(), "init", name)
	}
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
		return exit.Usage(err)
	}
	f.messages = slices.DeleteFunc(f.messages, func(name string) bool { return name == "" }) // it means no sample
	queue := cmp.Or(f.queue, fw.queue)
	if err := cmp.Or(f.checkQueue(fw, queue), f.checkCombination(fw)); err != nil {
		return exit.Usage(fmt.Errorf("%w: %w", exit.ErrUsage, err))
	}
	d := newDraft(fw, queue, f.running)
	d.URL = f.request
	d.useBroker(f.broker)
	if len(f.messages) > 0 {
		service := sample.Service{Subject: path.Base(cmp.Or(f.request, queue)), Running: f.running}
		drafts, err := interrupt.Call(a.interrupted, func() ([]sample.Draft, error) { return sample.ReadAll(f.messages, service) })
		if err != nil {
			return exit.Usage(fmt.Errorf("--message %w", err))
		}
		d.useSamples(drafts)
	}
	if f.uriSet && f.broker == profile.BrokerRabbitMQ {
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

// checkQueue says how to name the queue, if that is "".
func (f *initFlags) checkQueue(fw framework, queue string) error {
	switch {
	case queue != "":
		return nil
	case f.request != "":
		return errors.New("--request needs --queue, with the queue that the service's events must reach")
	case f.framework == "":
		return errors.New("init needs --queue, with the queue that the service consumes, or --framework. For example:\n  spillway init --queue orders --message sample.json load")
	default:
		return fmt.Errorf("%s has no default queue; give --queue with %s", f.framework, fw.queueHint)
	}
}

// checkCombination rejects the flags from which no valid profile can be drafted.
func (f *initFlags) checkCombination(fw framework) error {
	rabbitConsumer := f.framework != "" || f.running
	switch brokers := choicesOf("broker"); {
	case !slices.Contains(brokers, f.broker):
		return fmt.Errorf("--broker %q: want one of %s", f.broker, strings.Join(brokers, ", "))
	case f.broker != profile.BrokerRabbitMQ && (rabbitConsumer || f.request != "" || f.servers.onCommandLine("uri")):
		return fmt.Errorf("--framework, --request, --running and --uri need RabbitMQ; omit them for a consumer on %s", f.broker)
	case f.request != "":
		return f.checkRequest()
	case len(f.messages) > 0 && f.framework != "" && !strings.Contains(fw.body, fillPayload):
		return fmt.Errorf("a message of %s has the arguments of a call, not a payload; omit --message, and fill in message.json", f.framework)
	default:
		return nil
	}
}

// checkRequest rejects the flags that do not describe a producer.
func (f *initFlags) checkRequest() error {
	switch {
	case f.framework != "" || f.running:
		return errors.New("--request cannot be combined with --framework or --running, which describe a consumer")
	case !profile.IsRequestURL(f.request):
		return errors.New("--request: want an http or https URL without a login, such as http://127.0.0.1:{{port}}/orders")
	case len(f.messages) > 1:
		return errors.New("--request takes one --message, the body of every request")
	default:
		return nil
	}
}

// exportPlan reads a queue's topology from the broker.
func (a *app) exportPlan(ctx context.Context, queue string, f *initFlags) (*topology.Plan, error) {
	servers, err := a.serverSpec(f.servers, &profile.Profile{Broker: f.servers.broker()})
	if err != nil {
		return nil, err
	}
	broker, err := servers.OpenBroker(servers.External.Broker)
	if err != nil {
		return nil, err
	}
	defer broker.Close()
	source, ok := broker.(admin.Exporter)
	if !ok {
		return nil, exit.Usage(fmt.Errorf("%s: %w", f.servers.origin("uri"), errNotRabbitMQ))
	}
	if err := servers.CheckExternal(); err != nil {
		return nil, err
	}
	text, err := source.Definitions(ctx)
	if err != nil {
		return nil, exit.Environment(err)
	}
	path := topology.Path{Work: queue}
	if path.Policies, err = admin.EffectivePolicies(ctx, broker, ""); err != nil && !errors.Is(err, errors.ErrUnsupported) {
		return nil, exit.Environment(err)
	}
	plan, err := topology.FromDefinitions(text, path)
	if err != nil {
		return nil, exit.Usage(fmt.Errorf("--queue: %w; correct the name, or the virtual host at the end of %s, which is %q", err, f.servers.origin("uri"), broker.Attach("").Scope()))
	}
	return plan, nil
}

var errNotRabbitMQ = errors.New("init can read queue definitions from RabbitMQ only; give an amqp:// or amqps:// address")
