package topology

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
)

// usePolicies uses the policies that the broker reports, or estimates them if reported is nil.
func (d *definitions) usePolicies(reported Policies) {
	d.policies = reported
	if reported == nil {
		d.estimatePolicies()
	}
}

// maxEstimatedPolicies is the largest number of policies for which estimatePolicies matches every pattern
// against every queue. With more, it estimates nothing.
const maxEstimatedPolicies = 1000

// estimatePolicies works out which policy applies to each queue when there is no broker to ask yet.
// The result can be wrong: the broker's patterns are PCRE, not Go's syntax, and the broker skips a
// policy with a key that the queue type does not support.
func (d *definitions) estimatePolicies() {
	d.policies = Policies{}
	if d.policiesUncertain = len(d.Policies) > maxEstimatedPolicies; d.policiesUncertain {
		return
	}
	slices.SortStableFunc(d.Policies, func(a, b definedPolicy) int { return cmp.Compare(b.Priority, a.Priority) })
	for _, p := range d.Policies {
		pattern, err := regexp.Compile(p.Pattern)
		if err != nil {
			d.policiesUncertain = true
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
	return slices.Contains([]string{"", "all", "queues", cmp.Or(kind, Classic) + "_queues", kind + "s"}, applyTo) // the last matches "streams"
}

// effective returns the settings of a queue, on a broker of any version.
func (d *definitions) effective(name string) Effective {
	q, _ := d.queue(name)
	kind, _ := q.Arguments[argumentQueueType].(string)
	declared := Declaration{Type: cmp.Or(kind, Classic), Arguments: asText(q.Arguments), Policy: asText(d.policies[name])}
	return declared.Effective()
}

// bindingsBySource groups bindings by their source exchange. It includes every binding that leads
// to another exchange, but only those that lead to a queue for which wanted is true.
func (d *definitions) bindingsBySource(wanted func(queue string) bool) map[string][]definedBinding {
	index := map[string][]definedBinding{}
	for _, b := range d.Bindings {
		if b.Kind != "queue" || wanted(b.Destination) {
			index[b.Source] = append(index[b.Source], b)
		}
	}
	return index
}

// deadLetterTargets returns the queues that a queue's dead letters may reach through the bindings.
// Without a dead-letter routing key, messages keep their own, so any queue bound to the exchange is
// a candidate.
func (d *definitions) deadLetterTargets(name string, bindings map[string][]definedBinding) []string {
	e := d.effective(name)
	exchange, key := e.DeadLetterExchange, e.DeadLetterKey
	switch {
	case exchange == nil:
		return nil
	case *exchange == "" && key != nil:
		return []string{*key}
	default:
		return reachableQueues(*exchange, bindings, func(b definedBinding) bool {
			return key == nil || BindingMatches(d.exchangeTypes[b.Source], b.Key, *key)
		})
	}
}

// reachableQueues returns the queues that an exchange reaches through the matching bindings,
// including through other exchanges.
func reachableQueues(exchange string, bindings map[string][]definedBinding, matches func(definedBinding) bool) (queues []string) {
	seen := map[string]bool{exchange: true}
	for next := []string{exchange}; len(next) > 0; next = next[1:] {
		for _, b := range bindings[next[0]] {
			switch {
			case !matches(b):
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

// BindingMatches reports whether a binding on an exchange of that kind matches a key. Kinds other than direct and topic
// always match: they route by headers, which a redriven copy keeps, or by a plugin's rules.
func BindingMatches(kind, binding, key string) bool {
	switch kind {
	case "direct":
		return binding == key
	case "topic":
		return keyMatches(binding, key)
	default:
		return true
	}
}

// retryQueues returns the queues that dead-letter to the work queue, shortest delay first.
func (d *definitions) retryQueues(work string) (names []string) {
	toWork := d.bindingsBySource(func(queue string) bool { return queue == work })
	for _, q := range d.Queues {
		if q.Name != work && slices.Contains(d.deadLetterTargets(q.Name, toWork), work) {
			names = append(names, q.Name)
		}
	}
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(d.delay(a), d.delay(b)) })
	return names
}

// parking returns the single queue that receives the work queue's dead letters, or the reason why
// that queue is unknown. Both results are "" if the work queue drops its dead letters or sends them
// only to retry queues.
func (d *definitions) parking(work string, retry []string) (queue, whyUnknown string) {
	targets := d.deadLetterTargets(work, d.bindingsBySource(func(string) bool { return true }))
	exchange := d.effective(work).DeadLetterExchange
	if exchange != nil && len(targets) == 0 {
		return "", fmt.Sprintf("queue %q dead-letters to exchange %q, and the definitions bind no matching queue to it", work, *exchange)
	}
	switch targets = slices.DeleteFunc(targets, func(name string) bool { return name == work || slices.Contains(retry, name) }); {
	case len(targets) == 1:
		return targets[0], ""
	case len(targets) > 1:
		return "", fmt.Sprintf("queue %q may dead-letter to %d queues, such as %q and %q", work, len(targets), targets[0], targets[1])
	case d.policiesUncertain:
		return "", fmt.Sprintf("the broker does not report which policy applies to queue %q", work)
	default:
		return "", ""
	}
}
