package admin

import (
	"context"
	"fmt"
)

// Preflighter is a Broker that checks, before a run creates anything, whether its permissions and limits allow the run.
type Preflighter interface {
	// Preflight returns the error of a failed Check. If the management API fails and the run can do without it, the
	// broker stops using it, and returns that failure as withoutAPI. Call it before any concurrent use.
	Preflight(ctx context.Context) (withoutAPI, err error)
}

// LimitTester is a Broker with limits that show only when a client meets them.
type LimitTester interface {
	// TestLimits briefly takes what a run would: its namespace, and a number of connections.
	TestLimits(ctx context.Context, runID string, connections int) Check
}

// ConnectionLimitFix is the remedy if the broker does not accept all connections of a run.
const ConnectionLimitFix = "raise that limit, or lower load.publishers or workers.count"

// Check is the result of testing one requirement that a run has of a broker.
type Check struct {
	Name     string
	OK       bool
	Optional bool   // a run works even if this check fails
	Detail   string // what was found, one sentence
	Fix      string // what to do; "" when OK
}

// Passed returns the check as passed, with a formatted detail.
func (c Check) Passed(format string, args ...any) Check {
	c.OK, c.Detail = true, fmt.Sprintf(format, args...)
	return c
}

// Unmet is like Failed, with a formatted detail instead of an error.
func (c Check) Unmet(fix, format string, args ...any) Check {
	c.Detail, c.Fix = fmt.Sprintf(format, args...), fix
	return c
}

// ReachabilityChecks turns the results of ServerInfo into a single check, for a broker of which a
// run requires only that it responds.
func ReachabilityChecks(product, version string, err error) []Check {
	c := Check{Name: "answers"}
	if err != nil {
		return []Check{c.Failed(err, "")}
	}
	return []Check{c.Passed("%s %s", product, version)}
}

// Failed returns the check as failed, with err as its detail.
func (c Check) Failed(err error, fix string) Check { return c.Unmet(fix, "%v", err) }

// Err returns the detail and the fix as an error, or nil if the check has passed.
func (c Check) Err() error {
	if c.OK {
		return nil
	}
	return fmt.Errorf("%s; %s", c.Detail, c.Fix)
}
