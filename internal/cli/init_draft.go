package cli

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
)

// draft is what init knows of a service. Exported fields are for draftTemplate.
type draft struct {
	Framework      framework
	Queue          string
	Route          topology.Binding
	Retry          []string
	Parking        string
	ParkingUnknown string
	Running        bool

	FromBroker  bool
	definitions []byte
	others      []string // all queues of the virtual host
}

// newDraft returns the draft of a service that declares its own queues.
func newDraft(f framework, queue string, running bool) *draft {
	d := &draft{Framework: f, Queue: queue, Route: topology.Binding{Key: queue}, Running: running} // by the default exchange
	if f.retrySuffix != "" {
		d.Retry, d.Parking = []string{queue + f.retrySuffix}, queue+f.parkingSuffix
	}
	return d
}

// usePlan adds what the broker knows. The framework's queue names stay where these queues exist and the broker names no others.
func (d *draft) usePlan(plan *topology.Plan) (err error) {
	if d.others, _, err = topology.Names(plan.Definitions); err != nil {
		return err
	}
	d.FromBroker, d.definitions = true, plan.Definitions
	if len(plan.Bindings) > 0 {
		d.Route = plan.Bindings[0]
	}
	d.Retry = slices.DeleteFunc(d.Retry, func(name string) bool { return !slices.Contains(d.others, name) })
	for _, q := range plan.TierQueues() {
		if !slices.Contains(d.Retry, q.Queue) {
			d.Retry = append(d.Retry, q.Queue)
		}
	}
	d.Parking, d.ParkingUnknown = plan.Parking, profile.Printable(plan.ParkingUnknown)
	return nil
}

var notInNames = regexp.MustCompile(`[^A-Za-z0-9]+`)

// Name returns that of the profile.
func (d *draft) Name() string {
	return cmp.Or(strings.Trim(notInNames.ReplaceAllString(d.Queue, "-"), "-"), "service")
}

// KeyIsPattern reports whether the routing key is that of a binding with wildcards.
func (d *draft) KeyIsPattern() bool {
	return d.Route.Exchange != "" && strings.ContainsAny(d.Route.Key, "*#")
}

// Unplaced lists the queues of the virtual host that the profile does not name; "" for none.
func (d *draft) Unplaced() string {
	const maxListed = 40 // Celery has 28 delay queues
	return topology.List(slices.DeleteFunc(slices.Clone(d.others), func(name string) bool {
		return name == d.Queue || name == d.Parking || slices.Contains(d.Retry, name)
	}), maxListed)
}

type draftFile struct {
	name string
	text []byte
}

const draftProfile = "spillway.yaml"

// files returns the profile and what it names.
func (d *draft) files() ([]draftFile, error) {
	var text, definitions bytes.Buffer
	if err := draftTemplate.Execute(&text, d); err != nil {
		return nil, err
	}
	queue, err := asJSON(d.Queue)
	if err != nil {
		return nil, err
	}
	files := []draftFile{{draftProfile, text.Bytes()}, {"message.json", []byte(strings.ReplaceAll(d.Framework.body, "<queue>", queue) + "\n")}}
	if d.FromBroker && !d.Running {
		err = json.Indent(&definitions, d.definitions, "", "  ")
		files = append(files, draftFile{"definitions.json", append(definitions.Bytes(), '\n')})
	}
	return files, err
}

func asJSON(value any) (string, error) {
	text, err := json.Marshal(value)
	return string(text), err
}

// draftTemplate writes names as JSON, which YAML reads.
var draftTemplate = template.Must(template.New("").Funcs(template.FuncMap{"json": asJSON}).Parse(
	"# Fill in what is empty. `spillway profile validate` names what has to be there." + `
name: {{json .Name}}
load: {rate: 100, duration: 30s}
message:
  exchange: {{json .Route.Exchange}}{{if not .Route.Exchange}} # the default exchange, whose routing keys are names of queues{{end}}
  routing_key: {{json .Route.Key}}{{if .KeyIsPattern}} # a pattern: write a key that fits it{{end}}
  body: message.json # as your producer sends it
  properties: {{.Framework.Properties}}
{{- with .Framework.Headers}}
  headers: {{.}}
{{- end}}
{{- with .Framework.ID}}
  id: {{.}}
{{- end}}
service:
{{- if not .Running}}
  command: [] # the program and its arguments, such as {{.Framework.Command}}
  env: {{.Framework.Env}}
{{- end}}
  queue: {{json .Queue}}
{{- with .Unplaced}}
  # Not placed: {{.}}.
  # If messages of this service wait for a retry in one of these queues, or end there, name it in retry or parking.
{{- end}}
{{- with .Retry}}
  retry: {{json .}}
{{- end}}
{{- if .ParkingUnknown}}
  parking: "" # name the queue of dead letters: {{.ParkingUnknown}}
{{- else if .Parking}}
  parking: {{json .Parking}}
{{- end}}
  done: # with neither sql nor event, the run cannot check what the service has done
    # A query of the ids of handled messages ({{.Framework.DoneHint}}), such as:
    #   select message_id, processed_at from processed_messages where processed_at >= $1
    # If it returns a business key, add the template of that, such as key: "order-{{if .Running}}{{"{{run}}-"}}{{end}}{{"{{seq}}"}}"
    sql: ""
{{if .Running -}}
topology: {isolation: predeclared} # the queues are there, and stay as they are
{{else -}}
setup:
{{- if .FromBroker}}
  definitions: definitions.json
{{- end}}
  sql: [] # SQL files or migration directories that create its tables
{{end}}`))

// writeDraft writes the files where none of them is.
func (a *app) writeDraft(folder string, d *draft) error {
	files, err := d.files()
	if err != nil {
		return err
	}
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
	fmt.Fprintf(a.stdout, "%s is written, with %s\n", path, strings.Join(others, " and "))
	if unplaced := d.Unplaced(); unplaced != "" {
		fmt.Fprintf(a.stdout, "Queues not placed: %s. Name the service's retry and error queues in service.retry and service.parking\n", unplaced)
	}
	fmt.Fprintf(a.stdout, "Put a message of your producer into message.json, and fill in what is empty; `spillway profile validate %s` names what is missing\n", path)
	return nil
}
