package topology

import (
	"encoding/json"
	"fmt"
	"slices"
)

// An export lists operator policies among its parameters, and not among its policies.
const (
	kindParameters          = "parameters"
	componentOperatorPolicy = "operator_policy"
)

// operatorPoliciesAmong removes all other parameters, which may hold credentials.
//
// rabbitmqctl may export a definition as a list of pairs, which no broker imports
// (rabbitmq-server#14793). Such a list becomes an object.
func operatorPoliciesAmong(parameters []map[string]any) []map[string]any {
	policies := slices.DeleteFunc(parameters, func(parameter map[string]any) bool { return parameter["component"] != componentOperatorPolicy })
	for _, parameter := range policies {
		policy := operatorPolicyOf(parameter)
		if pairs, isList := policy["definition"].([]any); isList {
			policy["definition"] = objectOfPairs(pairs)
		}
	}
	return policies
}

// operatorPolicyOf returns the pattern, the priority and the definition of a parameter, or nil.
func operatorPolicyOf(parameter map[string]any) map[string]any {
	policy, _ := parameter["value"].(map[string]any)
	return policy
}

// objectOfPairs returns a list of keys and values as an object. It returns any other list as it is,
// for the broker to reject.
func objectOfPairs(pairs []any) any {
	object := map[string]any{}
	for _, item := range pairs {
		pair, _ := item.([]any)
		if len(pair) != 2 {
			return pairs
		}
		object[fmt.Sprint(pair[0])] = pair[1]
	}
	return object
}

// exemptEventQueue keeps the operator policies of the export from the run's event queue, whose
// events they could discard. Only the one with the highest priority applies to a queue
// (rabbitmq.com/docs/policies), so it adds one that only repeats the queue's expiry.
func (d *definitions) exemptEventQueue(events Binding) {
	if events.Exchange == "" || len(d.items[kindParameters]) == 0 {
		return
	}
	var highest int64
	for _, parameter := range d.items[kindParameters] {
		number, _ := operatorPolicyOf(parameter)["priority"].(json.Number)
		priority, _ := number.Int64() // the broker rejects an invalid one
		highest = max(highest, priority)
	}
	own := policyOf(events.Queue, map[string]any{"expires": eventQueueExpiry.Milliseconds()})
	d.items[kindParameters] = append(d.items[kindParameters], map[string]any{
		"component": componentOperatorPolicy,
		"name":      own.Name,
		"value":     map[string]any{"pattern": own.Pattern, "apply-to": own.ApplyTo, "priority": highest + 1, "definition": own.Definition},
	})
}
