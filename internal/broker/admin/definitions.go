package admin

import (
	"context"
	"errors"
	"fmt"

	"spillway/internal/broker/topology"
)

// Importer is a Broker that imports definitions and applies their policies.
type Importer interface {
	// Target returns which features of definitions the broker supports.
	Target(ctx context.Context) (topology.Target, error)
	// EffectivePolicies returns the policy in effect on each queue of a scope. An empty scope
	// selects the one in the address.
	EffectivePolicies(ctx context.Context, scope string) (topology.Policies, error)
}

// EffectivePolicies calls b.EffectivePolicies. The error wraps errors.ErrUnsupported if the broker
// does not report policies.
func EffectivePolicies(ctx context.Context, b Broker, scope string) (topology.Policies, error) {
	importer, ok := b.(Importer)
	if !ok {
		return nil, fmt.Errorf("policies: %w", errors.ErrUnsupported)
	}
	return importer.EffectivePolicies(ctx, scope)
}
