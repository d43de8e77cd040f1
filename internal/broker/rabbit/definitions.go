package rabbit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

var _ admin.Importer = (*Broker)(nil)

// Target returns the exchange types that the broker has, and whether it supports mirroring. It
// implements admin.Importer.
func (b *Broker) Target(ctx context.Context) (topology.Target, error) {
	if b.management == nil {
		return topology.Target{}, errNoManagement
	}
	overview, err := getResource[struct {
		Overview
		ExchangeTypes []struct {
			Name string `json:"name"`
		} `json:"exchange_types"`
	}](ctx, b.management, "list exchange types", "overview")
	t := topology.Target{Mirroring: strings.HasPrefix(overview.Version, "3.")}
	for _, kind := range overview.ExchangeTypes {
		t.ExchangeTypes = append(t.ExchangeTypes, kind.Name)
	}
	return t, err
}

// EffectivePolicies implements admin.Importer.
func (b *Broker) EffectivePolicies(ctx context.Context, scope string) (topology.Policies, error) {
	if b.management == nil {
		return nil, errNoManagement
	}
	return b.management.EffectivePolicies(ctx, cmp.Or(scope, b.driver.Vhost()))
}

// statisticsPoll is the interval at which queues are polled for their first statistics.
const statisticsPoll = 500 * time.Millisecond

// EffectivePolicies returns the policy in effect on each queue of a virtual host. RabbitMQ 4.3
// reports it immediately. Older versions report it only in their statistics, so EffectivePolicies
// waits for those. If they do not arrive, the error wraps errors.ErrUnsupported.
func (m *Management) EffectivePolicies(ctx context.Context, vhost string) (topology.Policies, error) {
	deadline := time.Now().Add(policyStatsTimeout)
	policies, err := m.listPolicies(ctx, vhost, "disable_stats=true&")
	for policies == nil && err == nil {
		if time.Now().After(deadline) {
			return nil, fmt.Errorf("%w: the broker did not report the policies of its queues within %v", errors.ErrUnsupported, policyStatsTimeout)
		}
		if policies, err = m.listPolicies(ctx, vhost, ""); policies == nil && err == nil && !broker.Wait(ctx, statisticsPoll) {
			return nil, context.Cause(ctx)
		}
	}
	return policies, err
}

// listPolicies returns the effective policy of each queue, or nil if the response lacks that of any
// queue. An exclusive queue may lack it: exports omit such queues, and new ones may keep appearing.
// query is "" or ends in "&".
func (m *Management) listPolicies(ctx context.Context, vhost, query string) (topology.Policies, error) {
	var queues []struct {
		Name      string   `json:"name"`
		Exclusive bool     `json:"exclusive"`
		Policy    settings `json:"effective_policy_definition"`
	}
	if err := m.do(ctx, http.MethodGet, apiPath(KindQueues, vhost)+"?"+query+"columns=name,exclusive,effective_policy_definition", nil, &queues); err != nil {
		return nil, fmt.Errorf("list the policies of the queues in virtual host %q: %w", vhost, err)
	}
	policies := make(topology.Policies, len(queues))
	for _, q := range queues {
		if q.Policy == nil && !q.Exclusive {
			return nil, nil
		}
		policies[q.Name] = make(map[string]any, len(q.Policy))
		for key, value := range q.Policy {
			policies[q.Name][key] = value
		}
	}
	return policies, nil
}
