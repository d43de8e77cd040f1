package topology

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// usePolicies takes the policies that the broker reports, or estimates them if there are none.
func (d *definitions) usePolicies(reported Policies) {
	if d.policies = reported; reported == nil {
		d.estimatePolicies()
	}
}

// maxEstimated bounds the policies whose patterns are matched against every queue.
const maxEstimated = 1000

// estimatePolicies is for what is planned before there is a broker to ask. The broker's patterns are PCRE, and it also passes over a policy
// with a key that the type of the queue does not support.
func (d *definitions) estimatePolicies() {
	d.policies = Policies{}
	if d.unsure = len(d.Policies) > maxEstimated; d.unsure {
		return
	}
	slices.SortStableFunc(d.Policies, func(a, b definedPolicy) int { return cmp.Compare(b.Priority, a.Priority) })
	for _, p := range d.Policies {
		pattern, err := regexp.Compile(p.Pattern)
		if err != nil {
			d.unsure = true
			continue
		}
		for _, q := range d.Queues {
			if _, taken := d.policies[q.Name]; !taken && appliesTo(p.ApplyTo, q) && pattern.MatchString(q.Name) {
				d.policies[q.Name] = p.Definition
			}
		}
	}
}

func appliesTo(applyTo string, q definedQueue) bool {
	kind, _ := q.Arguments[argumentQueueType].(string)
	return slices.Contains([]string{"", "all", "queues", cmp.Or(kind, Classic) + "_queues", kind + "s"}, applyTo) // the last for streams
}

// settings returns what holds for a queue, by the keys of policies: those of its policy, and over them its arguments.
func (d *definitions) settings(name string) map[string]any {
	q, _ := d.queue(name)
	all := map[string]any{}
	maps.Copy(all, d.policies[name])
	for key, value := range q.Arguments {
		all[strings.TrimPrefix(key, "x-")] = value
	}
	return all
}

// bindingsBySource indexes the bindings to exchanges, and those to the queues that are wanted.
func (d *definitions) bindingsBySource(wanted func(queue string) bool) map[string][]definedBinding {
	index := map[string][]definedBinding{}
	for _, b := range d.Bindings {
		if b.Kind != "queue" || wanted(b.Destination) {
			index[b.Source] = append(index[b.Source], b)
		}
	}
	return index
}

// deadLetterTargets returns the queues to which a queue's dead letters may go over some bindings. Without a key of their own, messages keep
// theirs, and any queue of the exchange may be meant.
func (d *definitions) deadLetterTargets(name string, over map[string][]definedBinding) []string {
	s := d.settings(name)
	exchange, has := s[keyDeadLetterExchange].(string)
	key, keyed := s[keyDeadLetterKey].(string)
	switch {
	case !has:
		return nil
	case exchange == "" && keyed:
		return []string{key}
	default:
		return reached(exchange, over, func(b definedBinding) bool { return !keyed || routes(d.kinds[b.Source], b.Key, key) })
	}
}

// reached returns the queues that an exchange routes to by the bindings that are taken, also through other exchanges.
func reached(exchange string, over map[string][]definedBinding, taken func(definedBinding) bool) (queues []string) {
	seen := map[string]bool{exchange: true}
	for next := []string{exchange}; len(next) > 0; next = next[1:] {
		for _, b := range over[next[0]] {
			switch {
			case !taken(b):
			case b.Kind == "queue":
				queues = append(queues, b.Destination)
			case !seen[b.Destination]:
				seen[b.Destination], next = true, append(next, b.Destination)
			}
		}
	}
	slices.Sort(queues)
	return slices.Compact(queues)
}

// routes reports whether a binding of an exchange takes a key.
func routes(kind, binding, key string) bool {
	switch kind {
	case "direct":
		return binding == key
	case "topic":
		return keyMatches(binding, key)
	default:
		return true
	}
}

// returning returns the queues that dead-letter to the work queue, the shortest delay first.
func (d *definitions) returning(work string) (names []string) {
	there := d.bindingsBySource(func(queue string) bool { return queue == work })
	for _, q := range d.Queues {
		if q.Name != work && slices.Contains(d.deadLetterTargets(q.Name, there), work) {
			names = append(names, q.Name)
		}
	}
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(d.delay(a), d.delay(b)) })
	return names
}

// parking returns the one queue that takes what the work queue rejects. Otherwise it returns why that is unknown, or nothing if the work
// queue drops dead letters or only retries them.
func (d *definitions) parking(work string, retry []string) (queue, unknown string) {
	targets := d.deadLetterTargets(work, d.bindingsBySource(func(string) bool { return true }))
	exchange, deadLetters := d.settings(work)[keyDeadLetterExchange]
	if deadLetters && len(targets) == 0 {
		return "", fmt.Sprintf("queue %q dead-letters to exchange %q, and the definitions bind no queue for that", work, exchange)
	}
	switch targets = slices.DeleteFunc(targets, func(name string) bool { return name == work || slices.Contains(retry, name) }); {
	case len(targets) == 1:
		return targets[0], ""
	case len(targets) > 1:
		return "", fmt.Sprintf("queue %q may dead-letter to %d queues, such as %q and %q", work, len(targets), targets[0], targets[1])
	case d.unsure:
		return "", fmt.Sprintf("the broker does not say which policy applies to queue %q", work)
	default:
		return "", ""
	}
}
