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
	"spillway/internal/broker/open"
	"spillway/internal/postgres"
	"spillway/internal/profile"
)

// Site is what the lead has provisioned, and every member must find on its own servers.
type Site struct {
	Scope  string // at the broker
	Queue  string // a work queue
	Schema string // in the database; "" is none
}

// verifyTimeout bounds a member's check of its servers.
const verifyTimeout = 30 * time.Second

// Verify returns when every member has found the run on its servers. The error names those that have not, and wraps ErrUnfit.
func (l *Lead) Verify(ctx context.Context, s Site) (problems error) {
	members := slices.Concat(l.of(RoleLoad), l.of(RoleWork))
	for _, m := range members {
		m.tell(order{Verify: &s})
	}
	for _, m := range members {
		select {
		case <-m.verified:
		case <-m.over:
			problems = errors.Join(problems, fmt.Errorf("%w: %s: %s", ErrUnfit, m.Name, m.failure()))
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return problems
}

// verify checks that the member's addresses lead to the servers of the run.
func (i *instance) verify(ctx context.Context, s *Site) error {
	ctx, cancel := context.WithTimeout(ctx, verifyTimeout)
	defer cancel()
	if err := i.verifyBroker(ctx, s); err != nil {
		return fmt.Errorf("broker: %w; --uri must lead to the broker of the lead", err)
	}
	if i.Role == RoleWork && s.Schema != "" {
		if err := i.verifyDatabase(ctx, s.Schema); err != nil {
			return fmt.Errorf("database: %w; --postgres must name the database of the lead", err)
		}
	}
	return i.tell(report{Verified: true})
}

func (i *instance) verifyBroker(ctx context.Context, s *Site) error {
	b, err := open.Broker(i.servers.Broker.For(i.profile, i.task.Run, i.task.Prefix))
	if err != nil {
		return err
	}
	defer b.Close()
	site := b.Attach(s.Scope)
	defer site.Close()
	publisher, err := site.Driver(0).OpenPublisher(ctx, "spillway-check", 1, func([]broker.Settlement) {}, nil)
	if err != nil {
		return err
	}
	publisher.Abort()
	<-publisher.Done()
	if _, err := site.Depth(ctx, s.Queue); errors.Is(err, admin.ErrNotFound) { // a user who only publishes may not be allowed to ask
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
	errCommand = errors.New("effect.kind is command, and a member runs no command that the lead sends")
	errHost    = errors.New("the host is not allowed on this member")
)

// checkEffect refuses what the lead may not make a member do. Loopback needs --allow-host as well: the lead has no business there.
func (i *instance) checkEffect(e *profile.Effect) error {
	switch {
	case e.Kind == profile.EffectCommand:
		return errCommand
	case e.Kind != profile.EffectHTTP:
		return nil
	}
	u, err := url.Parse(e.URL)
	if err != nil {
		return fmt.Errorf("effect.url: %w", err)
	}
	if host := u.Hostname(); !slices.Contains(i.AllowHosts, host) {
		return fmt.Errorf("effect.url: %w: give --allow-host %s to `spillway join` if its workers may call it", errHost, profile.Printable(host))
	}
	return nil
}
