package gaterun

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

// ExplainRoute adds an explanation to the error of the pairs if the base's message cannot reach the
// candidate. It returns any other error unchanged.
func (c *Change) ExplainRoute(err error) error {
	_, mismatch := errors.AsType[admin.MismatchError](err)
	m := &c.Profiles[compare.A].Message
	route := fmt.Sprintf("exchange %q, routing key %q", m.Exchange, strings.Join(m.RoutingKeys(), ", "))
	switch {
	case c.base.failed:
		return err
	case errors.Is(err, topology.ErrNoRoute):
		return exit.New(exit.Code(err), fmt.Errorf("%s: both sides get the message of %s (%s), and the candidate has no queue for it; %s",
			gate.Unreached, c.baseName, route, gate.AcceptBothRoutes))
	case mismatch && c.rerouted: // it has other causes too, so its own text stays
		return fmt.Errorf("%w; both sides get the message of %s (%s), so %s", err, c.baseName, route, gate.AcceptBothRoutes)
	default:
		return err
	}
}
