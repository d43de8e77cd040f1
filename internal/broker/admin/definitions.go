package admin

import (
	"context"
	"errors"
	"fmt"

	"spillway/internal/broker/topology"
)

// Importer is a Broker that imports definitions and applies their policies.
type Importer interface {
	// Target returns what the broker supports of definitions.
	Target(ctx context.Context) (topology.Target, error)
	// EffectivePolicies returns the policy in effect on each queue of a scope; "" is that of the address.
	EffectivePolicies(ctx context.Context, scope string) (topology.Policies, error)
}

// EffectivePolicies asks a broker for them. The error wraps errors.ErrUnsupported if it does not report them.
func EffectivePolicies(ctx context.Context, b Broker, scope string) (topology.Policies, error) {
	importer, ok := b.(Importer)
	if !ok {
		return nil, fmt.Errorf("policies: %w", errors.ErrUnsupported)
	}
	return importer.EffectivePolicies(ctx, scope)
}
