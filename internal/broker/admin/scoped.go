package admin

import (
	"cmp"
	"context"
	"errors"
	"time"
)

// Scoped implements part of Broker for drivers that keep all of a run's resources in one scope,
// such as a name prefix. Drivers embed it.
type Scoped struct {
	DefaultScope string                       // the scope in the broker's address, used when Attach is given none
	Open         func(scope string) Namespace // returns an existing namespace
}

// Attach implements Broker. It returns the existing namespace of a scope.
func (s Scoped) Attach(scope string) Namespace { return s.Open(cmp.Or(scope, s.DefaultScope)) }

// Planned implements Broker. The run's scope is the only resource to clean up.
func (Scoped) Planned(runID string) []Resource { return []Resource{{Scope: ScopeOf(runID)}} }

// Delete implements Broker. It removes the resource's whole scope.
func (s Scoped) Delete(ctx context.Context, r Resource) error { return s.Attach(r.Scope).Remove(ctx) }

// undoTimeout limits Undo.
const undoTimeout = 15 * time.Second

// Undo calls remove to clean up after a failed Provision, even if ctx is cancelled. It returns
// failure joined with the error of remove.
func Undo(ctx context.Context, failure error, remove func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoTimeout)
	defer cancel()
	return errors.Join(failure, remove(ctx))
}
