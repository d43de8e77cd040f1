package instances

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/drivers"
	"spillway/internal/postgres"
	"spillway/internal/profile"
)

// Resources names what the lead has provisioned, which every member must find on its own servers.
type Resources struct {
	Scope  string // the broker namespace
	Queue  string // a work queue
	Schema string // database schema; "" if the run has none
}

// verifyTimeout bounds a member's check of its servers.
const verifyTimeout = 30 * time.Second

// Verify has every member (an instance that joined the lead) check that the run's resources exist
// on its broker and database. The error names the members whose check failed and that therefore
// cannot take part in the run; it wraps ErrCannotParticipate.
func (l *Lead) Verify(ctx context.Context, resources Resources) (problems error) {
	members := slices.Concat(l.withRole(RoleLoad), l.withRole(RoleWork))
	for _, m := range members {
		m.send(instruction{Verify: &resources})
	}

	for _, m := range members {
		select {
		case <-m.verified:
		case <-m.closed:
			problems = errors.Join(problems, fmt.Errorf("%w: %s: %s", ErrCannotParticipate, m.Name, m.failure()))
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return problems
}

// verify checks that the member's addresses lead to the servers of the run.
func (i *instance) verify(ctx context.Context, s *Resources) error {
	ctx, cancel := context.WithTimeout(ctx, verifyTimeout)
	defer cancel()

	if err := i.verifyBroker(ctx, s); err != nil {
		return fmt.Errorf("broker: %w; --uri must point to the same broker as the lead's", err)
	}

	if i.Role == RoleWork && s.Schema != "" {
		if err := i.verifyDatabase(ctx, s.Schema); err != nil {
			return fmt.Errorf("database: %w; --postgres must point to the same database as the lead's", err)
		}
	}
	return i.send(report{Verified: true})
}

func (i *instance) verifyBroker(ctx context.Context, s *Resources) error {
	b, err := drivers.Broker(i.servers.Broker.ForRun(i.profile, i.task.Run, i.task.Prefix))
	if err != nil {
		return err
	}
	defer b.Close()

	ns := b.Attach(s.Scope)
	defer ns.Close()

	publisher, err := ns.Driver(0).OpenPublisher(ctx, "spillway-check", 1, func([]broker.Settlement) {}, nil)
	if err != nil {
		return err
	}

	publisher.Abort()
	<-publisher.Done()
	if _, err := ns.Depth(ctx, s.Queue); errors.Is(err, admin.ErrNotFound) { // other errors are ignored: a publish-only user may not be allowed to read the depth
		return err
	}
	return nil
}

var errNoSchema = errors.New("the run's schema is missing")

func (i *instance) verifyDatabase(ctx context.Context, schema string) error {
	db, err := postgres.Open(ctx, postgres.Config{URI: i.servers.Postgres, Schema: schema, MaxConns: 1})
	if err != nil {
		return err
	}
	defer db.Close()
	var usable bool // current_schema is null for a schema that is missing, or that the user may not use
	if err := db.Pool().QueryRow(ctx, "select current_schema() is not null").Scan(&usable); err != nil || usable {
		return err
	}
	return fmt.Errorf("%w, or this user may not use it: %q at %s", errNoSchema, schema, postgres.Redact(i.servers.Postgres))
}

var (
	errCommandEffect  = errors.New("effect.kind is command, and a member runs no command that the lead sends")
	errHostNotAllowed = errors.New("the host is not allowed on this member")
)

// checkEffect rejects effects that the lead may not make a member perform: commands, and HTTP calls
// to a host that --allow-host does not list. That includes loopback, so that the lead cannot reach
// the member's local services.
func (i *instance) checkEffect(e *profile.Effect) error {
	switch {
	case e.Kind == profile.EffectCommand:
		return errCommandEffect
	case e.Kind != profile.EffectHTTP:
		return nil
	}

	u, err := url.Parse(e.URL)
	if err != nil {
		return fmt.Errorf("effect.url: %w", err)
	}
	if host := u.Hostname(); !slices.Contains(i.AllowHosts, host) {
		return fmt.Errorf("effect.url: %w: give --allow-host %s to `spillway join` if its workers may call it", errHostNotAllowed, profile.Printable(host))
	}
	return nil
}
