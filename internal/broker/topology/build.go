package topology

import (
	"errors"
	"maps"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Exchange and queue names before the prefix is added, and routing keys.
const (
	ordersExchange     = "orders"
	retryExchange      = "inventory.orders.retry"
	deadLetterExchange = "inventory.orders.dlx"
	workQueue          = "inventory.orders"
	parkingQueue       = "inventory.orders.parking"
	eventsExchange     = "inventory.events"
	eventsQueue        = "inventory.events"
	subscriberQueue    = "billing.orders"
	subscribersPrefix  = "subscriber.orders"

	workBindingKey = "order.*"
	// returnKey is the routing key of a retry that comes back through the orders exchange. It
	// matches workBindingKey, so the retry also reaches the queues of other services that are bound
	// with that key. "return_via: exchange" demonstrates this leak.
	returnKey  = "order.retry"
	parkingKey = "inventory.orders.failed"
	// eventsBindingKey matches every event of the inventory service. An event's routing key is its
	// type, such as "stock.refused".
	eventsBindingKey = "stock.*"
)

// Policy keys. As queue arguments they have the prefix "x-".
const (
	keyDeadLetterExchange = "dead-letter-exchange"
	keyDeadLetterKey      = "dead-letter-routing-key"
	keyDeadLetterStrategy = "dead-letter-strategy"
	keyOverflow           = "overflow"
	keyDeliveryLimit      = "delivery-limit"
	keyConsumerTimeout    = "consumer-timeout"
	keyMaxLength          = "max-length"
	keyMessageTTL         = "message-ttl"
	// keySingleActive delivers a queue to one consumer at a time, with failover to the next. It is
	// an argument only: no policy can set it.
	keySingleActive = "single-active-consumer"
	// keyMaxPriority makes a classic queue heed priorities. It too is an argument only.
	keyMaxPriority = "max-priority"
)

// argumentQueueType is the queue argument that selects Quorum or Classic. No policy can set it.
const argumentQueueType = "x-queue-type"

// policyPriority is the priority of the run's policies. Only the matching policy with the highest
// priority applies to a queue, so a high value keeps the cluster's general policies off it.
const policyPriority = 1000

// Build returns the plan for the settings. Its error joins all problems; each wraps ErrBadSettings
// or ErrLosingCycle.
func Build(s Settings) (*Plan, error) {
	found := s.problems()
	if len(found) > 0 {
		return nil, errors.Join(found...)
	}
	b := builder{settings: s}
	plan := b.plan()
	if err := checkCycles(plan); err != nil && !s.LosingCycle {
		return nil, err
	}
	return plan, nil
}

type builder struct{ settings Settings }

func (b *builder) plan() *Plan {
	p := &Plan{
		Orders:     b.name(ordersExchange),
		Retry:      b.name(retryExchange),
		DeadLetter: b.name(deadLetterExchange),
		Work:       b.name(workQueue),
		Parking:    b.name(parkingQueue),
		ParkingKey: parkingKey,
	}
	p.Exchanges = []Exchange{{p.Orders, "topic"}, {p.Retry, "direct"}, {p.DeadLetter, "direct"}}
	p.Tiers = b.tiers()
	b.addWork(p)
	p.ReturnKeys = b.returnKeys(p)
	for _, q := range p.TierQueues() {
		b.addTier(p, q)
	}
	b.add(p, p.Parking, Binding{p.DeadLetter, p.Parking, parkingKey}, b.parkingSettings())
	if b.settings.Events {
		b.addEvents(p)
	}
	if b.settings.Subscriber {
		p.Subscriber = b.name(subscriberQueue)
		b.add(p, p.Subscriber, Binding{p.Orders, p.Subscriber, b.subscriberKey(p)}, b.keepAllSettings())
	}
	b.addSubscribers(p)
	return p
}

// addSubscribers appends the queues of Settings.Subscribers. They share one policy, as the queues of Settings.WorkQueues do.
func (b *builder) addSubscribers(p *Plan) {
	prefix := b.name(subscribersPrefix)
	others := len(p.Policies)
	for i := range b.settings.Subscribers {
		name := prefix + "." + strconv.Itoa(i+1)
		b.add(p, name, Binding{p.Orders, name, b.subscriberKey(p)}, b.keepAllSettings())
		p.Subscribers = append(p.Subscribers, name)
	}

	if len(p.Policies) > others {
		shared := policyOf(prefix, p.Policies[others].Definition)
		shared.Pattern = "^" + regexp.QuoteMeta(prefix+".")
		p.Policies = append(p.Policies[:others], shared)
	}
}

// addEvents appends the exchange and queue for the workers' outgoing events.
func (b *builder) addEvents(p *Plan) {
	p.Events, p.EventsQueue = b.name(eventsExchange), b.name(eventsQueue)
	p.Exchanges = append(p.Exchanges, Exchange{p.Events, "topic"})
	b.add(p, p.EventsQueue, Binding{p.Events, p.EventsQueue, eventsBindingKey}, b.keepAllSettings())
}

// name prepends the prefix, joined by a dot unless the prefix ends in a separator.
func (b *builder) name(plain string) string {
	prefix := b.settings.Prefix
	if prefix == "" || strings.ContainsAny(prefix[len(prefix)-1:], "._:-") {
		return prefix + plain
	}
	return prefix + "." + plain
}

// TierName returns the name of a delay: like Duration.String, without the zero parts ("5m" rather
// than "5m0s").
func TierName(d time.Duration) string {
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = s[:len(s)-2]
	}
	if strings.HasSuffix(s, "h0m") {
		s = s[:len(s)-2]
	}
	return s
}

