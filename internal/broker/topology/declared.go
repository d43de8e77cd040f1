package topology

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// ErrNoRoute is wrapped when the messages of a run would reach none of the queues that a service
// has declared.
var ErrNoRoute = errors.New("messages would reach no queue")

// Undeclared returns the partial plan of a service that has not declared its queues yet. Declared
// builds the complete plan.
func Undeclared(path Path) *Plan {
	return &Plan{Orders: path.Exchange, Work: path.Work, SelfDeclared: true}
}

// Declared builds a plan from the export of a virtual host in which a service has declared its
// queues. keys are the routing keys of the run's messages; at least one must reach a queue (see Path.EachKey). Retry
// and parking queues that do not exist yet are omitted from Queues.
func Declared(text []byte, path Path, keys []string) (*Plan, error) {
	d, err := readDefinitions(text, path.Work)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(d.checkQueue(path.Work), d.checkRoute(path, keys)); err != nil {
		return nil, err
	}
	if _, exists := d.exchangeTypes[path.Events.Exchange]; !exists && path.Events.Exchange != "" {
		return nil, fmt.Errorf("service.done.event.exchange: exchange %q does not exist; correct the name, or define the exchange and the queues in setup.definitions",
			path.Events.Exchange)
	}
	p, _ := d.plan(path)
	work, _ := d.queue(path.Work)
	p.SelfDeclared, p.Transient = true, work.Exclusive || (path.Found && work.AutoDelete == true)
	for i := 0; (p.Transient || path.EachKey) && i < len(keys); i++ { // an unroutable message would count as lost
		if err := d.checkRoute(path, keys[i:i+1]); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// checkRoute returns an error that wraps ErrNoRoute if no key reaches a queue.
func (d *definitions) checkRoute(path Path, keys []string) error {
	if len(keys) == 0 {
		return nil
	}
	if _, exists := d.exchangeTypes[path.Exchange]; !exists && path.Exchange != "" {
		return fmt.Errorf("message.exchange: %w, since exchange %q does not exist; %s", ErrNoRoute, path.Exchange, d.routeRemedy(path.Work))
	}
	bindings := d.bindingsBySource(func(string) bool { return true })
	hasAlternate := d.mayUseAlternateExchange(path.Exchange, bindings)
	routed := func(key string) bool {
		if path.Exchange == "" {
			_, exists := d.queue(key)
			return exists
		}
		return hasAlternate || len(reachableQueues(path.Exchange, bindings, func(b definedBinding) bool { return BindingMatches(d.exchangeTypes[b.Source], b.Key, key) })) > 0
	}
	if slices.ContainsFunc(keys, routed) {
		return nil
	}
	return fmt.Errorf("message.routing_key: %w, since exchange %q has no route for the key %q; %s", ErrNoRoute, path.Exchange, keys[0], d.routeRemedy(path.Work))
}

// mayUseAlternateExchange reports whether an exchange, or one that it is bound to, may have an
// alternate exchange for unroutable messages. If so, checkRoute assumes that every key reaches a queue.
func (d *definitions) mayUseAlternateExchange(exchange string, bindings map[string][]definedBinding) bool {
	reached := map[string]bool{exchange: true}
	reachableQueues(exchange, bindings, func(b definedBinding) bool {
		if b.Kind != "queue" {
			reached[b.Destination] = true
		}
		return true
	})
	names := slices.Collect(maps.Keys(reached))
	byPolicy := func(p definedPolicy) bool {
		if p.Definition["alternate-exchange"] == nil || !slices.Contains([]string{"", "all", "exchanges"}, p.ApplyTo) {
			return false
		}
		pattern, err := regexp.Compile(p.Pattern) // the broker's patterns are PCRE, so one that fails here may match there
		return err != nil || len(d.Policies) > maxEstimatedPolicies || slices.ContainsFunc(names, pattern.MatchString)
	}
	return slices.ContainsFunc(d.Policies, byPolicy) || slices.ContainsFunc(d.items["exchanges"], func(e map[string]any) bool {
		name, _ := e["name"].(string)
		arguments, _ := e["arguments"].(map[string]any)
		return reached[name] && arguments["alternate-exchange"] != nil
	})
}

// routeRemedy suggests settings that reach the work queue.
func (d *definitions) routeRemedy(work string) string {
	binding := Binding{Key: work}
	if bindings := d.bindingsOf(work); len(bindings) > 0 {
		binding = bindings[0]
	}
	if binding.Exchange != "" && strings.ContainsAny(binding.Key, "*#") {
		return fmt.Sprintf("set message.exchange to %q and message.routing_key to a key that matches %q", binding.Exchange, binding.Key)
	}
	return fmt.Sprintf("set message.exchange to %q and message.routing_key to %q", binding.Exchange, binding.Key)
}

// NamesInExport returns the sorted names of the queues and exchanges in an export, without exclusive
// queues.
func NamesInExport(text []byte) (queues, exchanges []string, err error) {
	var d definitions
	if err := json.Unmarshal(text, &d); err != nil {
		return nil, nil, invalidJSON(text, err)
	}
	for _, q := range d.Queues {
		if !q.Exclusive {
			queues = append(queues, q.Name)
		}
	}
	for _, e := range d.Exchanges {
		exchanges = append(exchanges, e.Name)
	}
	slices.Sort(queues)
	slices.Sort(exchanges)
	return queues, exchanges, nil
}

// QuoteNames quotes at most limit names, and counts the rest.
func QuoteNames(names []string, limit int) string {
	var quoted []string
	for _, name := range names[:min(limit, len(names))] {
		quoted = append(quoted, strconv.Quote(name))
	}
	text := strings.Join(quoted, ", ")
	if more := len(names) - limit; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}
