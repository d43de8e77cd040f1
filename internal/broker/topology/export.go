package topology

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// definitions are what RabbitMQ exports of one virtual host, as far as it says where messages go.
type definitions struct {
	Exchanges []definedExchange `json:"exchanges"`
	Queues    []definedQueue    `json:"queues"`
	Bindings  []definedBinding  `json:"bindings"`
	Policies  []definedPolicy   `json:"policies"`

	items map[string][]map[string]any // the same, whole, and without the name of the virtual host

	places   map[string]int    // of the queues in their list, by name
	kinds    map[string]string // of the exchanges, by name
	policies Policies
	unsure   bool // policies is an estimate that may be wrong
}

type definedExchange struct {
	Name string `json:"name"`
	Type string `json:"type"`
}

type definedQueue struct {
	Vhost     string         `json:"vhost"` // only so that invalidJSON finds one that is no string
	Name      string         `json:"name"`
	Arguments map[string]any `json:"arguments"`
}

type definedBinding struct {
	Source      string `json:"source"`
	Destination string `json:"destination"`
	Kind        string `json:"destination_type"`
	Key         string `json:"routing_key"`
}

type definedPolicy struct {
	Pattern    string         `json:"pattern"`
	ApplyTo    string         `json:"apply-to"`
	Priority   int            `json:"priority"`
	Definition map[string]any `json:"definition"`
}

// builtIn are exchanges that every virtual host has. No export names them.
var builtIn = []definedExchange{{"amq.direct", "direct"}, {"amq.fanout", "fanout"}, {"amq.topic", "topic"}, {"amq.headers", "headers"}, {"amq.match", "headers"}}

// definedKinds are what is taken over. Users, permissions and parameters, such as shovels to other brokers, are not.
var definedKinds = []string{"exchanges", "queues", "bindings", "policies"}

// Limits of an export. They bound the memory of reading one, and are enough for about 50,000 queues with a binding each.
const (
	maxObjects = 200_000
	maxValues  = 1_000_000
)

// UsedParts returns the exchanges, queues, bindings and policies of the virtual host that has a queue, as compact JSON with sorted keys.
func UsedParts(text []byte, queue string) ([]byte, error) {
	d, err := readDefinitions(text, queue)
	if err != nil {
		return nil, err
	}
	return json.Marshal(d.items)
}

// readDefinitions reads those of the virtual host that has the work queue: an export of a whole broker holds several.
func readDefinitions(text []byte, work string) (*definitions, error) {
	if bytes.Count(text, []byte("{")) > maxObjects || bytes.Count(text, []byte(","))+bytes.Count(text, []byte("[")) > maxValues {
		return nil, fmt.Errorf("%w: they have more than %d objects or %d values; export only the virtual host of the service", ErrBadDefinitions, maxObjects, maxValues)
	}
	all := map[string]json.RawMessage{}
	if err := json.Unmarshal(text, &all); err != nil {
		return nil, invalidJSON(text, err)
	}
	d := &definitions{items: map[string][]map[string]any{}}
	for _, kind := range definedKinds {
		decoder := json.NewDecoder(bytes.NewReader(all[kind]))
		decoder.UseNumber() // numbers go to the broker as they came
		var items []map[string]any
		if err := decoder.Decode(&items); all[kind] != nil && err != nil {
			return nil, invalidJSON(text, err)
		}
		if items == nil {
			items = []map[string]any{} // null, for a list that is missing, is an internal error to the broker
		}
		d.items[kind] = items
	}
	vhost, err := d.vhostOf(work)
	if err != nil {
		return nil, err
	}
	if _, named := vhost.(string); !named && vhost != nil {
		return nil, invalidJSON(text, errors.New("unexpected value for queues.vhost"))
	}
	d.keepVhost(vhost)
	d.dropLooseBindings()
	own, err := json.Marshal(d.items)
	if err == nil {
		err = json.Unmarshal(own, d)
	}
	if err != nil {
		return nil, invalidJSON(text, err)
	}
	d.Exchanges = append(d.Exchanges, builtIn...)
	d.index()
	return d, nil
}

// keepVhost removes the items of other virtual hosts, and the name of this one.
func (d *definitions) keepVhost(vhost any) {
	for kind, items := range d.items {
		items = slices.DeleteFunc(items, func(item map[string]any) bool {
			return vhost != nil && item["vhost"] != vhost // an export of a single one names it at its policies alone (RabbitMQ 3.10)
		})
		for _, item := range items {
			delete(item, "vhost")
		}
		d.items[kind] = items
	}
}

// invalidJSON finds the position of an error by decoding the text again, as a whole.
func invalidJSON(text []byte, cause error) error {
	const remedy = "correct it, or export the definitions again with `rabbitmqctl export_definitions`"
	var offset int64
	err := json.Unmarshal(text, &definitions{})
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		offset, cause = syntax.Offset, err
	} else if mismatch, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		offset, cause = mismatch.Offset, fmt.Errorf("unexpected %s for %s", mismatch.Value, cmp.Or(mismatch.Field, "the whole export"))
	}
	line := 1 + bytes.Count(text[:max(0, min(offset, int64(len(text)))-1)], []byte("\n"))
	return fmt.Errorf("%w: line %d: invalid JSON: %w; %s", ErrBadDefinitions, line, cause, remedy)
}

// index prepares what is looked up for every queue.
func (d *definitions) index() {
	d.places = make(map[string]int, len(d.Queues))
	for i, q := range slices.Backward(d.Queues) {
		d.places[q.Name] = i
	}
	d.kinds = make(map[string]string, len(d.Exchanges))
	for _, e := range d.Exchanges {
		d.kinds[e.Name] = e.Type
	}
}

// dropLooseBindings removes those of queues that are not there: an export leaves out queues that end with their connection, and has their bindings.
func (d *definitions) dropLooseBindings() {
	queues := map[string]bool{}
	for _, q := range d.items["queues"] {
		queues[fmt.Sprint(q["name"])] = true
	}
	d.items["bindings"] = slices.DeleteFunc(d.items["bindings"], func(b map[string]any) bool {
		return b["destination_type"] == "queue" && !queues[fmt.Sprint(b["destination"])]
	})
}

// vhostOf returns the virtual host of a queue; nil where the export is of a single one and does not name it.
func (d *definitions) vhostOf(queue string) (vhost any, err error) {
	var found []any
	for _, item := range d.items["queues"] {
		if item["name"] == queue {
			found = append(found, item["vhost"])
		}
	}
	switch len(found) {
	case 0:
		return nil, fmt.Errorf("%w: there is no queue %q", ErrBadDefinitions, queue)
	case 1:
		return found[0], nil
	default:
		return nil, fmt.Errorf("%w: queue %q is in %d virtual hosts; export one of them", ErrBadDefinitions, queue, len(found))
	}
}

func (d *definitions) queue(name string) (definedQueue, bool) {
	i, there := d.places[name]
	if !there {
		return definedQueue{}, false
	}
	return d.Queues[i], true
}

func (d *definitions) names() string {
	names := make([]string, len(d.Queues))
	for i, q := range d.Queues {
		names[i] = q.Name
	}
	return strings.Join(names, ", ")
}
