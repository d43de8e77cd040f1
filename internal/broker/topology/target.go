package topology

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Target describes what the broker that imports the definitions supports.
type Target struct {
	ExchangeTypes []string
	Mirroring     bool // classic queue mirroring, which RabbitMQ 4.0 removed
}

// dropUnsupported removes what the target would reject and the run does not need, and describes
// each omission. queues and exchanges are those that the run uses.
func (d *definitions) dropUnsupported(t Target, queues []string, exchanges ...string) (omitted []string, err error) {
	if omitted, err = d.dropUnsupportedExchanges(t, queues, exchanges); err != nil {
		return nil, err
	}
	return append(omitted, d.dropUnsupportedPolicies(t)...), nil
}

func (d *definitions) dropUnsupportedExchanges(t Target, queues, exchanges []string) (omitted []string, err error) {
	bindings := d.bindingsBySource(func(queue string) bool { return slices.Contains(queues, queue) })
	dropped := map[string]bool{}
	for _, e := range d.Exchanges {
		if e.Type == "" || slices.Contains(t.ExchangeTypes, e.Type) {
			continue
		}
		if slices.Contains(exchanges, e.Name) || len(reachableQueues(e.Name, bindings, func(definedBinding) bool { return true })) > 0 {
			return nil, fmt.Errorf("%w: the service's messages pass through exchange %q, and the broker has no exchange type %s; "+
				"run with --uri on a broker that has the plugin for it", ErrBadDefinitions, e.Name, e.Type)
		}
		dropped[e.Name] = true
		omitted = append(omitted, fmt.Sprintf("exchange %q, since the broker has no type %s and it leads to no queue of the service", e.Name, e.Type))
	}
	isDropped := func(item map[string]any, key string) bool { return dropped[fmt.Sprint(item[key])] }
	d.items["exchanges"] = slices.DeleteFunc(d.items["exchanges"], func(e map[string]any) bool { return isDropped(e, "name") })
	d.items["bindings"] = slices.DeleteFunc(d.items["bindings"], func(b map[string]any) bool {
		return isDropped(b, "source") || (b["destination_type"] == "exchange" && isDropped(b, "destination"))
	})
	return omitted, nil
}

// dropUnsupportedPolicies removes unsupported mirroring, placement and federation keys, and any
// policy or operator policy that is left empty.
func (d *definitions) dropUnsupportedPolicies(t Target) (omitted []string) {
	isLeftEmpty := func(policy map[string]any, description string) bool {
		definition, _ := policy["definition"].(map[string]any)
		keys := slices.DeleteFunc(slices.Sorted(maps.Keys(definition)), t.supports)
		if len(keys) == 0 {
			return false
		}
		if _, forExchanges := definition["alternate-exchange"]; slices.Contains(keys, "ha-mode") && !forExchanges {
			policy["apply-to"] = "classic_queues" // a policy with ha-mode applied only to classic queues; keep it so without the key
		}
		for _, key := range keys {
			delete(definition, key)
		}
		omitted = append(omitted, fmt.Sprintf("%s of %s, which a run on this broker does not use", strings.Join(keys, ", "), description))
		return len(definition) == 0
	}
	d.items["policies"] = slices.DeleteFunc(d.items["policies"], func(policy map[string]any) bool {
		return isLeftEmpty(policy, fmt.Sprintf("policy %q", policy["name"]))
	})
	if parameters, exist := d.items[kindParameters]; exist {
		d.items[kindParameters] = slices.DeleteFunc(parameters, func(parameter map[string]any) bool {
			return isLeftEmpty(operatorPolicyOf(parameter), fmt.Sprintf("operator policy %q", parameter["name"]))
		})
	}
	return omitted
}

// supports reports whether a policy key can be imported. Federation keys never can, because the
// upstreams that they refer to are parameters, which are not imported.
func (t Target) supports(key string) bool {
	mirroring := strings.HasPrefix(key, "ha-") || key == "queue-master-locator"
	return !strings.HasPrefix(key, "federation-upstream") && (t.Mirroring || !mirroring)
}
