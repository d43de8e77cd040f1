package rabbit

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"

	"spillway/internal/broker"
	"spillway/internal/profile"
)

const keyDeliveryLimit = "delivery-limit"

// CheckRead implements admin.Namespace. Before RabbitMQ 4.3, a quorum queue counts a nack as a failed
// delivery. Only the management API tells a queue's type.
func (ns *namespace) CheckRead(ctx context.Context, queue string) error {
	version, _, err := ns.admin.serverLimits(ctx)
	if err != nil {
		return err
	}

	q, err := ns.readQueue(ctx, queue)
	limit := q.effective(version).DeliveryLimit
	switch {
	case q.AutoDelete:
		return fmt.Errorf("queue %q %w: it is auto-delete, so the broker would delete it with its messages after the read; "+
			"shovel them to a queue that is not", queue, broker.ErrUnsafeRead)
	case nackIsUncounted(version):
		return nil
	case err != nil:
		return fmt.Errorf("queue %q %w: RabbitMQ %s counts each read towards the delivery limit of a quorum queue, and this queue's settings are unknown (%w); %s",
			queue, broker.ErrUnsafeRead, version, err, needsManagement)
	case limit != nil:
		return fmt.Errorf("queue %q %w: RabbitMQ %s counts each read towards its delivery limit of %d, and then drops the message; %s",
			queue, broker.ErrUnsafeRead, version, *limit, q.howToLiftLimit(ns.Scope(), queue, version))
	default:
		return nil
	}
}

const needsManagement = "give the API's address with --management, and a user with the management tag"

// readQueue returns the arguments and the policy of a queue.
func (ns *namespace) readQueue(ctx context.Context, queue string) (declared, error) {
	if ns.Management == nil {
		return declared{}, errNoManagement
	}
	return ns.awaitPolicies(ctx, queue, func(*declared) bool { return true })
}

// howToLiftLimit says how a quorum queue loses its delivery limit. No policy overrides the limit of an
// argument or of an operator policy (resolve_delivery_limit in rabbit_quorum_queue.erl, 4.2).
func (e *declared) howToLiftLimit(vhost, queue, version string) string {
	major, _, _ := MajorMinor(version)
	argument, err := strconv.Atoi(e.Arguments["x-"+keyDeliveryLimit])
	if err == nil && (argument >= 0 || major < 4) {
		return "no policy lifts the argument x-delivery-limit, so shovel the messages to a queue without it, or upgrade to RabbitMQ 4.3"
	}
	if major < 4 {
		return "remove delivery-limit from the queue's policy and operator policy"
	}

	first := ""
	if _, isSet := e.Policy[keyDeliveryLimit]; isSet && e.Operator != "" {
		first = fmt.Sprintf("remove any delivery-limit from operator policy %q, and ", e.Operator)
	}
	return fmt.Sprintf("%slift the limit with a policy that outranks the queue's others:\n  rabbitmqctl set_policy -p %s --apply-to queues --priority 1000 %s %s %s",
		first, profile.ShellWord(vhost), profile.ShellWord(queue+"-unlimited"), profile.ShellWord("^"+regexp.QuoteMeta(queue)+"$"), profile.ShellWord(withoutLimit(e.Policy)))
}

// withoutLimit returns a policy's definition as JSON, with the delivery limit lifted. It repeats the
// other keys, since only one policy applies to a queue.
func withoutLimit(policy settings) string {
	definition := map[string]any{}
	for key, text := range policy {
		definition[key] = text
		if number, err := strconv.ParseInt(text, 10, 64); err == nil {
			definition[key] = number
		}
	}
	definition[keyDeliveryLimit] = -1

	encoded, _ := json.Marshal(definition) // strings and numbers always encode
	return string(encoded)
}
