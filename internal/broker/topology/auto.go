package topology

import (
	"fmt"
	"slices"
	"strings"
)

// AutoQueue is the value of service.queue for a work queue without a fixed name: the one that the load
// reaches, and that the service consumes.
const AutoQueue = "auto"

// IsServerNamed reports whether RabbitMQ has chosen the name of a queue.
func IsServerNamed(queue string) bool { return strings.HasPrefix(queue, "amq.gen-") }

// Inputs returns the queues of an export that messages to path.Exchange with the keys may reach, and all
// its exclusive queues. Both lists are sorted.
func Inputs(text []byte, path Path, keys []string) (reached, exclusive []string, err error) {
	d, err := readDefinitions(text, AutoQueue)
	if err != nil {
		return nil, nil, err
	}
	for _, q := range d.Queues {
		if q.Exclusive {
			exclusive = append(exclusive, q.Name)
		}
		if path.Exchange == "" && slices.Contains(keys, q.Name) {
			reached = append(reached, q.Name)
		}
	}
	if path.Exchange != "" {
		reached = reachableQueues(path.Exchange, d.bindingsBySource(func(string) bool { return true }), func(b definedBinding) bool {
			return slices.ContainsFunc(keys, func(key string) bool { return BindingMatches(d.exchangeTypes[b.Source], b.Key, key) })
		})
	}
	slices.Sort(reached)
	slices.Sort(exclusive)
	return reached, exclusive, nil
}

// checkOneVhost rejects an export of several virtual hosts.
func (d *definitions) checkOneVhost(queue string) error {
	var vhost any
	for _, items := range d.items {
		for _, item := range items {
			name, named := item["vhost"].(string)
			if named && vhost != nil && vhost != name {
				return fmt.Errorf("%w: they have several virtual hosts, and service.queue %s selects none; correct it, or export one of them", ErrBadDefinitions, queue)
			}
			if named {
				vhost = name
			}
		}
	}
	return nil
}
