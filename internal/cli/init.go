package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"spillway/internal/draft"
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
var brokerFlagNames = []string{
	"uri", "management", "username", "password-file", "tls-ca", "tls-cert", "tls-key", "tls-server-name", "allow-host",
}

func newInit(a *app) *cobra.Command {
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
			return runInit(cmd.Context(), a, cmp.Or(strings.Join(args, ""), "."), &f)
		},
	}
	cmd.Flags().StringVar(&f.queue, "queue", "", "`name` of the queue that the service consumes; celery and dramatiq have a default")
	cmd.Flags().StringVar(&f.framework, "framework", "", "`name` of the service's framework: "+strings.Join(draft.FrameworkNames(), ", "))
	cmd.Flags().StringVar(&f.broker, "broker", profile.BrokerRabbitMQ, "broker `name`: rabbitmq, jetstream, kafka or sqs")
	cmd.Flags().StringArrayVar(&f.messages, "message", nil, "`file` with one JSON message, or the body of a request; repeatable")
	keepVariableWhole(cmd.Flags(), "message")
	cmd.Flags().StringVar(&f.request, "request", "", "send HTTP requests to this `URL` instead of messages; {{port}} is a free port")
	for _, name := range []string{"broker", "message", "request"} {
		useCommandVariable(cmd.Flags(), "init", name)
	}
	cmd.Flags().BoolVar(&f.running, "running", false, "measure a service that is already running, instead of starting one")
	allServerFlags := pflag.NewFlagSet("", pflag.ContinueOnError)
	f.servers.addFlags(allServerFlags, a.getenv)
	for _, name := range brokerFlagNames {
		cmd.Flags().AddFlag(allServerFlags.Lookup(name))
	}
	cmd.Flags().Lookup("uri").Usage = "`URI` of the broker that has the queue, including its virtual host; repeat for the nodes of a cluster"
	return cmd
}

func runInit(ctx context.Context, a *app, dir string, f *initFlags) error {
	fw, err := draft.FrameworkOf(f.framework)
	if err != nil {
		return exit.Usage(err)
	}
	f.messages = slices.DeleteFunc(f.messages, func(name string) bool { return name == "" }) // an empty name means no sample
	queue := cmp.Or(f.queue, fw.DefaultQueue)
	if err := cmp.Or(f.checkQueue(fw, queue), f.checkCombination(fw)); err != nil {
		return exit.InvalidUsagef("%w", err)
	}
	d := draft.New(draft.Options{Framework: fw, Queue: queue, Broker: f.broker, RequestURL: f.request, Running: f.running})
	if len(f.messages) > 0 {
		service := sample.Service{Subject: path.Base(cmp.Or(f.request, queue)), Running: f.running}
		drafts, err := interrupt.Call(a.interrupted, func() ([]sample.Draft, error) { return sample.ReadAll(f.messages, service) })
		if err != nil {
			return exit.Usage(fmt.Errorf("--message %w", err))
		}
		d.UseSamples(drafts)
	}
	if f.uriSet && f.broker == profile.BrokerRabbitMQ {
		servers, err := a.serverSpec(f.servers, &profile.Profile{Broker: f.servers.brokerOrDefault()})
		if err != nil {
			return err
		}
		if err := d.ReadTopology(ctx, servers); err != nil {
			return err
		}
	}
	return writeDraft(a.stdout, dir, d)
}

// checkQueue returns an error that says how to name the queue, if queue is "".
func (f *initFlags) checkQueue(fw draft.Framework, queue string) error {
	switch {
	case queue != "":
		return nil
	case f.request != "":
		return errors.New("--request needs --queue, with the queue that the service's events must reach")
	case f.framework == "":
		return errors.New("init needs --queue, with the queue that the service consumes, or --framework. For example:\n" +
			"  spillway init --queue orders --message sample.json load")
	default:
		return fmt.Errorf("%s has no default queue; give --queue with %s", f.framework, fw.QueueHint)
	}
}

// checkCombination rejects the flags from which no valid profile can be drafted.
func (f *initFlags) checkCombination(fw draft.Framework) error {
	rabbitConsumer := f.framework != "" || f.running
	needsRabbitMQ := rabbitConsumer || f.request != "" || f.servers.onCommandLine("uri")
	switch brokers := choicesOf("broker"); {
	case !slices.Contains(brokers, f.broker):
		return fmt.Errorf("--broker %q: want one of %s", f.broker, strings.Join(brokers, ", "))
	case f.broker != profile.BrokerRabbitMQ && needsRabbitMQ:
		return fmt.Errorf("--framework, --request, --running and --uri need RabbitMQ; omit them for a consumer on %s", f.broker)
	case f.request != "":
		return f.checkRequest()
	case len(f.messages) > 0 && f.framework != "" && !fw.WrapsPayload():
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

// writeDraft writes the files, and prints what the user has to do next.
func writeDraft(w io.Writer, dir string, d *draft.Draft) error {
	others, err := d.Write(dir)
	if err != nil {
		return err
	}
	path := filepath.Join(dir, draft.FileProfile)
	fmt.Fprintf(w, "Wrote %s, with %s\n", path, strings.Join(others, ", "))
	if unassigned := d.Unassigned(); unassigned != "" {
		fmt.Fprintf(w, "Queues without a role: %s. List the service's retry and error queues in service.retry and service.parking\n", unassigned)
	}
	todo := printSampleNotes(w, d)
	next := "drill"
	if d.Running {
		next = "run --uri URI"
	}
	fmt.Fprintf(w, "%s and fill in the empty values of the profile. Then:\n  spillway profile validate %[2]s\n  spillway %[3]s %[2]s\n",
		todo, profile.ShellPath(path), next)
	return nil
}

// printSampleNotes prints what was replaced in the samples, and returns what the user has to do about the bodies.
func printSampleNotes(w io.Writer, d *draft.Draft) (todo string) {
	if d.Bodies[0].Notes == nil {
		return "Put a sample of your messages into " + draft.FileMessage
	}
	var names []string
	for _, b := range d.Bodies {
		names = append(names, b.Name)
		fmt.Fprintf(w, "In %s:\n  %s\n", b.Name, strings.Join(b.Notes, "\n  "))
	}
	return "Check " + strings.Join(names, ", ")
}
