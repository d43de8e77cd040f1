// Package draft writes the first profile of a user's service, for the command init. It starts from what
// the service's framework expects, and adds samples of messages and the queues on a broker.
package draft

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"text/template"

	"spillway/internal/broker/topology"
	"spillway/internal/profile"
	"spillway/internal/result/exit"
	"spillway/internal/sys/fspath"
	"spillway/internal/sys/wholefile"
	"spillway/internal/traffic/sample"
)

// Draft is what init knows about a service. The exported fields are for draftTemplate.
type Draft struct {
	Framework      Framework
	Queue          string
	Route          topology.Binding
	Retry          []string
	Parking        string
	ParkingUnknown string
	Running        bool
	Broker         string      // "" for RabbitMQ
	URL            string      // of the requests; "" for a consumer
	Bodies         []draftBody // one, or those of message.versions

	FromBroker  bool
	definitions []byte
	allQueues   []string // all queues of the virtual host
}

// draftBody is the template of one type of message. Without a sample, it has no notes.
type draftBody struct {
	sample.Draft
	Name string // of its file
}

// Options describe a service.
type Options struct {
	Framework  Framework // from FrameworkOf
	Queue      string
	Broker     string
	RequestURL string // "" for a consumer
	Running    bool   // the service is already running
}

// New returns the draft of a service that declares its own queues.
func New(o Options) *Draft {
	d := &Draft{Framework: o.Framework, Queue: o.Queue, Running: o.Running, URL: o.RequestURL}
	d.Route = topology.Binding{Key: o.Queue} // via the default exchange
	name, _ := asJSON(o.Queue)               // a string has no error
	d.Framework.body = strings.ReplaceAll(o.Framework.body, "<queue>", name)
	d.Bodies = []draftBody{{Name: FileMessage, Draft: sample.Draft{Body: d.Framework.body}}}
	if o.Framework.retrySuffix != "" {
		d.Retry = []string{o.Queue + o.Framework.retrySuffix}
		d.Parking = o.Queue + o.Framework.parkingSuffix
	}
	d.useBroker(o.Broker)
	return d
}

// useBroker adapts the draft of a plain consumer to a broker.
func (d *Draft) useBroker(name string) {
	if variables, ok := brokerVariables[name]; ok {
		d.Broker = name
		d.Framework.DoneHint = "the header message-id"
		d.Framework.Env = strings.TrimSpace(renameHint) + "\n    " + strings.Join(variables, "\n    ") + "\n    DATABASE_URL: \"{{postgres}}\""
	}
}

// UseSamples makes each sample the body of a message. If the framework has an envelope, the sample
// becomes its payload, and the envelope carries the message id.
func (d *Draft) UseSamples(samples []sample.Draft) {
	hasEnvelope := d.Framework.WrapsPayload()
	d.Bodies = nil
	for i, s := range samples {
		body := draftBody{Name: FileMessage, Draft: s}
		if len(samples) > 1 {
			body.Name = fmt.Sprintf("message-%d.json", i+1)
		}
		if hasEnvelope {
			body.Body = strings.Replace(d.Framework.body, fillPayload, s.Body, 1)
		}
		d.Bodies = append(d.Bodies, body)
	}
	if place := sample.SharedIDPlace(samples); place != "" && !hasEnvelope && d.URL == "" {
		d.Framework.ID, _ = asJSON(place) // a string has no error
		d.Framework.DoneHint = "{{id}} in " + d.Bodies[0].Name
	}
}

// usePlan adds the broker's topology. It keeps those of the framework's retry queues that exist,
// and takes the parking queue from the broker.
func (d *Draft) usePlan(plan *topology.Plan) (err error) {
	if d.allQueues, _, err = topology.NamesInExport(plan.Definitions); err != nil {
		return err
	}
	d.FromBroker = true
	d.definitions = plan.Definitions
	if len(plan.Bindings) > 0 {
		d.Route = plan.Bindings[0]
	}
	d.Retry = slices.DeleteFunc(d.Retry, func(name string) bool { return !slices.Contains(d.allQueues, name) })
	for _, q := range plan.TierQueues() {
		if !slices.Contains(d.Retry, q.Queue) {
			d.Retry = append(d.Retry, q.Queue)
		}
	}
	d.Parking = plan.Parking
	d.ParkingUnknown = profile.Printable(plan.ParkingUnknown)
	return nil
}

var invalidNameChars = regexp.MustCompile(`[^A-Za-z0-9]+`)