// add appends a queue and its binding. The settings become queue arguments with DeclareArguments,
// and a policy with DeclarePolicy.
func (b *builder) add(p *Plan, name string, binding Binding, settings map[string]any) {
	if b.settings.queueType() == Classic {
		delete(settings, keyDeliveryLimit)
		delete(settings, keyDeadLetterStrategy)
	}
	q := Queue{Name: name, Arguments: map[string]any{argumentQueueType: b.settings.queueType()}, Intended: settings}
	switch b.settings.Declare {
	case DeclareArguments:
		for key, value := range settings {
			q.Arguments["x-"+key] = value
		}
	case DeclarePolicy:
		p.Policies = append(p.Policies, policyOf(name, settings))
	}
	p.Queues = append(p.Queues, q)
	p.Bindings = append(p.Bindings, binding)
}

func policyOf(queue string, settings map[string]any) Policy {
	return Policy{
		Name:       "spillway." + queue,
		Pattern:    "^" + regexp.QuoteMeta(queue) + "$",
		ApplyTo:    "queues",
		Priority:   policyPriority,
		Definition: maps.Clone(settings),
	}
}

func (b *builder) workSettings(p *Plan) map[string]any {
	s := map[string]any{
		keyDeadLetterExchange: p.DeadLetter,
		keyDeadLetterKey:      parkingKey,
		keyDeadLetterStrategy: b.settings.DeadLetterStrategy,
		keyOverflow:           "reject-publish",
	}
	if b.settings.DeliveryLimitTo == ToRetry {
		s[keyDeadLetterExchange] = p.Retry
		s[keyDeadLetterKey] = p.Tiers[0].Queues[0].RoutingKey
	}
	b.putDeliveryLimit(s, b.settings.DeliveryLimit)
	b.putDelayedRetry(s, p)
	b.putBackoff(s, p)
	if t := b.settings.ConsumerTimeout; t > 0 {
		s[keyConsumerTimeout] = t.Milliseconds()
	}
	if b.settings.MaxLength > 0 {
		s[keyMaxLength] = int64(b.settings.MaxLength)
	}
	return s
}

// tierSettings returns the settings of a tier queue, which dead-letters expired messages back to
// the work queue. They disable the delivery limit: the queue has no consumers, but the audit at the
// end of a run reads and requeues all its messages, which would count towards the limit.
func (b *builder) tierSettings(p *Plan, q TierQueue) map[string]any {
	s := map[string]any{
		keyDeadLetterExchange: "",
		keyDeadLetterKey:      p.Work,
		keyDeadLetterStrategy: b.settings.DeadLetterStrategy,
		keyOverflow:           "reject-publish",
	}
	if b.settings.ReturnVia == ViaExchange {
		s[keyDeadLetterExchange] = p.Orders
		s[keyDeadLetterKey] = returnKey
	}
	if b.settings.strategy() != MessageTTL {
		s[keyMessageTTL] = q.Delay.Milliseconds()
	}
	b.putDeliveryLimit(s, Unlimited)
	return s
}

// parkingSettings returns the settings of the parking queue. They are never empty, so that the
// queue has its own policy and no general policy applies to it.
func (b *builder) parkingSettings() map[string]any {
	s := b.keepAllSettings()
	if r := b.settings.ParkingRetention; r > 0 {
		s[keyMessageTTL] = r.Milliseconds()
	}
	return s
}

// keepAllSettings returns the settings of a queue without consumers that must keep every message,
// however often the audit reads and requeues it.
func (b *builder) keepAllSettings() map[string]any {
	s := map[string]any{keyOverflow: "reject-publish"}
	b.putDeliveryLimit(s, Unlimited)
	return s
}

// putDeliveryLimit sets the limit. Unlimited is omitted before RabbitMQ 4.0, which has no default
// limit and rejects -1.
func (b *builder) putDeliveryLimit(s map[string]any, limit int) {
	if limit == Unlimited && b.settings.BrokerMajor != 0 && b.settings.BrokerMajor < 4 {
		return
	}
	s[keyDeliveryLimit] = int64(limit)
}
