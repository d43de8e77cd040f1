package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"text/template"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"spillway/internal/broker/admin"
	"spillway/internal/profile"
	"spillway/internal/topology"
)

type initFlags struct {
	servers serverFlags
	queue   string
	running bool
}

// ofBroker are the flags of servers that lead to a broker.
var ofBroker = []string{"uri", "management", "username", "password-file", "prefer-env-login", "tls-ca", "tls-cert", "tls-key", "tls-server-name", "allow-host"}

func (a *app) newInit() *cobra.Command {
	var f initFlags
	cmd := &cobra.Command{
		Use:   "init --queue NAME --uri ADDRESS [FOLDER]",
		Short: "Write a profile for a service of your own, from what the broker knows of its queue",
		Long: `Write a profile that puts a service of your own under load, with the definitions of its queues and a message to fill in. The
broker is only read. Nothing that exists in FOLDER is written over; without one the files are written here.

Exit codes: 0 written, 2 usage, 6 environment.`,
		Example: `  spillway init --uri amqp://user@localhost --queue inventory.orders load
  spillway init --uri amqp://user@localhost --queue inventory.orders --running load`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.init(cmd.Context(), cmp.Or(strings.Join(args, ""), "."), &f)
		},
	}
	cmd.Flags().StringVar(&f.queue, "queue", "", "the queue that the service consumes")
	cmd.Flags().BoolVar(&f.running, "running", false, "measure the service that consumes the queue already, in place of one that the run starts")
	all := pflag.NewFlagSet("", pflag.ContinueOnError)
	f.servers.register(all, a.getenv)
	for _, name := range ofBroker {
		cmd.Flags().AddFlag(all.Lookup(name))
	}
	cmd.Flags().Lookup("uri").Usage = "address of the broker that has the queue, with its virtual host; repeatable for the nodes of a cluster"
	return cmd
}

func (a *app) init(ctx context.Context, folder string, f *initFlags) error {
	if f.queue == "" || len(f.servers.uris) == 0 {
		return usageError(fmt.Errorf("%w: give --queue, and the broker that has it with --uri", errFlag))
	}
	servers, err := a.given(f.servers, &profile.Profile{Broker: f.servers.broker()})
	if err != nil {
		return err
	}
	broker, err := f.servers.openGiven(servers.Broker)
	if err != nil {
		return err
	}
	defer broker.Close()
	from, can := broker.(admin.Exporter)
	if !can {
		return usageError(fmt.Errorf("%s: %w", f.servers.place("uri"), errNotRabbitMQ))
	}
	if err := checkGiven(servers, f.servers); err != nil {
		return err
	}
	text, err := from.Definitions(ctx)
	if err != nil {
		return environmentError(err)
	}
	path := topology.Path{Work: f.queue}
	if path.Policies, err = admin.EffectivePolicies(ctx, broker, ""); err != nil && !errors.Is(err, errors.ErrUnsupported) {
		return environmentError(err)
	}
	plan, err := topology.Defined(text, path)
	if err != nil {
		return usageError(fmt.Errorf("--queue: %w; correct the name, or the virtual host at the end of %s, which is %q", err, f.servers.place("uri"), broker.Attach("").Scope()))
	}
	files, err := draft(plan, f.running)
	if err != nil {
		return err
	}
	return a.writeDraft(folder, files)
}

var errNotRabbitMQ = errors.New("a service of your own can be measured on RabbitMQ only; give an address that begins with amqp:// or amqps://")

type draftFile struct {
	name string
	text []byte
}

const draftProfile = "spillway.yaml"

// draft returns the profile and what it names.
func draft(plan *topology.Plan, running bool) ([]draftFile, error) {
	var definitions, text bytes.Buffer
	if err := json.Indent(&definitions, plan.Definitions, "", "  "); err != nil {
		return nil, err
	}
	from := topology.Binding{Key: plan.Work} // by the default exchange
	if len(plan.Bindings) > 0 {
		from = plan.Bindings[0]
	}
	var retry []string
	for _, q := range plan.TierQueues() {
		retry = append(retry, q.Queue)
	}
	err := draftTemplate.Execute(&text, map[string]any{
		"Name": notInNames.ReplaceAllString(plan.Work, "-"), "Exchange": from.Exchange, "Key": from.Key, "Pattern": strings.ContainsAny(from.Key, "*#"),
		"Queue": plan.Work, "Retry": retry, "Parking": plan.Parking, "Unknown": profile.Printable(plan.ParkingUnknown), "Running": running,
	})
	files := []draftFile{{draftProfile, text.Bytes()}, {"message.json", []byte("{\"id\": \"{{id}}\", \"order\": {{order}}}\n")}}
	if !running {
		files = append(files, draftFile{"definitions.json", append(definitions.Bytes(), '\n')})
	}
	return files, err
}

var notInNames = regexp.MustCompile(`[^A-Za-z0-9]+`)

// draftTemplate writes names as JSON, which YAML reads.
var draftTemplate = template.Must(template.New("").Funcs(template.FuncMap{"json": func(value any) (string, error) {
	text, err := json.Marshal(value)
	return string(text), err
}}).Parse(`# Fill in what is empty. ` + "`spillway profile validate`" + ` names what has to be there.
name: {{json .Name}}
load: {rate: 100, duration: 30s}
message:
  exchange: {{json .Exchange}}
  routing_key: {{json .Key}}{{if .Pattern}} # a pattern: write a key that fits it{{end}}
  body: message.json # as your producer sends it
  properties: {content_type: application/json}
service:{{if not .Running}}
  command: [] # the program and its arguments
  env: {} # how it finds its servers, such as AMQP_URL: "{{"{{amqp}}"}}" and DATABASE_URL: "{{"{{postgres}}"}}"{{end}}
  queue: {{json .Queue}}
  retry: {{if .Retry}}{{json .Retry}}{{else}}[] # none dead-letters to the queue{{end}}
  parking: {{json .Parking}}{{if .Unknown}} # name the queue of dead letters: {{.Unknown}}{{else if not .Parking}} # the queue dead-letters to none{{end}}
  done: # with neither sql nor event, the run cannot check what the service has done
    sql: "" # such as: select message_id, processed_at from processed_messages where processed_at >= $1
{{if .Running}}topology: {isolation: predeclared} # the queues are there, and stay as they are
{{else}}setup:
  definitions: definitions.json
  sql: [] # SQL files or migration directories that create its tables
{{end}}`))

// writeDraft writes the files where none of them is.
func (a *app) writeDraft(folder string, files []draftFile) error {
	for _, f := range files {
		if _, err := os.Lstat(filepath.Join(folder, f.name)); !errors.Is(err, fs.ErrNotExist) {
			return usageError(fmt.Errorf("%w: %s is there already; name another folder", errFlag, filepath.Join(folder, f.name)))
		}
	}
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return environmentError(err)
	}
	for _, f := range files {
		if err := os.WriteFile(filepath.Join(folder, f.name), f.text, 0o644); err != nil {
			return environmentError(err)
		}
	}
	path, others := filepath.Join(folder, draftProfile), []string{}
	for _, f := range files[1:] {
		others = append(others, f.name)
	}
	fmt.Fprintf(a.stdout, "%s is written, with %s\nPut a message of your producer into message.json, and fill in what is empty; `spillway profile validate %s` names what is missing\n", path, strings.Join(others, " and "), path)
	return nil
}
