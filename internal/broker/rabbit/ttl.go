package rabbit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
)

var _ admin.TTLLimiter = (*namespace)(nil)

const (
	kindOperatorPolicies = "operator-policies"
	keyMessageTTL        = "message-ttl"
	// ttlPolicyPrefix, followed by a queue's name, names the operator policy that limits its TTL.
	ttlPolicyPrefix = "spillway-time-scale."
)

// LimitTTL implements admin.TTLLimiter with an operator policy. The lowest TTL of argument, policy and
// operator policy applies (rabbitmq.com/docs/policies).
func (ns *namespace) LimitTTL(ctx context.Context, queue string, ttl time.Duration) error {
	if ns.Management == nil {
		return errNoManagement
	}
	switch err := ns.putTTLPolicy(ctx, queue, ttl); {
	case errors.Is(err, broker.ErrLoginRefused), errors.Is(err, broker.ErrPermissionDenied):
		return fmt.Errorf("%w: user %q needs the administrator tag to shorten the TTL of queue %q by an operator policy", broker.ErrPermissionDenied, ns.Username(), queue)
	case errors.Is(err, ErrManagement):
		return fmt.Errorf("%w; use a broker that allows changes to operator policies", err)
	case err != nil:
		return err
	default:
		_, err = ns.awaitPolicies(ctx, queue, func(q *declared) bool { return q.effective("").MessageTTL.Duration() == ttl })
		return err
	}
}

// putTTLPolicy outranks the queue's operator policy, if it has one, and repeats its keys, since only one applies.
func (ns *namespace) putTTLPolicy(ctx context.Context, queue string, ttl time.Duration) error {
	definition, priority := map[string]any{}, 0
	current, err := ns.operatorPolicy(ctx, queue)
	if err != nil {
		return err
	}
	if current != nil {
		maps.Copy(definition, current.Definition)
		priority = current.Priority + 1
	}
	definition[keyMessageTTL] = ttl.Milliseconds()
	body := map[string]any{"pattern": "^" + regexp.QuoteMeta(queue) + "$", "apply-to": "queues", "priority": priority, "definition": definition}
	return ns.put(ctx, fmt.Sprintf("set an operator policy for queue %q", queue), body, kindOperatorPolicies, ns.Scope(), ttlPolicyPrefix+queue)
}

// RestoreTTL implements admin.TTLLimiter.
func (ns *namespace) RestoreTTL(ctx context.Context, queue string) error {
	return ns.remove(ctx, fmt.Sprintf("delete the operator policy of queue %q", queue), kindOperatorPolicies, ns.Scope(), ttlPolicyPrefix+queue)
}

// operatorPolicy is an operator policy as the API lists it.
type operatorPolicy struct {
	Name       string         `json:"name"`
	Priority   int            `json:"priority"`
	Definition map[string]any `json:"definition"`
}

// operatorPolicy returns the operator policy that applies to a queue, or nil.
func (ns *namespace) operatorPolicy(ctx context.Context, queue string) (*operatorPolicy, error) {
	all, err := getResource[[]operatorPolicy](ctx, ns.Management, "list the operator policies", kindOperatorPolicies, ns.Scope())
	if err != nil || len(all) == 0 {
		return nil, err
	}
	q, err := ns.readQueue(ctx, queue)
	if i := slices.IndexFunc(all, func(p operatorPolicy) bool { return p.Name == q.Operator }); i >= 0 {
		return &all[i], err
	}
	return nil, err
}

// awaitPolicies polls a queue until the broker reports its policies, and they are the wanted ones. RabbitMQ 4.3
// reports them at once, and 3.10 only in statistics.
func (ns *namespace) awaitPolicies(ctx context.Context, queue string, wanted func(*declared) bool) (q declared, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, policyStatsTimeout, ErrPolicyDiffers)
	defer cancel()
	for {
		q = declared{}
		path := apiPath(KindQueues, ns.Scope(), queue)
		if err = ns.do(ctx, http.MethodGet, path+"?disable_stats=true", nil, &q); err == nil && q.Policy == nil {
			err = ns.do(ctx, http.MethodGet, path, nil, &q)
		}
		if err == nil && q.Policy != nil && wanted(&q) {
			return q, nil
		}
		if err != nil || !broker.Wait(ctx, effectivePoll) {
			return q, fmt.Errorf("await the policies of queue %q: %w", queue, cmp.Or(context.Cause(ctx), err))
		}
	}
}
