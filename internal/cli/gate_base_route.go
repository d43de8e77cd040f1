package cli

import (
	"errors"
	"fmt"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/result/exit"
)

// This file explains why a candidate gets no messages. The advice of a single run, to edit the
// profile's message, does not help: both sides get that of the base.

// explainRoute returns the error of the pairs, with its cause if that is the route of the base's message.
func (b *baseGate) explainRoute(err error) error {
	_, astray := errors.AsType[admin.AstrayError](err)
	m := &b.profiles[compare.A].Message
	route := fmt.Sprintf("exchange %q, routing key %q", m.Exchange, strings.Join(m.RoutingKeys(), ", "))
	switch {
	case b.base.failed:
		return err
	case errors.Is(err, topology.ErrNoRoute):
		return exit.New(exit.Code(err), fmt.Errorf("%s: both sides get the message of %s (%s), and the candidate has no queue for it; %s", gate.Unreached, b.name, route, gate.AcceptBothRoutes))
	case astray && b.rerouted: // it has other causes too, so its own text stays
		return fmt.Errorf("%w; both sides get the message of %s (%s), so %s", err, b.name, route, gate.AcceptBothRoutes)
	default:
		return err
	}
}