// Name returns the name of the profile.
func (d *Draft) Name() string {
	return cmp.Or(strings.Trim(invalidNameChars.ReplaceAllString(d.Queue, "-"), "-"), "service")
}

// KeyIsPattern reports whether the routing key is that of a binding with wildcards.
func (d *Draft) KeyIsPattern() bool {
	return d.Route.Exchange != "" && strings.ContainsAny(d.Route.Key, "*#")
}

// Unassigned lists the queues of the virtual host that have no role in the profile, or returns "".
func (d *Draft) Unassigned() string {
	const maxListed = 40 // Celery has 28 delay queues
	return topology.QuoteNames(slices.DeleteFunc(slices.Clone(d.allQueues), func(name string) bool {
		return name == d.Queue || name == d.Parking || slices.Contains(d.Retry, name)
	}), maxListed)
}

type draftFile struct {
	name     string
	text     []byte
	withheld fs.FileMode // see sample.Draft
}

// Names of the files of a draft.
const (
	FileProfile = "spillway.yaml"
	FileSchema  = "spillway.schema.json"
	FileMessage = "message.json"
)

// renderFiles returns the profile and the files that it refers to.
func (d *Draft) renderFiles() ([]draftFile, error) {
	var text, definitions bytes.Buffer
	if err := draftTemplate.Execute(&text, d); err != nil {
		return nil, err
	}
	var err error
	files := []draftFile{{name: FileProfile, text: text.Bytes()}}
	for _, b := range d.Bodies {
		files = append(files, draftFile{b.Name, []byte(b.Body + "\n"), b.Withheld})
	}
	files = append(files, draftFile{name: FileSchema, text: profile.Schema()})
	for _, b := range d.Bodies {
		if b.Sample != "" && d.URL == "" {
			files = append(files, draftFile{sample.FileOf(b.Name), []byte(b.Sample + "\n"), b.Withheld})
		}
	}
	if d.FromBroker && !d.Running {
		err = json.Indent(&definitions, d.definitions, "", "  ")
		files = append(files, draftFile{name: "definitions.json", text: append(definitions.Bytes(), '\n')})
	}
	if !d.FromBroker && d.URL != "" {
		name, _ := asJSON(d.Queue) // a string has no error
		files = append(files, draftFile{name: "definitions.json", text: fmt.Appendf(nil, subscriberDefinitions, name)})
	}
	return files, err
}

// subscriberDefinitions binds a queue to the exchange of a producer, whose subscriber is another service.
const subscriberDefinitions = `{
  "exchanges": [{"name": "EXCHANGE", "type": "topic", "durable": true}],
  "queues": [{"name": %[1]s, "durable": true}],
  "bindings": [{"source": "EXCHANGE", "destination": %[1]s, "destination_type": "queue", "routing_key": "#"}]
}
`

func asJSON(value any) (string, error) {
	text, err := json.Marshal(value)
	return string(text), err
}

