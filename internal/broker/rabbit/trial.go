package rabbit

import (
	"context"
	"errors"
	"sync"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

// vhostLimitFix is the remedy if the broker refuses a further virtual host, as at its vhost_max.
const vhostLimitFix = "remove the virtual hosts that failed runs have kept with `spillway doctor --clean`, or use that of the address with " + withoutVhost

var _ admin.LimitTester = (*Broker)(nil)

// TestLimits implements admin.LimitTester. It has to try, since no API reports vhost_max or connection_max.
func (b *Broker) TestLimits(ctx context.Context, runID string, connections int) admin.Check {
	ns := b.namespace(b.driver, &topology.Plan{})
	c := ns.testLimits(ctx, runID, connections)
	if err := ns.Remove(context.WithoutCancel(ctx)); err != nil && c.OK { // each request has a timeout
		return c.Failed(err, "remove it with `spillway doctor --clean`")
	}
	return c
}

func (ns *namespace) testLimits(ctx context.Context, runID string, connections int) admin.Check {
	c := admin.Check{Name: "limits"}
	if err := ns.createVhost(ctx, runID); errors.Is(err, ErrManagement) {
		return c.Failed(err, vhostLimitFix)
	} else if err != nil {
		return c.Failed(err, "")
	}

	opened, err := ns.driver.countConnections(ctx, connections)
	switch {
	case errors.Is(err, broker.ErrLoginRefused): // the same login has passed the other checks
		return c.Unmet(admin.ConnectionLimitFix, "the run needs %d connections, but the broker's limit allows only %d more", connections, opened)
	case err != nil:
		return c.Failed(err, "")
	default:
		return c.Passed("the broker allows the run's %d connections", connections)
	}
}

// countConnections opens up to n connections at a time, and returns how many the broker has accepted. It closes them again.
func (d *Driver) countConnections(ctx context.Context, n int) (int, error) {
	var opened []*connection
	defer func() {
		var closing sync.WaitGroup
		for _, conn := range opened {
			closing.Go(func() { _ = conn.close(ctx) }) // nothing is in flight
		}
		closing.Wait()
	}()

	for range n {
		conn, err := d.dial(ctx, "spillway doctor")
		if err != nil {
			return len(opened), err
		}
		opened = append(opened, conn)
	}
	return n, nil
}
