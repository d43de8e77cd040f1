package rabbit

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"regexp"
	"slices"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

var _ admin.Blocker = (*namespace)(nil)

// blockPolicyPrefix starts the name of the policy that blocks a queue.
const blockPolicyPrefix = "spillway-blocked."

var (
	errDropsHead     = errors.New("it is declared with x-overflow drop-head, so a length limit would delete its messages")
	errPolicyUnknown = errors.New("the broker does not report the queue's policy")
)

// Block makes the queues reject publishes, by giving them a length limit of 0. Only one policy
// applies to a queue, so the limit is in a new policy of the highest priority that repeats the
// settings of the current one. The user's policies are never changed, and apply again when the
// blocking policy is deleted. It implements admin.Blocker.
func (ns *namespace) Block(queues []string) admin.Disruption {
	forEach := func(do func(ctx context.Context, queue string) error) func(context.Context) error {
		return func(ctx context.Context) error {
			if ns.Management == nil {
				return errNoManagement
			}
			return concurrently(ctx, queues, func(_ int, queue string) error { return do(ctx, queue) })
		}
	}
	unblock := func(ctx context.Context, queue string) error {
		return ns.DeletePolicy(ctx, ns.Scope(), blockPolicyPrefix+queue)
	}
	exists := func(ctx context.Context, queue string) error {
		_, err := ns.Depth(ctx, queue)
		return err
	}
	return admin.Disruption{Inject: admin.Reversible(forEach(ns.block), forEach(unblock)), Ping: forEach(exists)}
}

// block blocks one queue, in two steps: first the overflow behaviour, then the limit. A classic
// queue that gets both at once applies the limit first, and drops its messages.
func (ns *namespace) block(ctx context.Context, queue string) error {
	definition, err := ns.policyToExtend(ctx, queue)
	if err != nil {
		return fmt.Errorf("block queue %q: %w", queue, err)
	}
	policy := topology.Policy{
		Name: blockPolicyPrefix + queue, Pattern: "^" + regexp.QuoteMeta(queue) + "$", ApplyTo: "queues", Priority: math.MaxInt32, Definition: definition,
	}
	apply := func(key string, value any) error {
		definition[key] = value
		if err := ns.PutPolicy(ctx, ns.Scope(), policy); err != nil {
			return err
		}
		_, err := ns.Depth(ctx, queue) // waits for the policy: the queue responds only after it has applied it
		return err
	}
	if err := apply("overflow", "reject-publish"); err != nil {
		return err
	}
	return apply("max-length", 0)
}

// policyToExtend returns the definition of the policy in effect on a queue. Its values keep their
// JSON types, so that they can be sent back in the blocking policy.
func (ns *namespace) policyToExtend(ctx context.Context, queue string) (map[string]any, error) {
	q, err := ns.describe(ctx, queue)
	if err != nil {
		return nil, err
	}
	blocked := declared{Type: q.Type, Arguments: q.Arguments, Policy: settings{"overflow": "reject-publish"}}
	definition := map[string]any{}
	switch {
	case blocked.effective("").DropsHead:
		return nil, errDropsHead
	case !bytes.HasPrefix(q.Policy, []byte("{")): // the API writes an empty object as an empty list
		return definition, nil
	}
	decoder := json.NewDecoder(bytes.NewReader(q.Policy))
	decoder.UseNumber()
	err = decoder.Decode(&definition)
	return definition, err
}

// queueWithPolicy is a queue as the management API lists it.
type queueWithPolicy struct {
	Name      string          `json:"name"`
	Type      string          `json:"type"`
	Arguments settings        `json:"arguments"`
	Policy    json.RawMessage `json:"effective_policy_definition"`
}

// describe finds a queue in the list of all queues, because only the list has the policy of a new
// classic queue (RabbitMQ 4.3). Version 3.10 reports the policy only with statistics, so a second
// query includes them.
func (ns *namespace) describe(ctx context.Context, queue string) (*queueWithPolicy, error) {
	for _, query := range []string{"?disable_stats=true&", "?"} {
		var all []queueWithPolicy
		if err := ns.do(ctx, http.MethodGet, apiPath(KindQueues, ns.Scope())+query+"columns=name,type,arguments,effective_policy_definition", nil, &all); err != nil {
			return nil, err
		}
		if i := slices.IndexFunc(all, func(q queueWithPolicy) bool { return q.Name == queue && q.Policy != nil }); i >= 0 {
			return &all[i], nil
		}
	}
	return nil, errPolicyUnknown
}

// BindingsOf implements admin.Blocker.
func (ns *namespace) BindingsOf(ctx context.Context, queue string) ([]topology.Binding, error) {
	if ns.Management == nil {
		return nil, errNoManagement
	}
	listed, err := getResource[[]struct {
		Source string `json:"source"`
		Key    string `json:"routing_key"`
	}](ctx, ns.Management, fmt.Sprintf("list the bindings of queue %q", queue), KindQueues, ns.Scope(), queue, "bindings")
	bindings := make([]topology.Binding, len(listed))
	for i, b := range listed {
		bindings[i] = topology.Binding{Exchange: b.Source, Queue: queue, Key: b.Key}
	}
	return bindings, err
}