// draftTemplate quotes names as JSON, which is valid YAML.
var draftTemplate = template.Must(template.New("").Funcs(template.FuncMap{"json": asJSON}).Parse(
	"# yaml-language-server: $schema=./" + FileSchema + "\n# Fill in the empty values. `spillway profile validate` lists the required ones." + `
name: {{json .Name}}
{{- with .Broker}}
broker: {{.}}
{{- end}}
load: {rate: 100, duration: 30s}
{{- if .URL}}
request:
  url: {{json .URL}}
  body: message.json # its id or key must be in a field that the service stores and repeats in its event
  # headers: {Authorization: 'Bearer {{"{{env \"TOKEN\"}}"}}'}
{{- else}}
message:
{{- if eq .Broker "jetstream"}}
  # routing_key: order.created # the subject, if the service filters by it
{{- else if eq .Broker "kafka"}}
  # key: "order-{{"{{order}}"}}" # records with one key share a partition
{{- else if not .Broker}}
  exchange: {{json .Route.Exchange}}{{if not .Route.Exchange}} # the default exchange, which routes by queue name{{end}}
  routing_key: {{json .Route.Key}}{{if .KeyIsPattern}} # this is a binding pattern: replace it with a matching key{{end}}
{{- end}}
{{- if eq (len .Bodies) 1}}
  body: message.json # as your producer sends it
{{- else}}
  versions: # the messages of each order; an item may have its own routing_key, properties and headers
{{- range .Bodies}}
    - {body: {{.Name}}}
{{- end}}
{{- end}}
  properties: {{.Framework.Properties}}
{{- with .Framework.Headers}}
  headers: {{.}}
{{- end}}
{{- with .Framework.ID}}
  id: {{.}}
{{- end}}
{{- end}}
service:
{{- if not .Running}}
{{- with .Framework.Build}}
  build: [] # optional: a command that builds it, such as {{.}}
{{- end}}
  command: [] # the program and its arguments, such as {{.Framework.Command}}
{{- if .URL}}
  # also: {relay: [./shop, relay]} # further processes, such as the relay of an outbox
  env: {PORT: "{{"{{port}}"}}", {{slice .Framework.Env 1}}
  # With an outbox, the id or key of each request whose event waits, so that a late event is not taken for a lost one:
  # pending: select payload->>'order_id' from outbox where not sent
{{- else}}
  # count: 2 # if it runs more than once in production, so that a race between instances fails a drill
  env: {{.Framework.Env}}
{{- end}}
{{- end}}
  queue: {{json .Queue}}{{if .URL}} # the events must reach it{{else if eq .Broker "jetstream"}} # the name of the consumer{{end}}
{{- with .Unassigned}}
  # Queues without a role: {{.}}.
  # If the service uses any of them for retries or dead letters, list it under retry or parking.
{{- end}}
{{- with .Retry}}
  retry: {{json .}}
{{- end}}
{{- if .ParkingUnknown}}
  parking: "" # name the dead-letter queue: {{.ParkingUnknown}}
{{- else if .Parking}}
  parking: {{json .Parking}}
{{- end}}
{{- if .Running}}
  done: # with neither sql nor event, the run cannot check the effects of the service
    # A query that returns the ids of handled messages ({{.Framework.DoneHint}}), such as:
    #   select message_id, processed_at from processed_messages where processed_at >= $1
    # If it returns a business key, add its template, such as key: "order-{{"{{run}}-{{seq}}"}}"
    sql: ""
topology: {isolation: predeclared} # use the existing queues unchanged
{{else}}
{{- if not .URL}}
  # The run reads the service's commits. It finds a message in them by its id ({{.Framework.DoneHint}}),
  # or by a key of {{(index .Bodies 0).Name}} such as order-{{"{{seq}}"}}.
  # Name the tables or columns that are business effects, and those that are only bookkeeping:
  # writes: {effects: [reservations, stock.reserved], ignore: [audit_log]}
{{- end}}
setup:
{{- if .FromBroker}}
  definitions: definitions.json
{{- else if .URL}}
  # definitions: definitions.json # if no process of the service declares the queue; put its exchange into that file
{{- else if not .Broker}}
  # definitions: definitions.json # if the service does not declare its queue: an export of RabbitMQ, such as init --uri writes
{{- end}}
  sql: [] # SQL files or migration directories that create its tables
{{- if not .URL}}
# What the service must survive. "spillway plan" sizes it for these scenarios, and "plan --check" judges it by them:
# plan:
#   scenarios:
#     - {name: day, slo: [p99<2s], spare: 1}
#     - {name: surge, peak: 300/s, peak_for: 10m, slo: [age<5m]}
{{- if not .Broker}}
#     - {name: outage, outage: 5m, slo: [age<15m]}
{{- end}}
{{- end}}
{{end}}`))

// Write writes the files into dir, unless any of them exists. It returns the names of those besides
// FileProfile. Errors have an exit code.
func (d *Draft) Write(dir string) (others []string, err error) {
	files, err := d.renderFiles()
	if err != nil {
		return nil, err
	}
	// The schema of an earlier draft may stay.
	files = slices.DeleteFunc(files, func(f draftFile) bool { return f.name == FileSchema && fspath.Exists(filepath.Join(dir, f.name)) })
	for _, f := range files {
		if _, err := os.Lstat(filepath.Join(dir, f.name)); err == nil {
			return nil, exit.InvalidUsagef("%s already exists; name another directory", filepath.Join(dir, f.name))
		}
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, exit.Environment(err)
	}
	for i, f := range files {
		if err := wholefile.Replace(filepath.Join(dir, f.name), wholefile.Public&^f.withheld, wholefile.Bytes(f.text)); err != nil {
			for _, written := range files[:i] { // they would make the next attempt fail
				err = errors.Join(err, os.Remove(filepath.Join(dir, written.name)))
			}
			return nil, exit.Environment(err)
		}
	}
	for _, f := range files[1:] {
		others = append(others, f.name)
	}
	return others, nil
}
