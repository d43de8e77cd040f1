package topology

import (
	"bytes"
	"cmp"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// definitions is the routing-related part of RabbitMQ's export of one virtual host.
type definitions struct {
	Exchanges []definedExchange `json:"exchanges"`
	Queues    []definedQueue    `json:"queues"`
	Bindings  []definedBinding  `json:"bindings"`
	Policies  []definedPolicy   `json:"policies"`

	items map[string][]map[string]any // the objects above by kind, as raw JSON fields, without the virtual host name

	queueIndex        map[string]int    // index in Queues, by name
	exchangeTypes     map[string]string // exchange types, by name
	policies          Policies
	policiesUncertain bool // policies is an estimate that had to skip some or all policies
}

type definedExchange struct {
	Name string `json:"name"`
	Type string `json:"type"`
}

type definedQueue struct {
	Vhost     string         `json:"vhost"` // never read; declared so that invalidJSON can locate a vhost that is not a string
	Name      string         `json:"name"`
	Arguments map[string]any `json:"arguments"`

	Exclusive  bool `json:"exclusive"`   // the broker's own exports have no such queues
	AutoDelete any  `json:"auto_delete"` // true, or "true" in a file that was written by hand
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

// builtInExchanges lists the exchanges that every virtual host has. Exports omit them.
var builtInExchanges = []definedExchange{{"amq.direct", "direct"}, {"amq.fanout", "fanout"}, {"amq.topic", "topic"}, {"amq.headers", "headers"}, {"amq.match", "headers"}}

// importedKinds lists the sections of an export that a run imports. Users and permissions are left
// out, and so are all parameters but operator policies (such as shovels to other brokers).
var importedKinds = []string{"exchanges", "queues", "bindings", "policies", kindParameters}

// Size limits of an export. They bound the memory needed to parse one, and allow about 50,000
// queues with one binding each.
const (
	maxObjects = 200_000
	maxValues  = 1_000_000
)

// UsedParts reduces an export to what a run imports: the exchanges, queues, bindings, policies and
// operator policies of the virtual host that contains queue. It returns compact JSON with sorted keys.
func UsedParts(text []byte, queue string) ([]byte, error) {
	d, err := readDefinitions(text, queue)
	if err != nil {
		return nil, err
	}
	return d.marshal(len(text))
}

// marshal returns the items as compact JSON with sorted keys. size is the expected length: a buffer that has to grow
// to several megabytes allocates five times as much.
func (d *definitions) marshal(size int) ([]byte, error) {
	out := bytes.NewBuffer(make([]byte, 0, size))
	err := jsonv2.MarshalWrite(out, d.items, json.DefaultOptionsV1())
	return out.Bytes(), err
}

// readDefinitions parses the definitions of the virtual host that contains the work queue. An
// export of a whole broker has several virtual hosts. One without the work queue must have only one.
func readDefinitions(text []byte, work string) (*definitions, error) {
	if bytes.Count(text, []byte("{")) > maxObjects || bytes.Count(text, []byte(","))+bytes.Count(text, []byte("[")) > maxValues {
		return nil, fmt.Errorf("%w: the export has more than %d objects or %d values; export only the virtual host of the service", ErrBadDefinitions, maxObjects, maxValues)
	}
	sections := map[string]json.RawMessage{}
	if err := json.Unmarshal(text, &sections); err != nil {
		return nil, invalidJSON(text, err)
	}
	d := &definitions{items: map[string][]map[string]any{}}
	for _, kind := range importedKinds {
		decoder := json.NewDecoder(bytes.NewReader(sections[kind]))
		decoder.UseNumber() // passes numbers to the broker unchanged
		var items []map[string]any
		if err := decoder.Decode(&items); sections[kind] != nil && err != nil {
			return nil, invalidJSON(text, err)
		}
		if items == nil {
			items = []map[string]any{} // the broker fails with an internal error on a null list
		}
		d.items[kind] = items
	}
	d.items[kindParameters] = operatorPoliciesAmong(d.items[kindParameters])
	vhost, err := d.vhostOf(work)
	if err != nil {
		return nil, err
	}
	if _, named := vhost.(string); !named && vhost != nil {
		return nil, invalidJSON(text, errors.New("unexpected value for queues.vhost"))
	}
	d.keepVhost(vhost)
	if len(d.items[kindParameters]) == 0 { // the checksums of stored copies cover no such section
		delete(d.items, kindParameters)
	}
	d.dropDanglingBindings()
	filtered, err := d.marshal(len(text))
	if err == nil {
		err = json.Unmarshal(filtered, d)
	}
	if err != nil {
		return nil, invalidJSON(text, err)
	}
	d.Exchanges = append(d.Exchanges, builtInExchanges...)
	d.index()
	return d, nil
}

// keepVhost removes the items of other virtual hosts, and the field "vhost" from the rest. A nil
// vhost keeps every item.
func (d *definitions) keepVhost(vhost any) {
	for kind, items := range d.items {
		items = slices.DeleteFunc(items, func(item map[string]any) bool {
			return vhost != nil && item["vhost"] != vhost // nil for a single-vhost export, which names it only in policies (RabbitMQ 3.10)
		})
		for _, item := range items {
			delete(item, "vhost")
		}
		d.items[kind] = items
	}
}

// invalidJSON returns an ErrBadDefinitions with the line of the problem, which it finds by decoding
// the whole text again.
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

// index builds the lookup tables for queues and exchanges.
func (d *definitions) index() {
	d.queueIndex = make(map[string]int, len(d.Queues))
	for i, q := range slices.Backward(d.Queues) {
		d.queueIndex[q.Name] = i
	}
	d.exchangeTypes = make(map[string]string, len(d.Exchanges))
	for _, e := range d.Exchanges {
		d.exchangeTypes[e.Name] = e.Type
	}
}

// dropDanglingBindings removes the bindings of missing queues. An export omits exclusive queues but
// includes their bindings.
func (d *definitions) dropDanglingBindings() {
	queues := map[string]bool{}
	for _, q := range d.items["queues"] {
		queues[fmt.Sprint(q["name"])] = true
	}
	d.items["bindings"] = slices.DeleteFunc(d.items["bindings"], func(b map[string]any) bool {
		return b["destination_type"] == "queue" && !queues[fmt.Sprint(b["destination"])]
	})
}

// checkBindings returns an error that names the first binding with a missing exchange, which would fail
// the import. Exports omit the exchanges of the broker's own features, such as amq.rabbitmq.trace.
func (d *definitions) checkBindings() error {
	for _, b := range d.Bindings {
		exchanges := []string{b.Source}
		if b.Kind == "exchange" {
			exchanges = append(exchanges, b.Destination)
		}
		for _, name := range exchanges {
			if _, exists := d.exchangeTypes[name]; !exists && name != "" && !strings.HasPrefix(name, "amq.rabbitmq.") {
				return fmt.Errorf(`%w: the binding from %q to %s %q needs exchange %q, which is missing; correct the name, or add it to "exchanges"`,
					ErrBadDefinitions, b.Source, b.Kind, b.Destination, name)
			}
		}
	}
	return nil
}

// checkQueue returns an error if the definitions lack a queue.
func (d *definitions) checkQueue(name string) error {
	if _, exists := d.queue(name); !exists {
		return fmt.Errorf("%w: there is no queue %q", ErrBadDefinitions, name)
	}
	return nil
}

// vhostOf returns the virtual host of a queue, or nil if a single-vhost export does not name it.
func (d *definitions) vhostOf(queue string) (vhost any, err error) {
	var found []any
	for _, item := range d.items["queues"] {
		if item["name"] == queue {
			found = append(found, item["vhost"])
		}
	}
	switch len(found) {
	case 0:
		return nil, d.checkOneVhost(queue)
	case 1:
		return found[0], nil
	default:
		return nil, fmt.Errorf("%w: queue %q is in %d virtual hosts; export one of them", ErrBadDefinitions, queue, len(found))
	}
}

func (d *definitions) queue(name string) (definedQueue, bool) {
	i, ok := d.queueIndex[name]
	if !ok {
		return definedQueue{}, false
	}
	return d.Queues[i], true
}

func (d *definitions) queueNames() string {
	names := make([]string, len(d.Queues))
	for i, q := range d.Queues {
		names[i] = q.Name
	}
	return strings.Join(names, ", ")
}
