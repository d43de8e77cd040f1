package topology

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Path names the queues through which the messages of somebody else's service go.
type Path struct {
	Exchange string   // that producers publish to
	Work     string   // queue that the service consumes
	Retry    []string // queues in which messages wait for their next attempt; empty looks for those that dead-letter to Work
	Parking  string   // queue of those that were given up; "" looks for the one that Work dead-letters to
	Events   Binding  // of a queue of the run's own, which gathers what the service publishes about its work; without an exchange there is none

	// Policies is what the broker says is in effect on each queue. With nil, it is estimated from the patterns in the definitions.
	Policies Policies
	// Target is the broker that is to import the definitions. With nil, nothing is left out of them.
	Target *Target
}

// Policies holds the effective policy of each queue, by queue name and policy key.
type Policies map[string]map[string]any

// ErrBadDefinitions is wrapped when definitions cannot be read, or do not have the queues of a path.
var ErrBadDefinitions = errors.New("the definitions do not fit")

// Defined makes a plan of queues that others have defined, in the format in which RabbitMQ exports them. Of these it has the queues of the path
// alone, and the bindings of the work queue; all that the service needs beside them is in Definitions.
func Defined(text []byte, path Path) (*Plan, error) {
	d, err := readDefinitions(text, path.Work)
	if err != nil {
		return nil, err
	}
	p, missing := d.plan(path)
	if len(missing) > 0 {
		return nil, fmt.Errorf("%w: there is no queue %q among %s", ErrBadDefinitions, missing[0], d.names())
	}
	if err := d.haveExchanges(path.Exchange, path.Events.Exchange); err != nil {
		return nil, err
	}
	if path.Target != nil {
		if p.Omitted, err = d.fit(*path.Target, p.QueueNames(), path.Exchange, path.Events.Exchange); err != nil {
			return nil, err
		}
	}
	p.Definitions, err = json.Marshal(d.items)
	return p, err
}

// plan finds the queues of a path. missing are those that the definitions lack.
func (d *definitions) plan(path Path) (p *Plan, missing []string) {
	d.usePolicies(path.Policies)
	p = &Plan{Orders: path.Exchange, Work: path.Work, Parking: path.Parking, Bindings: d.bindingsOf(path.Work), Beside: gathering(path.Events)}
	retry := path.Retry
	if len(retry) == 0 {
		retry = d.returning(path.Work)
	}
	if p.Parking == "" {
		p.Parking, p.ParkingUnknown = d.parking(path.Work, retry)
	}
	for _, name := range retry {
		d.addTier(p, name)
	}
	names := append([]string{p.Work}, retry...)
	if p.Parking != "" {
		names = append(names, p.Parking)
	}
	for _, name := range names {
		if q, exists := d.queue(name); exists {
			p.Queues = append(p.Queues, Queue{Name: name, Arguments: q.Arguments})
		} else {
			missing = append(missing, name)
		}
	}
	return p, missing
}

// bindingsOf returns the bindings of a queue to named exchanges.
func (d *definitions) bindingsOf(queue string) (all []Binding) {
	for _, b := range d.Bindings {
		if b.Destination == queue && b.Kind == "queue" && b.Source != "" {
			all = append(all, Binding{Exchange: b.Source, Queue: b.Destination, Key: b.Key})
		}
	}
	return all
}

// Existing makes a plan of queues that others use, from what the broker exports of them.
func Existing(text []byte, path Path) (*Plan, error) {
	p, err := Defined(text, path)
	if err != nil {
		return nil, err
	}
	p.Definitions, p.InUse = nil, true
	return p, nil
}

// Named makes the same of nothing but their names.
func Named(path Path) *Plan {
	p := &Plan{Orders: path.Exchange, Work: path.Work, Parking: path.Parking, Queues: []Queue{{Name: path.Work}}, Beside: gathering(path.Events), InUse: true}
	for _, name := range path.Retry {
		p.Queues = append(p.Queues, Queue{Name: name})
		p.Tiers = append(p.Tiers, Tier{Name: name, Queues: []TierQueue{{Queue: name, RoutingKey: name}}})
	}
	if path.Parking != "" {
		p.Queues = append(p.Queues, Queue{Name: path.Parking})
	} else {
		p.ParkingUnknown = fmt.Sprintf("the broker does not say where queue %q dead-letters to", path.Work)
	}
	return p
}

// abandoned is after how long without a reader the broker removes a queue whose run was killed.
const abandoned = time.Hour

// gathering is a queue that keeps every event until it is read. It has a policy of its own, so that no general one lets events go; nil for none.
func gathering(b Binding) *Plan {
	if b.Exchange == "" {
		return nil
	}
	return &Plan{
		Queues: []Queue{{
			Name: b.Queue, Arguments: map[string]any{argumentQueueType: Quorum, "x-expires": abandoned.Milliseconds()},
			Intended: map[string]any{keyOverflow: "reject-publish", "expires": abandoned.Milliseconds()},
		}},
		Bindings: []Binding{b},
		Policies: []Policy{policyOf(b.Queue, map[string]any{keyOverflow: "reject-publish"})},
	}
}

// haveExchanges returns an error that names the first exchange that is missing; "" is always there.
func (d *definitions) haveExchanges(names ...string) error {
	var known []string
	for _, e := range d.Exchanges {
		known = append(known, e.Name)
	}
	for _, name := range names {
		if name != "" && !slices.Contains(known, name) {
			return fmt.Errorf("%w: there is no exchange %q among %s", ErrBadDefinitions, name, strings.Join(known, ", "))
		}
	}
	return nil
}

// delay returns after which time a queue lets go of its messages; 0 when it is not the queue that says so.
func (d *definitions) delay(name string) time.Duration {
	ms, err := strconv.ParseFloat(fmt.Sprint(d.settings(name)[keyMessageTTL]), 64)
	if err != nil {
		return 0
	}
	return time.Duration(ms * float64(time.Millisecond))
}

// addTier adds a retry queue to the tier of its delay. One without a delay of its own is a tier by its name.
func (d *definitions) addTier(p *Plan, name string) {
	delay := d.delay(name)
	tier := Tier{Name: name, Nominal: delay}
	if delay > 0 {
		tier.Name = TierName(delay)
	}
	i := slices.IndexFunc(p.Tiers, func(t Tier) bool { return t.Name == tier.Name })
	if i < 0 {
		i, p.Tiers = len(p.Tiers), append(p.Tiers, tier)
	}
	p.Tiers[i].Queues = append(p.Tiers[i].Queues, TierQueue{Queue: name, RoutingKey: name, Delay: delay})
}
