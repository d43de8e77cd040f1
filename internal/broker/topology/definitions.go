package topology

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Path names the queues that the messages of a user's service pass through.
type Path struct {
	Exchange string   // exchange that producers publish to
	Work     string   // queue that the service consumes
	Found    bool     // the run has found Work by its route, not by its name; see AutoQueue
	Retry    []string // retry queues; empty selects those that dead-letter to Work
	Parking  string   // parking queue; "" selects the one that Work dead-letters to
	Events   Binding  // binds the run's own queue to the exchange of the service's events; none if its Exchange is ""
	EachKey  bool     // every routing key of the run's messages must reach a queue, not just one of them

	// Policies is the effective policy of each queue, as the broker reports it. If nil, it is
	// estimated from the patterns in the definitions.
	Policies Policies
	// Target is the broker that will import the definitions; what it does not support is removed
	// from them. If nil, nothing is removed.
	Target *Target
}

// Policies holds the effective policy of each queue, by queue name and policy key.
type Policies map[string]map[string]any

// ErrBadDefinitions is wrapped when definitions cannot be parsed or lack the queues of a path.
var ErrBadDefinitions = errors.New("unusable definitions")

// FromDefinitions builds a plan from a RabbitMQ definitions export. The plan lists only the queues
// of the path and the bindings of the work queue; everything else that the service needs is in
// Plan.Definitions. If they lack the work queue, the service declares it, and Declared completes the plan.
func FromDefinitions(text []byte, path Path) (*Plan, error) {
	d, err := readDefinitions(text, path.Work)
	if err != nil {
		return nil, err
	}
	if err := d.checkBindings(); err != nil {
		return nil, err
	}
	p, err := d.checkedPlan(path)
	if err != nil {
		return nil, err
	}
	if path.Target != nil {
		if p.Omitted, err = d.dropUnsupported(*path.Target, p.QueueNames(), path.Exchange, path.Events.Exchange); err != nil {
			return nil, err
		}
	}
	d.exemptEventQueue(path.Events)
	p.Definitions, err = d.marshal(len(text))
	return p, err
}

// checkedPlan is like plan, but requires the queues and exchanges of the path, unless the service declares
// the work queue: then it may declare those, too.
func (d *definitions) checkedPlan(path Path) (*Plan, error) {
	p, missing := d.plan(path)
	switch {
	case slices.Contains(missing, path.Work):
		p.SelfDeclared = true
		p.Extra = nil // its exchange may not exist yet
		return p, nil
	case len(missing) > 0:
		return nil, fmt.Errorf("%w: there is no queue %q among %s", ErrBadDefinitions, missing[0], d.queueNames())
	default:
		return p, d.checkExchanges(path.Exchange, path.Events.Exchange)
	}
}

// plan builds the plan for the queues of a path. missing lists the queues that the definitions
// lack.
func (d *definitions) plan(path Path) (p *Plan, missing []string) {
	d.usePolicies(path.Policies)
	p = &Plan{Orders: path.Exchange, Work: path.Work, Parking: path.Parking, Bindings: d.bindingsOf(path.Work), Extra: eventQueuePlan(path.Events)}
	retry := path.Retry
	if len(retry) == 0 {
		retry = d.retryQueues(path.Work)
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

// Existing builds a plan for queues that are already in use, from the broker's export.
func Existing(text []byte, path Path) (*Plan, error) {
	d, err := readDefinitions(text, path.Work)
	if err != nil {
		return nil, err
	}
	p, err := d.checkedPlan(path)
	if err = cmp.Or(d.checkQueue(path.Work), err); err != nil {
		return nil, err
	}
	p.InUse = true
	return p, nil
}

// FromNames builds a plan for queues that are already in use, like Existing, but from their names
// alone, for when the broker's export is not available.
func FromNames(path Path) *Plan {
	p := &Plan{Orders: path.Exchange, Work: path.Work, Parking: path.Parking, Queues: []Queue{{Name: path.Work}}, Extra: eventQueuePlan(path.Events), InUse: true}
	for _, name := range path.Retry {
		p.Queues = append(p.Queues, Queue{Name: name})
		p.Tiers = append(p.Tiers, Tier{Name: name, Queues: []TierQueue{{Queue: name, RoutingKey: name}}})
	}
	if path.Parking != "" {
		p.Queues = append(p.Queues, Queue{Name: path.Parking})
	} else {
		p.ParkingUnknown = fmt.Sprintf("the broker does not report where queue %q dead-letters to", path.Work)
	}
	return p
}

// eventQueueExpiry is how long the event queue may be unused before the broker deletes it, which
// cleans up after a killed run.
const eventQueueExpiry = time.Hour

// eventQueuePlan plans the queue in which the run collects the events that the service publishes,
// or returns nil if b has no exchange. The queue has its own policy, so that no general policy
// discards events before they are read.
func eventQueuePlan(b Binding) *Plan {
	if b.Exchange == "" {
		return nil
	}
	return &Plan{
		Queues: []Queue{{
			Name: b.Queue, Arguments: map[string]any{argumentQueueType: Quorum, "x-expires": eventQueueExpiry.Milliseconds()},
			Intended: map[string]any{keyOverflow: "reject-publish", "expires": eventQueueExpiry.Milliseconds()},
		}},
		Bindings: []Binding{b},
		Policies: []Policy{policyOf(b.Queue, map[string]any{keyOverflow: "reject-publish"})},
	}
}

// checkExchanges returns an error that names the first missing exchange. The default exchange
// always exists.
func (d *definitions) checkExchanges(names ...string) error {
	var existing []string
	for _, e := range d.Exchanges {
		existing = append(existing, e.Name)
	}
	for _, name := range names {
		if name != "" && !slices.Contains(existing, name) {
			return fmt.Errorf("%w: there is no exchange %q among %s", ErrBadDefinitions, name, strings.Join(existing, ", "))
		}
	}
	return nil
}

// delay returns a queue's message TTL, or 0 if it has none.
func (d *definitions) delay(name string) time.Duration {
	return d.effective(name).MessageTTL.Duration()
}

// addTier adds a retry queue to the tier of its delay. A queue without a TTL is its own tier, named
// after the queue.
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
